"""The book hash of a saved book. Written from docs/internals/formats.md, not from the Swift code."""
import hashlib
from collections import Counter, defaultdict
from collections.abc import Iterable
from itertools import groupby, pairwise
from struct import pack, unpack

import saved_book as saved
from decode import varint
from saved_book import Book, Dot, Name, Order, Record, SavedBook, Side

U64 = (1 << 64) - 1
GOLDEN = 0x9E3779B97F4A7C15
ZEROS = bytes(32)


def digest(tag: int, *fields: bytes) -> bytes:
    return hashlib.sha256(bytes([tag]) + b"".join(fields)).digest()


def u64(*values: int) -> bytes:
    return pack(f"<{len(values)}Q", *values)


def u128(value: int) -> bytes:
    return value.to_bytes(16, "little")


def counted(items: list[bytes]) -> bytes:
    return pack("<I", len(items)) + b"".join(items)


def padded(symbol: str) -> bytes:
    return symbol.encode().ljust(16, b"\0")


def dot_bytes(dot: Dot) -> bytes:
    return pack("<QI", dot[1], dot[0])


def name_bytes(name: Name) -> bytes:
    kind, value = name
    if isinstance(value, bytes):
        return bytes([kind, len(value)]) + value
    if isinstance(value, tuple):
        return bytes([kind]) + dot_bytes(value)
    return bytes([kind]) + (u64(value) if kind else b"")


def mix(word: int) -> int:
    word &= U64
    word = (word ^ word >> 30) * 0xBF58476D1CE4E5B9 & U64
    word = (word ^ word >> 27) * 0x94D049BB133111EB & U64
    return word ^ word >> 31


def mix_dot(dot: Dot) -> int:
    return mix(dot[1] + dot[0] * GOLDEN)


def fold(*words: int) -> int:
    result = 0
    for word in words:
        result = mix(result * GOLDEN + word + 1)
    return result


def top_node(leaves: dict[int, bytes], empty: bytes = ZEROS) -> bytes:
    if len(leaves) < 2:
        return next(iter(leaves.values()), empty)
    tier = ((min(leaves) ^ max(leaves)).bit_length() - 1) // 2
    children: dict[int, dict[int, bytes]] = defaultdict(dict)
    for key in sorted(leaves):
        children[key >> 2 * tier & 3][key] = leaves[key]
    return digest(3, bytes([tier, sum(1 << digit for digit in children)]), *map(top_node, children.values()))


def blocks(tag: int, items: Iterable[tuple[Dot, bytes]]) -> bytes:
    runs: list[list[bytes]] = [[]]
    for dot, data in items:
        runs[-1].append(data)
        if mix_dot(dot) & 15 == 0 or len(runs[-1]) == 64:
            runs.append([])
    return counted([digest(tag, counted(run)) for run in runs if run])


def named(record: Record | None) -> bytes:
    return name_bytes(record.name) + u64(record.value) if record else b""


def order_bytes(order: Order) -> bytes:
    out = dot_bytes(order.dot) + pack("<QQQH", order.account, order.open, order.filled, order.flags)
    if order.reduced:
        out += u64(order.reduced)
    if order.flags & saved.ICEBERG:
        out += u64(order.display, order.visible)
    if order.expiry is not None:
        out += u64(order.expiry)
    if order.since:
        out += pack("<QQI", order.limit, *order.since)
    if order.protection:
        out += pack("<I", order.protection) + (u64(order.stop) if order.since else b"")
    elif order.side >= saved.QUEUED:
        out += u64(order.stop)
    if order.side >= saved.QUEUED:
        out += bytes([order.has_entered])
    if order.role:
        out += named(order.list_id) or b"\0"
    out += named(order.new_id) + named(order.first_name)
    if order.other_names:
        out += counted([name_bytes(record.name)[1:] for record in order.other_names])
    return out


def level_hash(price: int, orders: list[Order]) -> bytes:
    queue = blocks(1, ((order.dot, order_bytes(order)) for order in orders))
    return digest(2, u64(price, len(orders)), u128(sum(order.open for order in orders)), queue)


def side_hash(number: int, side: Side) -> bytes:
    if not side and number > saved.ASKS:
        return ZEROS
    levels = {price: level_hash(price, orders) for price, orders in side.items()}
    return digest(4, pack("<BQ", number, len(levels)), top_node(levels))


def extremes(side: Side, rules: int) -> bytes:
    orders = [(distance, order) for distance, level in side.items() for order in level]
    if rules < 5:
        return u64(sum((mix_dot(order.dot) | 1) * mix(order.extreme + 1) for _, order in orders) & U64)
    leaves: dict[int, bytes] = defaultdict(bytes)
    for (extreme, distance), count in sorted(Counter((order.extreme, distance) for distance, order in orders).items()):
        leaves[extreme] += pack("<HI", distance, count)
    return top_node({extreme: digest(25, u64(extreme), counts) for extreme, counts in leaves.items()}, u64(0))


