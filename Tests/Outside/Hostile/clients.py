"""Clients for HTTP, the WebSocket API and the native protocol. Unlike libraries, they never hold a request back."""

import asyncio
import contextlib
import hashlib
import hmac
import io
import json
import os
import re
import ssl
import time

import raw
from raw_async import read_answer, read_message, upgrade
from signing import signed_parameters, signed_query

ROUTES = {
    "order.place": "POST /api/v3/order",
    "order.cancel": "DELETE /api/v3/order",
    "openOrders.status": "GET /api/v3/openOrders",
    "openOrders.cancelAll": "DELETE /api/v3/openOrders",
    "allOrders": "GET /api/v3/allOrders",
    "account.status": "GET /api/v3/account",
    "account.rateLimits.orders": "GET /api/v3/rateLimit/order",
    "rialto.transfer": "POST /rialto/v1/transfers",
    "rialto.cancelAfter": "POST /rialto/v1/cancelAfter",
}
# By their numbers on the wire.
STATES = {3: "filled", 4: "cancelled", 6: "rejected"}
REASONS = {
    "cancelled": {1: "requested", 2: "immediateOrCancel", 6: "cancelAll", 7: "tombstone"},
    "rejected": {5: "repeated", 6: "stale", 17: "sealed", 21: "insufficientFunds"},
}
READERS: set[asyncio.Task] = set()


class Refused(Exception):
    """A refusal's HTTP status or native code, and its text."""

    def __init__(self, code, text):
        super().__init__(code, text)
        self.code, self.text = code, text


class Client:
    """A connection whose answers are futures. An answer that is a `Refused` is returned, not raised."""

    def __init__(self, key):
        self.key, self.waiting, self.number = key, {}, 0
        self.unsent, self.answered = [], []

    @classmethod
    async def open(cls, address, key):
        self = cls(key)
        self.address = address
        self.reader, self.writer = await asyncio.open_connection(*address.split(":"))
        try:
            await self.greet()
        except (EOFError, OSError) as error:
            self.close()
            raise Refused(0, "the connection was closed") from error
        self.reading = asyncio.create_task(self.read_all())
        # The loop refers to tasks only weakly.
        READERS.add(self.reading)
        self.reading.add_done_callback(READERS.discard)
        return self

    async def greet(self):
        pass

    async def read_all(self):
        with contextlib.suppress(EOFError, OSError):
            while True:
                await self.read()
        self.close()
        for number in list(self.waiting):
            self.answer(number, Refused(0, "the connection was closed"))

    def write(self, data):
        """All requests of one turn arrive together."""
        if not self.unsent:
            asyncio.get_running_loop().call_soon(self.flush)
        self.unsent.append(data)

    def flush(self):
        if not self.writer.is_closing():
            self.writer.write(b"".join(self.unsent))
        self.unsent = []

    def expect(self):
        self.number += 1
        future = self.waiting[self.number] = asyncio.Future()
        if self.reading.done():
            self.answer(self.number, Refused(0, "the connection was closed"))
        return future

    def answer(self, number, value):
        future = self.waiting.pop(number, None)
        if future and not future.done():
            future.set_result(value)
            self.answered.append(future)

    def close(self):
        if not self.writer.is_closing():
            self.writer.transport.abort()


class HTTP(Client):
    def call(self, method, **terms):
        line = f"{ROUTES[method]}?{signed_query(self.key.secret, terms)} HTTP/1.1"
        self.write(f"{line}\r\nHost: {self.address}\r\nX-MBX-APIKEY: {self.key.name}\r\n\r\n".encode())
        return self.expect()

    async def read(self):
        status, answer = await read_answer(self.reader)
        self.answer(next(iter(self.waiting)), answer if status == 200 else Refused(status, answer["msg"]))


class Socket(Client):
    async def greet(self):
        self.write(upgrade(self.address, "/ws-api/v3"))
        status = int((await self.reader.readuntil(b"\r\n\r\n"))[9:12])
        if status != 101:
            text = (await self.reader.read()).decode()
            self.close()
            raise Refused(status, text)

    def call(self, method, **terms):
        terms = signed_parameters(self.key.secret, {**terms, "apiKey": self.key.name})
        self.write(raw.frame(raw.TEXT, json.dumps({"id": self.number + 1, "method": method, "params": terms}).encode()))
        return self.expect()

    async def read(self):
        told = await read_message(self.reader, self.write)
        if told and "id" in told:
            error = told.get("error")
            self.answer(told["id"], Refused(told["status"], error["msg"]) if error else told["result"])


def varints(*numbers):
    out = bytearray()
    for number in numbers:
        while number > 127:
            out.append(number & 127 | 128)
            number >>= 7
        out.append(number)
    return bytes(out)


