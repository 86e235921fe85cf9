"""Reads a saved book of rules 4 to 8. Written from docs/internals/formats.md, not from the Swift code.

It reads the layout only, and does not ask whether entries can have led to the state.
"""
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TypeVar

import decode

T = TypeVar("T")
Dot = tuple[int, int]  # origin, sequence
Name = tuple[int, int | bytes | Dot]  # kind, value

SIDES = ["bids", "asks", "rising", "falling", "tracking buys", "tracking sells", "held", "queued", "stalled"]
BIDS, ASKS, RISING, FALLING, TRACKING_BUYS, TRACKING_SELLS, HELD, QUEUED, STALLED = range(9)
LISTS = ["tombstones", "own tombstones", "own names", "losses"]
SELL, ICEBERG, WAITS, NAMED, OTHER_NAMES, PROTECTED, RENAMED = 1, 512, 1024, 2048, 4096, 8192, 16384
REDUCED = 32768


class Reader(decode.Reader):
    def number(self) -> int:
        return int(self.varint("number"))

    def fixed(self, size: int) -> int:
        return int.from_bytes(self.raw(size, "number"), "little")

    def pair(self) -> tuple[int, int]:
        return self.number(), self.number()

    def amount(self) -> int:
        return self.number() | self.number() << 64

    def optional(self) -> int | None:
        return self.number() if decode.is_present(self) else None

    def each(self, read: Callable[[], T]) -> list[T]:
        return [read() for _ in range(self.number())]

    def since(self, start: int) -> bytes:
        return bytes(self.data[start:self.at])

    def name(self) -> Name:
        match kind := self.fixed(1):
            case 0:
                return kind, 0
            case 1:
                return kind, self.number()
            case 2:
                return kind, self.text("name", 1, 36)
            case 3 | 4 | 5:
                return kind, self.pair()
        raise decode.Refused("invalid", "name")


@dataclass
class Record:
    """One of the window or of the four lists."""

    number: int = 0
    second: int = 0
    account: int = 0
    value: int = 0
    dot: Dot = (0, 0)
    name: Name = (0, 0)


def read_records(reader: Reader, which: str, numbered: bool) -> list[Record]:
    records, number, second = [], 0, 0
    for _ in range(reader.number()):
        number += reader.number() if numbered else 0
        second += reader.number()
        record = Record(number, second, reader.number())
        if not which.endswith("tombstones"):
            record.value = reader.fixed(8)
        if which != "losses":
            record.dot, record.name = reader.pair(), reader.name()
        records.append(record)
    return records


def read_its_name(reader: Reader, window: list[Record], has_fingerprint: bool = True) -> Record:
    fingerprint, age = reader.fixed(8) if has_fingerprint else 0, int(reader.varint("its name", 1))
    if age <= len(window):
        return replace(window[-age], value=fingerprint)
    return Record(second=reader.number(), name=reader.name(), value=fingerprint)


class Order:
    def __init__(self, reader: Reader, window: list[Record], side: int, price: int) -> None:
        self.side = side
        self.dot, self.account, self.flags = reader.pair(), reader.number(), reader.number()
        self.open, self.filled = reader.pair()
        flags = self.flags
        self.reduced = reader.number() if flags & REDUCED else 0
        self.has_entered = reader.fixed(1) if side >= QUEUED else 0
        self.display = reader.number() if flags & ICEBERG else 0
        self.visible = reader.number() if flags & ICEBERG and not flags & WAITS else 0
        self.expiry = reader.number() if flags >> 2 & 3 == 3 else None
        self.limit = reader.number() if flags & WAITS else price
        self.since = reader.pair() if flags & WAITS else None
        self.new_id = read_its_name(reader, window) if flags & RENAMED else None
        self.protection = reader.number() if flags & PROTECTED else 0
        self.role = self.protection >> 1 & 7
        self.stop = reader.number() if side > FALLING else price if flags & WAITS else 0
        self.extreme = reader.number() if side in (TRACKING_BUYS, TRACKING_SELLS) else 0
        in_list = reader.fixed(1) if self.role else 0
        self.covered = bool(in_list & 1)
        self.list_id = read_its_name(reader, window) if in_list & 2 else None
        self.first_name = read_its_name(reader, window) if flags & NAMED else None
        self.other_names = reader.each(lambda: read_its_name(reader, window, False)) if flags & OTHER_NAMES else []


Side = dict[int, list[Order]]  # by price


def read_side(reader: Reader, window: list[Record], side: int) -> Side:
    levels: Side = {}
    price = 0
    while count := reader.number():
        price += -reader.number() if levels and side in (BIDS, FALLING) else reader.number()
        levels[price] = [Order(reader, window, side, price) for _ in range(count)]
    return levels


class Funding:
    def __init__(self, reader: Reader) -> None:
        self.base, self.quote = decode.read_symbol(reader), decode.read_symbol(reader)
        self.maker, self.taker = reader.pair()
        self.minimum = reader.amount()


