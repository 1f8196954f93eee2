"""gRPC server reflection: where listen.reflection says so, at the client port, and for who may call there."""

import unittest

import grpc

from cluster import CALL_SECONDS, Cluster, open_channel
from secured import SecuredCluster

ON = {"listen": {"reflection": True}}
LIST_SERVICES = b"\x3a\x00"
FILE_OF_HEALTH = b"\x22\x15grpc.health.v1.Health"


def ask(channel, request, version="v1alpha"):
    """The answer's bytes, or the code of the refusal."""
    call = channel.stream_stream(f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo")
    try:
        return b"".join(call(iter([request]), timeout=CALL_SECONDS))
    except grpc.RpcError as error:
        return error.code()


class Reflection(unittest.TestCase):
    def test_it_is_off_by_itself(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            self.assertEqual(ask(node.channel(node.client_port), LIST_SERVICES), grpc.StatusCode.UNIMPLEMENTED)

    def test_at_the_client_port_only(self):
        with Cluster(1, ON) as cluster:
            node = cluster.nodes[0]
            self.assertIn(b"gyre.v1.Kv", ask(node.channel(node.client_port), LIST_SERVICES))
            self.assertIn(b"HealthCheckRequest", ask(node.channel(node.client_port), FILE_OF_HEALTH))
            self.assertEqual(ask(node.channel(node.peer_port), LIST_SERVICES), grpc.StatusCode.UNIMPLEMENTED)
            node.stop()

    def test_with_tls_for_clients_and_not_for_nodes(self):
        with SecuredCluster(1, ON) as cluster:
            node, authority = cluster.nodes[0], cluster.authority
            with open_channel(node.client_port, authority.credentials(authority.user("client", "app"))) as channel:
                # gRPC 1.51 has only v1alpha, and later versions have both.
                self.assertIn(ask(channel, LIST_SERVICES, "v1"), (grpc.StatusCode.UNIMPLEMENTED, ask(channel, LIST_SERVICES)))
                self.assertIn(b"gyre.v1.Kv", ask(channel, LIST_SERVICES))
            with open_channel(node.client_port, authority.credentials(f"node-{node.id}")) as channel:
                self.assertEqual(ask(channel, LIST_SERVICES), grpc.StatusCode.PERMISSION_DENIED)


if __name__ == "__main__":
    unittest.main()
