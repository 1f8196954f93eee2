"""What this build offers to programs, in the forms in which a release's folder keeps it. As a program: offered.py DIR records it."""

import functools
import json
import pathlib
import re
import shlex
import shutil
import sys
import urllib.error
import urllib.request

from google.protobuf import descriptor_pb2

from cluster import GYRE, GYRED, Cluster, run, wait_until
from moving import add_node

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
PROTOS = ["proto/kv.proto", "proto/admin.proto"]
WAITING_STATUS = "cluster status --wait -o json"


def releases():
    """Their folders, the oldest first."""
    return sorted(HERE.glob("*.*.*/"), key=lambda folder: [int(part) for part in folder.name.split(".")])


def output(*arguments, **more):
    result = run([str(argument) for argument in arguments], seconds=300, **more)
    assert result.code == 0, result
    return result.stdout


def wait_converged(cluster):
    def converged():
        status = cluster.cli("cluster", "status", "-o", "json")
        return status.code == 0 and json.loads(status.stdout)["converged"]

    wait_until("the cluster has converged", converged, 90)


@functools.cache
def wire(root):
    """Every field, value and call of the public .proto files below `root`."""
    def of_types(scope, messages, enums):
        for enum in enums:
            yield from ((scope, enum.name, value.name, value.number) for value in enum.value)
        for message in messages:
            for field in message.field:
                yield (scope, message.name, field.name, field.number, field.type, field.type_name, field.label, field.proto3_optional,
                       field.HasField("oneof_index"))
            yield from of_types(f"{scope}.{message.name}", message.nested_type, message.enum_type)

    found = set()
    for file in descriptor_pb2.FileDescriptorSet.FromString(output("protoc", f"-I{root}", "-o/dev/stdout", *PROTOS)).file:
        found.update(of_types(file.package, file.message_type, file.enum_type))
        found.update((file.package, service.name, call.name, call.input_type, call.client_streaming, call.output_type,
                      call.server_streaming) for service in file.service for call in service.method)
    return found


def options(*command):
    """By command, from this one down."""
    text = output(GYRE, *command, "--help").decode()
    names = ",".join(re.findall(r"^  (-[\w-]+(?:, ?-[\w-]+)*)", text, re.MULTILINE))
    found = {" ".join(command): sorted(set(re.split(", ?", names)))}
    below = "".join(re.findall(r"ommands:\n((?:  .*\n)+)", text))
    for name in re.findall(r"^  ([a-z][a-z-]*)  ", below, re.MULTILINE):
        found.update(options(*command, name))
    return found


@functools.cache
def flags():
    return {"gyre": options(), "gyred": sorted(re.findall(r"^  ([a-z]+\.[a-z_]+)$", output(GYRED, "--help").decode(), re.MULTILINE))}


@functools.cache
def metrics():
    """NAME TYPE of each."""
    with Cluster(1) as cluster:
        cluster.nodes[0].put(b"key", b"value")
        return sorted(re.findall(r"^# TYPE (.+)$", cluster.nodes[0].http("/metrics")[1], re.MULTILINE))


def _paths(value, path=""):
    if isinstance(value, dict):
        for name, member in value.items():
            yield f"{path}.{name}"
            yield from _paths(member, f"{path}.{name}")
    elif isinstance(value, list):
        for item in value:
            yield from _paths(item, path + "[]")


def _answer_of_command(cluster, line):
    words = [word.replace("BACKUPS", f"{cluster.directory}/backups") for word in shlex.split(line)]
    result = cluster.cli(*words, nodes=[] if "--endpoints" in line else None)
    printed = (result.stdout.decode() + result.stderr).splitlines() if "-o json" in line else []
    paths = {path for each in printed for path in _paths(json.loads(each))}
    return [result.code, sorted(path for path in paths if ".counters." not in path)]  # those are the metrics


def _answer_of_route(cluster, route):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(f"http://127.0.0.1:{cluster.nodes[0].http_port}{route}", timeout=10) as page:
            return [page.status, [page.headers["Content-Type"]]]
    except urllib.error.HTTPError as error:
        with error:
            return [error.code, []]


def _fields_of_a_status_with_a_note(cluster):
    """An empty list shows no fields, and a healthy cluster may have no note. A node that waits to be added gives one."""
    add_node(cluster)
    wait_until("the status has a note", lambda: json.loads(cluster.cli("cluster", "status", "-o", "json").stdout)["notes"])
    return _answer_of_command(cluster, WAITING_STATUS)[1]


@functools.cache
def answers():
    """Of command lines, in their order, exit code and JSON fields; of routes status and content type.

    Each release has added its command lines behind those of the one before, so one run serves them all.
    """
    files = [folder / "answers.json" for folder in releases()]
    asked = dict.fromkeys(each for file in files if file.exists() for each in json.loads(file.read_text()))
    with Cluster(3) as cluster:
        wait_converged(cluster)
        found = {each: (_answer_of_route if each.startswith("/") else _answer_of_command)(cluster, each) for each in asked}
        found[WAITING_STATUS][1] = sorted({*found[WAITING_STATUS][1], *_fields_of_a_status_with_a_note(cluster)})
        return found


def record(folder):
    (folder / "proto").mkdir(parents=True, exist_ok=True)
    for proto in PROTOS:
        shutil.copy(ROOT / proto, folder / proto)
    (folder / "flags.json").write_text(json.dumps(flags(), indent=1) + "\n")
    (folder / "metrics.txt").write_text("\n".join(metrics()) + "\n")
    (folder / "answers.json").write_text(json.dumps(answers(), indent=1) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: tests/released/run --record DIR")
    record(pathlib.Path(sys.argv[1]))
