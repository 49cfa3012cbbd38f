# SPDX-License-Identifier: Apache-2.0
"""A proxy that outlives its server, and can delay or lose its answers.

One thread serves all connections. With a thread for each, hundreds that come
back at once would make an outage last longer on a busy machine.
"""

import asyncio
import re
import threading

LOOP = asyncio.new_event_loop()
threading.Thread(target=LOOP.run_forever, daemon=True).start()


class Link:
    """The bandwidth that all relays share: so many bytes a second, or no
    limit."""

    rate = None
    free_at = 0

    def send(self, action, size=0):
        now = LOOP.time()
        if not self.rate and self.free_at + 0.1 < now:
            return action()
        # Each action gets a distinct time, which keeps them in order.
        self.free_at = (max(self.free_at, now) + 1e-6
                        + size / (self.rate or 1e9))
        return LOOP.call_at(self.free_at, action)


LINK = Link()


class End(asyncio.Protocol):
    """One end of a connection. Forwards the data that `admit` accepts, and
    otherwise closes the connection."""

    def __init__(self, admit, other=None):
        self.admit = admit
        self.other = other

    def data_received(self, data):
        if self.other.is_closing() or not self.admit(data):
            self.other.close()
        else:
            LINK.send(lambda: self.other.is_closing()
                      or self.other.write(data), len(data))

    def connection_lost(self, error):
        if self.other:
            LINK.send(self.other.close)


class ClientEnd(End):
    def __init__(self, relay):
        super().__init__(relay.admit_request)
        self.relay = relay

    def connection_made(self, client):
        self.early = []
        self.connecting = LOOP.create_task(self.connect(client))

    def data_received(self, data):
        if self.other:
            super().data_received(data)
        else:
            self.early.append(data)

    async def connect(self, client):
        try:
            self.other, _ = await LOOP.create_connection(
                lambda: End(self.relay.admit_answer, client),
                *self.relay.server)
        except OSError:
            client.close()
            return
        self.data_received(b"".join(self.early))
        if client.is_closing():
            self.other.close()


class Relay:
    """Calls `look` with each request. Drops answers while `dropping` is
    set."""

    def __init__(self, url, look, dropping):
        address = re.search(r"(127\.0\.0\.1):(\d+)", url)
        self.server = address[1], int(address[2])
        self.look = look
        self.dropping = dropping
        self.listener = asyncio.run_coroutine_threadsafe(LOOP.create_server(
            lambda: ClientEnd(self), "127.0.0.1", 0), LOOP).result()
        port = self.listener.sockets[0].getsockname()[1]
        self.url = url.replace(address[0], f"127.0.0.1:{port}")

    def admit_request(self, data):
        self.look(data)
        return True

    def admit_answer(self, data):
        return not self.dropping.is_set()

    def close(self):
        LOOP.call_soon_threadsafe(self.listener.close)
