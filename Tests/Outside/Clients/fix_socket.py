"""FIX on a bare socket, for what QuickFIX would not send or do. QuickFIX's dictionary still checks the answers."""

import contextlib
import itertools
import socket

import quickfix
from fix_client import DICTIONARY, Client, Message, encode, timestamp
from waiting import PATIENCE_SECONDS

numbers = itertools.count(1)


class Socket(Client):
    def __init__(self, node, symbol=None, name=None):
        self.symbol, self.name = symbol, name or f"SOCKET{next(numbers)}"
        self.sent_count, self.secret = 0, None
        self.socket = socket.create_connection(node.fix.split(":"), PATIENCE_SECONDS)
        if node.tls:
            self.socket = node.tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")

    def close(self):
        self.input.close()
        self.socket.close()

    def next_bytes(self, text):
        kind, _, body = text.partition(" ")
        self.sent_count += 1
        return encode(f"{kind} 34={self.sent_count} 49={self.name} 52={timestamp()} 56=RIALTO {body}")

    def send(self, text):
        self.socket.sendall(self.next_bytes(text))

    def receive_text(self):
        """The next message, or None if the connection has closed."""
        with contextlib.suppress(ConnectionResetError):
            # These bytes include BodyLength, and no message is shorter.
            if start := self.input.read(24):
                _, length, body = start.split(b"\x01", 2)
                return (start + self.input.read(int(length[2:]) - len(body) + len("10=000|"))).decode()
        return None

    def receive(self):
        if not (text := self.receive_text()):
            return None
        assert not self.secret or self.secret not in text, f"an answer has the secret: {text!r}"
        try:
            DICTIONARY.validate(quickfix.Message(text, DICTIONARY, True))
        except quickfix.FIXException as error:
            raise AssertionError(f"QuickFIX refuses {text!r}: {error}") from None
        return Message(text)

    def send_logon(self, key, options="", heartbeat_seconds=3600):
        self.secret = key.secret if key.secret != key.name else None
        self.send(f"A 98=0 108={heartbeat_seconds} 553={key.name} 554={key.secret} {options}")
        return self

    def log_on(self, key, options=""):
        self.send_logon(key, options).expect("A 34=1 98=0 108=3600 554=")
        return self

    def log_out(self):
        self.ask("5", "5")
        self.expect_close()

    def expect_close(self):
        message = self.receive()
        assert message is None, f"expected the connection to close, got {message}"
        self.close()

    def expect_logout(self, word=""):
        logout = self.expect(f"5 58=~{word}")
        with contextlib.suppress(OSError):
            self.send("5")
        self.expect_close()
        return logout