def take(stream, count):
    """Reads varints."""
    numbers, number, shift = [], 0, 0
    while len(numbers) < count:
        [byte] = stream.read(1)
        number, shift = number | (byte & 127) << shift, shift + 7
        if byte < 128:
            numbers.append(number)
            number = shift = 0
    return numbers


def prefixed(data):
    return varints(len(data)) + data


def binding(secret):
    """RFC 9266, from the exporter secret of our own session: Python's ssl cannot export it."""
    digest = {32: "sha256", 48: "sha384"}[len(secret)]
    for label, length in (b"EXPORTER-Channel-Binding", len(secret)), (b"exporter", 32):
        info = length.to_bytes(2, "big") + prefixed(b"tls13 " + label) + prefixed(hashlib.new(digest).digest())
        secret = hmac.digest(secret, info + b"\1", digest)[:length]
    return secret


class Native(Client):
    """As docs/internals/wire.md describes it. A command's answer is its first final update."""

    async def greet(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.keylog_filename = f"tls-{id(self)}"
        await self.writer.start_tls(context)
        message = b"rialto.client.1\2" + binding(self.exporter_secret(context))
        nonce = b"rialto.2features" + os.urandom(16)
        self.send(1, b"RLTO\1\0\2" + bytes(32) + nonce + varints(self.key.account) + prefixed(b"test"))
        code = hmac.digest(self.key.secret.encode(), message, "sha256")
        self.send(2, b"\1" + prefixed(self.key.name.encode()) + code)
        while (frame := await self.frame())[0] != 3:
            if frame[0] == 4:
                self.close()
                raise Refused(0, frame[3:].decode(errors="replace"))
        # The features of a client of 0.7.0.
        self.send(5, varints(0x36403))
        self.requests, self.goodbye = {}, asyncio.Future()

    @staticmethod
    def exporter_secret(context):
        name, context.keylog_filename = context.keylog_filename, None
        with open(name) as file:
            os.remove(name)
            return bytes.fromhex(re.search(r"EXPORTER_SECRET \w+ (\w+)", file.read())[1])

    def send(self, kind, body):
        self.write((len(body) + 1).to_bytes(4, "little") + bytes([kind]) + body)

    async def frame(self):
        return await self.reader.readexactly(int.from_bytes(await self.reader.readexactly(4), "little"))

    def use_lane(self, number, account):
        self.send(0x26, varints(number, account))

    def request(self, kind, body):
        self.send(kind, varints(self.number + 1) + body)
        return self.expect()

    def buy(self, instrument, name, ticks, *, rests=False):
        """A limit order for one lot, which is immediate-or-cancel unless it rests."""
        terms = varints(*instrument, self.key.account, 2 * ticks, 2) + prefixed(name.encode())
        terms += varints(2 * (time.time_ns() // 10**6))
        return self.request(0x20, bytes([0, 1, 0x20, 0 if rests else 4, 2]) + terms)

    def cancel(self, name):
        return self.request(0x20, bytes([0, 1, 0x31]) + varints(self.key.account, 2) + prefixed(name.encode()))

    def wait_for(self, milliseconds):
        return self.request(0x21, varints(10, 2, milliseconds << 16, 60000))

    def open_orders(self):
        return self.request(0x21, varints(4, 0, 0, 1))

    def history(self, instrument):
        return self.request(0x21, varints(12) + prefixed(b"\xff\2" + varints(*instrument, 0, 0, 2**48 - 1, 100)))

    def follow_catalog(self):
        return self.request(0x22, bytes([0, 64]))

    async def read(self):
        body = io.BytesIO(await self.frame())
        [kind] = body.read(1)
        if kind == 0x40:
            for _ in range(*take(body, 1)):
                first, count, origin, sequence = take(body, 4)
                take(body, count)
                self.requests.update({(origin, sequence + step): first + step for step in range(count)})
        elif kind == 0x41:
            first, count, code, _ = take(body, 4)
            refusal = Refused(code, body.read().decode())
            for number in range(first, first + count):
                self.answer(number, refusal)
        elif kind == 0x42:
            for _ in range(*take(body, 1)):
                origin, sequence, state, reason, *_, fills = take(body, 10)
                if take(body, 5 * fills + 1)[-1] & 2:
                    status = STATES.get(state)
                    outcome = {"id": f"{origin}-{sequence}", "status": status}
                    outcome["reason"] = REASONS.get(status, {}).get(reason, reason or None)
                    self.answer(self.requests.get((origin, sequence)), outcome)
        elif kind == 0x43:
            self.answer(*take(body, 1), body.read())
        elif kind == 0x47 and not self.goodbye.done():
            self.goodbye.set_result(body.read(*take(body, 1)).decode())
