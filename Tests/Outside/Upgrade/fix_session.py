"""A FIX session on a bare socket. Unlike those of Tests/Outside/Clients, it needs no package."""

import itertools
import socket
import time

from waiting import PATIENCE_SECONDS


def timestamp():
    return time.strftime("%Y%m%d-%H:%M:%S", time.gmtime())


class FIXSession:
    """A message is written as its type and its fields, such as "8 11=first 150=0"."""

    def __init__(self, address, key):
        self.numbers = itertools.count(1)
        self.socket = socket.create_connection(address.split(":"), PATIENCE_SECONDS)
        self.input = self.socket.makefile("rb")
        self.ask(f"A 98=0 108=3600 553={key.name} 554={key.secret}", "A")

    def close(self):
        self.input.close()
        self.socket.close()

    def ask(self, text, *patterns):
        """Expects exactly these answers next, and returns the fields of the last one."""
        kind, fields = text.split(" ", 1)
        body = f"35={kind} 34={next(self.numbers)} 49=PEER 52={timestamp()} 56=RIALTO {fields} "
        start = f"8=FIX.4.4 9={len(body)} {body}".replace(" ", "\x01").encode()
        self.socket.sendall(start + b"10=%03d\x01" % (sum(start) % 256))
        for pattern in patterns:
            answer = self.receive()
            assert set(f"35={pattern}".split()) <= set(answer), (text, pattern, answer)
        return dict(field.split("=", 1) for field in answer)

    def receive(self):
        # These bytes include BodyLength, and no message is shorter.
        start = self.input.read(24)
        assert start, "the gateway has closed the FIX connection"
        _, length, body = start.split(b"\x01", 2)
        return (body + self.input.read(int(length[2:]) - len(body) + len("10=000|"))).decode().split("\x01")[:-1]
