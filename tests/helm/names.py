"""A stand-in for the cluster's DNS. There is no kube-proxy, so a service's name leads straight to its ready pods."""

import socket
import struct
import threading

from control_plane import ADDRESS

_TYPE_A = 1
_NO_SUCH_NAME = 3


def resolv_conf(namespace):
    return f"nameserver {ADDRESS}\nsearch {namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"


class Names:
    def __init__(self):
        self.addresses = {}
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((ADDRESS, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def update(self, endpoint_slices):
        addresses = {}
        for each in endpoint_slices:
            service = f"{each['metadata']['labels']['kubernetes.io/service-name']}.{each['metadata']['namespace']}.svc.cluster.local"
            for endpoint in each["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    addresses.setdefault(service, []).extend(endpoint["addresses"])
                    if "hostname" in endpoint:
                        addresses[f"{endpoint['hostname']}.{service}"] = endpoint["addresses"]
        self.addresses = addresses

    def _serve(self):
        while True:
            query, sender = self.socket.recvfrom(1500)
            self.socket.sendto(self._answer(query), sender)

    def _answer(self, query):
        """In the format of RFC 1035: a header of 12 bytes, the question, and records that point back at its name."""
        labels, at = [], 12
        while length := query[at]:
            labels.append(query[at + 1:at + 1 + length].decode().lower())
            at += 1 + length
        known = self.addresses.get(".".join(labels), [])
        given = known if struct.unpack_from("!H", query, at + 1)[0] == _TYPE_A else []
        header = query[:2] + struct.pack("!5H", 0x8580 | (0 if known else _NO_SUCH_NAME), 1, len(given), 0, 0)
        records = (struct.pack("!HHHIH", 0xc00c, _TYPE_A, 1, 0, 4) + socket.inet_aton(address) for address in given)
        return header + query[12:at + 5] + b"".join(records)
