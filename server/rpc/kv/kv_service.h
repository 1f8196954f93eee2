// The public service: unary calls and sessions, each pushed to the lane and answered when it replies.
#pragma once

#include <memory>

#include "proto/kv.grpc.pb.h"
#include "server/entry/unary_calls.h"
#include "server/rpc/base/backend.h"

namespace gyre {

// Calls come as bytes, so that they are parsed with a bound.
using KvMethods =
    v1::Kv::WithRawCallbackMethod_Put<v1::Kv::WithRawCallbackMethod_Get<v1::Kv::WithRawCallbackMethod_Delete<
        v1::Kv::WithRawCallbackMethod_Scan<v1::Kv::WithRawCallbackMethod_Topology<
            v1::Kv::WithRawCallbackMethod_Session<v1::Kv::WithRawCallbackMethod_Range<
                v1::Kv::WithRawCallbackMethod_Add<v1::Kv::WithRawCallbackMethod_PutPage<
                    v1::Kv::WithRawCallbackMethod_Changes<v1::Kv::Service>>>>>>>>>>;

class KvService : public KvMethods {
 public:
  explicit KvService(Backend& backend);
  ~KvService() override;

  // To be called when the lane has ended: answers the unary calls that it left, and refuses those that still
  // come.
  void EndCalls();

  grpc::ServerUnaryReactor* Put(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* PutPage(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                    grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Get(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Delete(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                   grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Add(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Scan(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                 grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Range(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                  grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Changes(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                    grpc::ByteBuffer* reply) override;
  grpc::ServerUnaryReactor* Topology(grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
                                     grpc::ByteBuffer* reply) override;
  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Session(
      grpc::CallbackServerContext* context) override;

 private:
  template <typename Result, typename Request, typename Reply>
  grpc::ServerUnaryReactor* Push(grpc::CallbackServerContext* context, const grpc::ByteBuffer& request,
                                 grpc::ByteBuffer* reply);

  Backend& backend_;
  Admission::Account account_{/*limited=*/false};  // of unary calls
  std::shared_ptr<UnaryCalls> unary_;
  uint64_t unary_number_;
};

}  // namespace gyre
