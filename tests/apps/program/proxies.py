# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy between a program and the test's server."""

import contextlib
import re
import socket
import threading

from worlds import now


class Proxy:
    """Notes when requests pass, and calls `look` with each before forwarding
    it. It forwards what `change` returns."""

    def __init__(self, url, look=lambda request: None,
                 change=lambda request: request):
        host, port = re.search(r"([\w.]+):(\d+)(?=[/?]|$)", url).groups()
        self.server = host, int(port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = url.replace(
            f"{host}:{port}", "127.0.0.1:%d" % self.listener.getsockname()[1])
        self.look = look
        self.change = change
        self.requests = []
        self.sockets = []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                server = socket.create_connection(self.server)
                self.sockets += client, server
                for args in (client, server, True), (server, client, False):
                    threading.Thread(target=self.copy, args=args,
                                     daemon=True).start()

    def copy(self, source, sink, are_requests):
        with contextlib.suppress(OSError), sink:
            while data := source.recv(1 << 20):
                if are_requests:
                    self.requests.append(now())
                    self.look(data)
                    data = self.change(data)
                sink.sendall(data)

    def cut(self):
        for _ in range(len(self.sockets)):
            with contextlib.suppress(OSError):
                self.sockets.pop(0).shutdown(socket.SHUT_RDWR)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