class Book:
    def __init__(self, reader: Reader, window: list[Record], has_ledger: bool, sides: list[int]) -> None:
        self.dot, self.symbol = reader.pair(), decode.read_symbol(reader)
        self.tick = reader.number(), reader.fixed(1)
        self.lot = reader.number(), reader.fixed(1)
        self.status, presence = (reader.fixed(1), reader.fixed(1)) if has_ledger else (0, 0)
        self.funding = Funding(reader) if presence & 1 else None
        start = reader.at
        self.steps = [reader.signed("step") for _ in range(2) if presence & 2]
        self.bounds = [reader.optional() for _ in range(8) if presence & 2]
        self.steps_and_bands = reader.since(start)
        self.last_price = reader.number()
        self.sides = [read_side(reader, window, side) if side in sides else {} for side in range(len(SIDES))]
        self.turns = [reader.number() for _ in range(5) if self.sides[QUEUED]]
        self.orders = [order for side in self.sides for level in side.values() for order in level]


class Terms:
    def __init__(self, reader: Reader) -> None:
        self.account, start = reader.number(), reader.at
        self.caps, self.frozen = [reader.number() for _ in range(3)], reader.fixed(1)
        self.open_orders, self.maker, self.taker = reader.optional(), reader.optional(), reader.optional()
        self.data = reader.since(start)


class Transfer:
    def __init__(self, reader: Reader) -> None:
        start = reader.at
        self.command = decode.read_transfer(reader, decode.State(), 0)
        self.dot, self.stamp = reader.pair(), reader.number()
        self.reason = reader.fixed(1) if decode.is_present(reader) else None
        self.data = reader.since(start)


class Part:
    def __init__(self, reader: Reader) -> None:
        self.dot, self.stamp, self.cancelled = reader.pair(), reader.number(), reader.fixed(1)
        state = decode.State()
        state.in_batch = False
        self.command = decode.read_payload(reader, state)


def read_incident(reader: Reader) -> tuple[list[int], int | None, bool]:
    """The stamps of the entry and of the period, the survivor, and whether it is a reconciliation."""
    return [reader.number() for _ in range(4)], reader.number() if reader.fixed(1) else None, bool(reader.fixed(1))


def read_asset(reader: Reader) -> tuple[str, dict[int, int]]:
    name, balances, account = decode.read_symbol(reader), {}, 0
    for _ in range(reader.number()):
        account += reader.number()
        balances[account] = reader.amount()
    return name, balances


class SavedBook:
    def __init__(self, data: bytes) -> None:
        reader = Reader(data)
        version = reader.fixed(1)
        flags = version - 2 if version else reader.number()
        has_ledger, has_limit, rules_4, has_parts, rules_5 = (bool(flags >> bit & 1) for bit in range(5))
        if not ((0 <= flags < 192 if version else 448 <= flags < 512) and rules_4):
            raise decode.Refused("unknown", f"version {version}")
        self.rules = 8 if flags & 256 else 7 if flags & 128 else 6 if flags & 64 else 5 if rules_5 else 4
        self.newest_key, self.clock, self.ids_max = reader.pair(), reader.number(), reader.number()
        self.ids_max_second = reader.number() if has_limit else None
        self.applied = reader.each(reader.number)
        start = reader.at
        self.budget = [reader.number() for _ in range(3) if rules_5]
        self.budget_data = reader.since(start)
        self.rules_6_since = reader.number() if self.rules >= 6 else 0
        self.rules_7_since = reader.number() if self.rules >= 7 else 0
        self.rules_8_since = reader.number() if self.rules >= 8 else 0
        start = reader.at
        self.incidents = reader.each(lambda: read_incident(reader)) if flags & 32 else []
        self.incidents_data = reader.since(start)
        self.adoption, self.transfers_before = reader.pair()
        self.terms = reader.each(lambda: Terms(reader))
        self.records_made, self.window = reader.number(), read_records(reader, "window", False)
        self.lists = [read_records(reader, which, rules_5) for which in LISTS]
        self.lost_before = reader.number()
        self.assets = dict(reader.each(lambda: read_asset(reader))) if has_ledger else {}
        start = reader.at
        forgotten, self.retention = reader.pair() if self.rules >= 6 else (0, 0)
        if self.rules >= 6:
            reader.each(reader.pair)
            if forgotten or reader.number():
                raise decode.Refused("unknown", "a book that has forgotten transfers")
        self.retention_data = reader.since(start)
        self.transfers = reader.each(lambda: Transfer(reader)) if has_ledger else []
        self.deadlines = reader.each(lambda: (reader.number(), reader.number(), reader.pair())) if has_ledger else []
        sides = [*range(QUEUED if has_parts else TRACKING_BUYS), *([QUEUED, STALLED] if rules_5 else [])]
        self.books = reader.each(lambda: Book(reader, self.window, has_ledger, sides))
        start = reader.at
        self.parts = reader.each(lambda: Part(reader)) if has_parts else []
        self.parts_data = reader.since(start)
        if reader.left():
            raise decode.Refused("trailing", f"{reader.left()} bytes")
