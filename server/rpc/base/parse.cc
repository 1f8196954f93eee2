// Parses messages of strangers.
#include "server/rpc/base/parse.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <string>

namespace gyre {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;

// What is shorter cannot have so many fields that they matter, and need not be looked through.
constexpr size_t kHarmlessBytes = 1 << 20;

// Counts fields down from `left`; false when there are more. What is garbled is left to the parser.
bool Count(google::protobuf::io::CodedInputStream& in, const Descriptor& type, size_t& left) {
  while (const uint32_t tag = in.ReadTag()) {
    // Groups, which the protocol has none of, would hide more.
    if (left-- == 0 || WireFormatLite::GetTagWireType(tag) == WireFormatLite::WIRETYPE_START_GROUP)
      return false;
    const FieldDescriptor* const field = type.FindFieldByNumber(WireFormatLite::GetTagFieldNumber(tag));
    const bool nested = field != nullptr && field->type() == FieldDescriptor::TYPE_MESSAGE &&
                        WireFormatLite::GetTagWireType(tag) == WireFormatLite::WIRETYPE_LENGTH_DELIMITED;
    if (!nested) {
      if (!WireFormatLite::SkipField(&in, tag)) return true;
      continue;
    }
    int bytes = 0;
    if (!in.ReadVarintSizeAsInt(&bytes)) return true;
    const auto [limit, depth] = in.IncrementRecursionDepthAndPushLimit(bytes);
    if (depth < 0) return true;
    if (!Count(in, *field->message_type(), left)) return false;
    if (!in.DecrementRecursionDepthAndPopLimit(limit)) return true;
  }
  return true;
}

}  // namespace

absl::Status Parse(grpc::ByteBuffer bytes, google::protobuf::Message& message) {
  if (bytes.Length() > kHarmlessBytes) {
    grpc::ProtoBufferReader reader(&bytes);
    google::protobuf::io::CodedInputStream in(&reader);
    size_t left = kFieldsMax;
    if (reader.status().ok() && !Count(in, *message.GetDescriptor(), left)) {
      return absl::InvalidArgumentError("a message has more than " + std::to_string(kFieldsMax) +
                                        " fields; send fewer calls at a time");
    }
  }
  const grpc::Status status =
      grpc::GenericDeserialize<grpc::ProtoBufferReader, google::protobuf::Message>(&bytes, &message);
  if (status.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError("a message cannot be parsed as " + std::string(message.GetTypeName()));
}

grpc::ByteBuffer Serialize(const google::protobuf::Message& message) {
  grpc::ByteBuffer bytes;
  bool own = false;
  grpc::GenericSerialize<grpc::ProtoBufferWriter, google::protobuf::Message>(message, &bytes, &own);
  return bytes;
}

}  // namespace gyre
