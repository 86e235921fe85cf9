"""Checks the vectors of saved books: their hashes, and that those from rules 5 on have every kind of state."""
import saved_book as saved
from book_hash import book_hash, locks, mix_dot
from decode import Refused


def lacking(state: saved.SavedBook) -> list[str]:
    books = state.books
    orders = [order for book in books for order in book.orders]
    levels = [level for book in books for side in book.sides for level in side.values()]
    records = [record for records in (state.window, *state.lists) for record in records]
    names = {order.first_name.name for order in orders if order.first_name}
    window = {record.name for record in state.window}
    kinds: dict[str, object] = {
        **{name: any(book.sides[side] for book in books) for side, name in enumerate(saved.SIDES)},
        **dict(zip(saved.LISTS, state.lists, strict=True)),
        **{f"name of kind {kind}": any(record.name[0] == kind for record in records) for kind in range(4)},
        "tombstone with a dot": any(record.dot[1] for record in state.lists[0]),
        "list of several blocks": any(len({record.number // 32 for record in each}) > 1 for each in state.lists),
        "level of several blocks": any(mix_dot(order.dot) & 15 == 0 for level in levels for order in level[:-1]),
        "limit of ids": state.ids_max_second is not None,
        "name in the window": names & window,
        "name older than the window": names - window,
        "other names": any(order.other_names for order in orders),
        "new id": any(order.new_id for order in orders),
        "filled lots": any(order.filled for order in orders),
        "iceberg": any(order.display for order in orders),
        "expiry": any(order.expiry for order in orders),
        "waiting limit price": any(order.since and order.limit for order in orders),
        "extreme of buys": any(order.extreme for order in orders if order.side == saved.TRACKING_BUYS),
        "several extremes in a level": any(len({order.extreme for order in level}) > 1 for level in levels),
        "list with an id": any(order.list_id for order in orders),
        "list without an id": any(order.role and not order.list_id for order in orders),
        "covered leg": any(order.covered for order in orders),
        "reduced order": any(order.reduced for order in orders),
        "list parts": any(part.command.startswith("order ") for part in state.parts),
        "pending replacement": state.rules < 6 or any(part.command.startswith("replace ") for part in state.parts),
        "funded instrument": any(book.funding for book in books),
        "unfunded instrument": any(not book.funding for book in books),
        "exact fees": any(book.funding and book.funding.taker >> 30 & 1 for book in books),
        "status": any(book.status for book in books),
        "steps": any(step > 1 for book in books for step in book.steps),
        "bands": any(any(book.bounds) for book in books),
        "locked balance": any(locks(state).values()),
        "transfers in several links": len(state.transfers) > 64,
        "refused transfer": any(transfer.reason is not None for transfer in state.transfers),
        "request id": state.rules < 8 or any(record.name[0] == 5 for record in records),
        "retention": state.rules < 6 or state.retention,
        "deadlines": state.deadlines,
        "frozen account": any(terms.frozen for terms in state.terms),
        "optional terms": any(None not in (terms.open_orders, terms.maker, terms.taker) for terms in state.terms),
    }
    return [kind for kind, present in kinds.items() if not present]


def compare(name: str, data: bytes, stored_hash: str) -> list[tuple[str, object, object]]:
    """Each comparison: its subject, what the file claims, and what the decoder finds."""
    try:
        state = saved.SavedBook(data)
    except Refused as error:
        return [("bytes", "a saved book", str(error))]
    return [
        ("rules", name.split(",")[0], f"rules {state.rules}"),
        ("hash", stored_hash, book_hash(state).hex()),
        ("kinds of state that it lacks", [], lacking(state) if state.rules >= 5 else []),
    ]
