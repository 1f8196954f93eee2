"""Relays in front of the nodes' peer ports, on loopback: they delay what passes, and count it."""

import asyncio
import math
import threading


class Relays:
    """A context manager. `ports`: for each port to listen on, the port that it leads to. The rate is of each connection and direction."""

    def __init__(self, ports, one_way_seconds=0, bytes_per_second=math.inf):
        self.ports = ports
        self.one_way_seconds = one_way_seconds
        self.bytes_per_second = bytes_per_second
        self.carried = 0  # bytes, in both directions
        self._listening = threading.Event()
        self._ended = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve()), daemon=True)

    def __enter__(self):
        self._thread.start()
        if not self._listening.wait(10):
            raise AssertionError(f"the relays cannot listen on {list(self.ports)}")
        return self

    def __exit__(self, *_):
        self._ended.set()
        self._thread.join(10)

    async def _serve(self):
        servers = [await asyncio.start_server(lambda *ends, to=to: self._relay(to, *ends), "127.0.0.1", port, limit=1 << 20)
                   for port, to in self.ports.items()]
        self._listening.set()
        await asyncio.to_thread(self._ended.wait)
        for server in servers:
            server.close()

    async def _relay(self, port, reader, writer):
        try:
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port, limit=1 << 20)
            await asyncio.gather(self._carry(reader, far_writer), self._carry(far_reader, writer))
        except (OSError, asyncio.CancelledError):
            writer.close()

    async def _carry(self, reader, writer):
        loop, on_the_way = asyncio.get_running_loop(), asyncio.Queue()

        async def deliver():
            while (piece := await on_the_way.get()) is not None:
                await asyncio.sleep(piece[0] - loop.time())
                writer.write(piece[1])
            writer.close()

        delivering = asyncio.create_task(deliver())
        sent_at = 0
        try:
            while data := await reader.read(int(min(1 << 20, self.bytes_per_second / 20))):
                self.carried += len(data)
                sent_at = max(sent_at, loop.time()) + len(data) / self.bytes_per_second
                on_the_way.put_nowait((sent_at + self.one_way_seconds, data))
        finally:
            on_the_way.put_nowait(None)
            await delivering
