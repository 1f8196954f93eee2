"""Compares two versions of the public .proto files."""

import collections
import re

from google.protobuf import descriptor_pb2

from cluster import run

PUBLIC = ("proto/kv.proto", "proto/admin.proto")

# `parts` has each field, value and call by its full name. `reserved` has ranges of numbers by the name of a type.
Protocol = collections.namedtuple("Protocol", "parts reserved")
Part = collections.namedtuple("Part", "number shape")


def _add_types(protocol, scope, messages, enums):
    for enum in enums:
        name = f"{scope}.{enum.name}"
        protocol.reserved[name] = [range(each.start, each.end + 1) for each in enum.reserved_range]
        protocol.parts.update({f"{name}.{value.name}": Part(value.number, ()) for value in enum.value})
    for message in messages:
        name = f"{scope}.{message.name}"
        protocol.reserved[name] = [range(each.start, each.end) for each in message.reserved_range]
        for field in message.field:
            shape = (field.type, field.type_name, field.label, field.proto3_optional, field.HasField("oneof_index"))
            protocol.parts[f"{name}.{field.name}"] = Part(field.number, shape)
        _add_types(protocol, name, message.nested_type, message.enum_type)


def describe(root, files=PUBLIC):
    """The Protocol of these files below `root`."""
    compiled = run(["protoc", f"-I{root}", "-o/dev/stdout", *files])
    assert compiled.code == 0, compiled
    protocol = Protocol({}, {})
    for file in descriptor_pb2.FileDescriptorSet.FromString(compiled.stdout).file:
        _add_types(protocol, file.package, file.message_type, file.enum_type)
        for service in file.service:
            for call in service.method:
                shape = (call.input_type, call.client_streaming, call.output_type, call.server_streaming)
                protocol.parts[f"{file.package}.{service.name}.{call.name}"] = Part(None, shape)
    return protocol


def breaking_changes(changelog):
    """The names in backquotes under "Breaking changes" of the newest release."""
    section = changelog.split("\n## ")[1].partition("### Breaking changes")[2].partition("\n### ")[0]
    return {name for span in re.findall(r"`([^`]+)`", section) for name in re.findall(r"\w+", span)}


def breaks(then, now, announced):
    """The parts of `then` that are changed or gone, except those that are announced and have their number reserved."""
    def is_retired(full_name, part):
        scope, _, name = full_name.rpartition(".")
        return name in announced and any(part.number in numbers for numbers in now.reserved.get(scope, []))

    return sorted(name for name, part in then.parts.items() if now.parts.get(name) != part and not is_retired(name, part))
