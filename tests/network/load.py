# SPDX-License-Identifier: Apache-2.0
"""A narrow link, and a short supply of processor time."""

import contextlib
import os
import re
import signal
import socket
import threading
import time


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Lane:
    """One direction of a link. Connections take turns."""

    def __init__(self, rate):
        self.rate = rate
        self.lock = threading.Lock()
        self.free_at = 0.0

    def carry(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(min(65536, int(self.rate / 100))):
                with self.lock:
                    # A sleep that lasts too long must not reduce the
                    # bandwidth.
                    self.free_at = end = len(data) / self.rate + max(
                        self.free_at, time.monotonic() - 0.005)
                time.sleep(max(0, end - time.monotonic()))
                sink.sendall(data)
        for x in source, sink:
            with contextlib.suppress(OSError):
                x.shutdown(socket.SHUT_RDWR)


class Link:
    """All connections to `url` share so many bytes a second each way."""

    def __init__(self, url, rate):
        address = re.search(r"127\.0\.0\.1:(\d+)", url)
        self.port = int(address[1])
        #: While this is set, new connections are not forwarded.
        self.is_shut = False
        self.up, self.down = Lane(rate), Lane(rate)
        self.sockets = [socket.create_server(("127.0.0.1", 0))]
        self.address = "127.0.0.1:%d" % self.sockets[0].getsockname()[1]
        self.url = url.replace(address[0], self.address)
        in_background(self.serve, self.sockets[0])

    def serve(self, listener):
        with contextlib.suppress(OSError):
            while True:
                near = listener.accept()[0]
                if self.is_shut:
                    self.sockets.append(near)
                    continue
                far = socket.create_connection(("127.0.0.1", self.port))
                for x in near, far:
                    x.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    self.sockets.append(x)
                in_background(self.up.carry, near, far)
                in_background(self.down.carry, far, near)

    def close(self):
        for x in self.sockets:
            with contextlib.suppress(OSError), x:
                x.shutdown(socket.SHUT_RDWR)


def processor_seconds(pid):
    # This is the clock ID that clock_getcpuclockid returns on Linux.
    return time.clock_gettime(~pid << 3 | 2)


class Quota:
    """Stops a process whenever it has used more than `share` of a core."""

    def __init__(self, pid, share):
        self.pid = pid
        self.share = share
        self.is_over = threading.Event()
        self.turn = threading.Lock()
        self.thread = threading.Thread(target=self.keep, daemon=True)
        self.thread.start()

    def keep(self):
        credit, at, used = 0.0, time.monotonic(), processor_seconds(self.pid)
        while not self.is_over.wait(0.002):
            earlier, at = at, time.monotonic()
            before, used = used, processor_seconds(self.pid)
            credit = min(credit + (at - earlier) * self.share,
                         self.share / 10) - (used - before)
            if credit < 0:
                self.stall(-credit / self.share)

    def stall(self, seconds):
        with self.turn:
            os.kill(self.pid, signal.SIGSTOP)
            self.is_over.wait(seconds)
            os.kill(self.pid, signal.SIGCONT)

    def close(self):
        self.is_over.set()
        self.thread.join()