def instrument_hash(book: Book, rules: int) -> bytes:
    sides = [side_hash(number, side) for number, side in enumerate(book.sides)]
    out = dot_bytes(book.dot) + padded(book.symbol) + pack("<QBQBQ", *book.tick, *book.lot, book.last_price)
    out += b"".join(sides[:4])
    if book.funding or book.steps_and_bands or book.status:
        out += bytes([book.status])
    if funding := book.funding:
        out += padded(funding.base) + padded(funding.quote)
        out += pack("<II", funding.maker, funding.taker) + u128(funding.minimum)
    out += book.steps_and_bands
    if any(book.sides[4:7]):
        out += bytes([20]) + b"".join(sides[4:7]) + extremes(book.sides[4], rules) + extremes(book.sides[5], rules)
    if book.sides[7]:
        out += bytes([22]) + sides[7] + u64(*book.turns)
    if book.sides[8]:
        out += bytes([27]) + sides[8]
    return digest(5, out)


def ids_hash(state: SavedBook) -> bytes:
    buckets = []
    for second, group in groupby(state.window, lambda record: record.second):
        records = [(r.dot, dot_bytes(r.dot) + u64(r.account, r.value) + name_bytes(r.name)) for r in group]
        buckets.append(digest(7, u64(second, len(records)), blocks(6, records)))
    limit = b"" if state.ids_max_second is None else u64(state.ids_max, state.ids_max_second)
    return digest(8, u64(len(state.window)), counted(buckets), limit)


def list_tree(records: list[Record]) -> bytes:
    runs: dict[int, bytes] = defaultdict(bytes)
    for r in records:
        runs[r.number // 32] += u64(r.number, r.second, r.account, r.value) + dot_bytes(r.dot) + name_bytes(r.name)
    return top_node({number: digest(24, run) for number, run in runs.items()}, u64(0))


def record_print(record: Record) -> int:
    kind, value = record.name
    if isinstance(value, bytes):
        words = [*unpack("<5Q", value.ljust(40, b"\0")), len(value)]
    else:
        words = [*reversed(value)] if isinstance(value, tuple) else [value]
    return fold(record.second, record.account, record.value, *reversed(record.dot), kind, *words)


def list_checksum(records: list[Record]) -> bytes:
    return u64(sum(mix(a * GOLDEN + b) for a, b in pairwise([0, *map(record_print, records), 0])) & U64)


def lists_hash(state: SavedBook) -> bytes:
    summary = list_tree if state.rules >= 5 else list_checksum
    return digest(18, *(u64(len(records)) + summary(records) for records in state.lists), u64(state.lost_before))


def locks(state: SavedBook) -> Counter[tuple[str, int]]:
    """By asset and account."""
    locked: Counter[tuple[str, int]] = Counter()
    for book in state.books:
        lot = book.lot[0] * 10 ** (18 - book.lot[1])
        for order in book.orders:
            if not book.funding or order.covered or order.side == saved.HELD:
                continue
            if order.flags & saved.SELL:
                locked[book.funding.base, order.account] += order.open * lot
            else:
                value = order.open * lot * order.limit * book.tick[0] // 10 ** book.tick[1]
                locked[book.funding.quote, order.account] += value
    return locked


def balances_hash(state: SavedBook) -> bytes:
    locked, assets, checksum = locks(state), [], 0
    for place, (asset, balances) in enumerate(state.assets.items()):
        leaves = {}
        for account, amount in balances.items():
            data = u64(account) + u128(amount - locked[asset, account]) + u128(locked[asset, account])
            leaves[account] = digest(12, data)
            checksum += fold(place, *unpack("<5Q", data))
        tree = u64(len(leaves)) + top_node(leaves) if state.rules >= 5 else b""
        assets.append(padded(asset) + u128(sum(balances.values())) + tree)
    return digest(13, counted(assets)) if state.rules >= 5 else digest(19, counted(assets), u64(checksum & U64))


def transfers_hash(state: SavedBook) -> bytes:
    link = ZEROS
    for start in range(0, len(state.transfers) + 1, 64):
        link = digest(14, link, *(transfer.data for transfer in state.transfers[start:start + 64]))
    return link


def terms_hash(state: SavedBook) -> bytes:
    accounts = {terms.account: digest(16, u64(terms.account), terms.data) for terms in state.terms}
    return digest(17, u64(state.adoption, state.transfers_before, len(accounts)), top_node(accounts))


def book_hash(state: SavedBook) -> bytes:
    out = counted([instrument_hash(book, state.rules) for book in state.books]) + ids_hash(state) + lists_hash(state)
    if state.assets or state.transfers or state.deadlines:
        deadlines = [u64(account, stamp) + dot_bytes(dot) for account, stamp, dot in state.deadlines]
        out += balances_hash(state) + transfers_hash(state) + digest(15, counted(deadlines))
    out += terms_hash(state)
    if state.parts:
        out += bytes([21]) + state.parts_data
    if state.incidents:
        out += bytes([26]) + state.incidents_data
    if state.rules >= 5:
        out += bytes([23]) + state.budget_data
    if state.rules_6_since:
        out += bytes([28]) + varint(state.rules_6_since)
    if state.rules_7_since:
        out += bytes([30]) + varint(state.rules_7_since)
    if state.rules_8_since:
        out += bytes([31]) + varint(state.rules_8_since)
    if state.retention:
        out += bytes([29]) + state.retention_data
    return digest(11, out)
