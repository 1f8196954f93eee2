"""Delays all packets to and from one host of a Network, also where the kernel has no netem."""

import collections
import select
import socket
import subprocess
import threading
import time

_SOL_PACKET, _PACKET_VNET_HDR, _PACKET_IGNORE_OUTGOING = 263, 15, 23
_ETH_P_ALL = 3
_FRAME_BYTES_MAX = 1 << 17


def _link(*words):
    subprocess.run(["ip", "link", *words], check=True)


def _open(interface):
    raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    raw.setsockopt(_SOL_PACKET, _PACKET_VNET_HDR, 1)  # A veth leaves checksums and segmentation to the receiver.
    raw.setsockopt(_SOL_PACKET, _PACKET_IGNORE_OUTGOING, 1)
    raw.bind((interface, _ETH_P_ALL))
    return raw


class PacketDelay:
    """A context manager, for one host at a time. It takes the host off the bridge, and carries its frames on a thread."""

    def __init__(self, number, one_way_seconds):
        self._host = f"host{number}"
        self._one_way_seconds = one_way_seconds
        self._ended = threading.Event()
        self._thread = None

    def __enter__(self):
        _link("add", "delay", "type", "veth", "peer", "name", "delay-port")
        _link("set", "delay-port", "master", "bridge", "up")
        _link("set", "delay", "up")
        self._thread = threading.Thread(target=self._carry, args=(_open(self._host), _open("delay")), daemon=True)
        _link("set", self._host, "nomaster")
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._ended.set()
        self._thread.join(10)
        _link("set", self._host, "master", "bridge")
        _link("delete", "delay")

    def _carry(self, one, other):
        on_the_way = collections.deque()
        with one, other:
            while not self._ended.is_set():
                wait = max(0, on_the_way[0][0] - time.monotonic()) if on_the_way else 0.05
                for source in select.select([one, other], [], [], wait)[0]:
                    target = other if source is one else one
                    on_the_way.append((time.monotonic() + self._one_way_seconds, target, source.recv(_FRAME_BYTES_MAX)))
                while on_the_way and on_the_way[0][0] <= time.monotonic():
                    _, target, frame = on_the_way.popleft()
                    target.send(frame)
