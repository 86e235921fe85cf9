"""Each flood fills one table or queue, shows that it is full, and lets the honest accounts work meanwhile."""

import asyncio
import contextlib
import time

from clients import HTTP, Native, Refused, Socket
from customers import limit, payment, stop
from venue import ADMIN, CLIENT_IDS, FILES, HONEST, POOR, REQUESTS_PER_MINUTE, RICH

FLOODS = {}
PROBE = "account.rateLimits.orders"


def flood(function):
    FLOODS[function.__name__] = function
    return function


def is_refused(answer, text):
    return isinstance(answer, Refused) and text in answer.text


def expect_limit(answers, text):
    assert any(is_refused(answer, text) for answer in answers), f"the flood met no limit: {str(answers[-1])[:200]}"


async def buy_many(customers, client, count, **terms):
    instrument = customers.venue.instrument
    orders = (customers.insist(client.buy, instrument, next(customers.names), 1, **terms) for _ in range(count))
    return await asyncio.gather(*orders)


@flood
async def client_ids(customers):
    for account in POOR, RICH:
        client = await customers.connect(Native, account)
        first = (customers.venue.instrument, next(customers.names), 1)
        await customers.insist(client.buy, *first)
        await buy_many(customers, client, CLIENT_IDS + 200)
        assert (await customers.insist(client.buy, *first))["reason"] != "repeated", "the flood met no limit"
        await customers.work()


@flood
async def waiting_cancels(customers):
    hostile, honest = await customers.connect(Native, RICH), await customers.connect(Native, HONEST[1])

    async def cancel(client, name):
        # The export has no rows for cancels.
        customers.orders.pop((await customers.insist(client.cancel, name))["id"], None)

    await asyncio.gather(cancel(hostile, "late"), cancel(honest, "late"))
    await asyncio.gather(*(cancel(hostile, next(customers.names)) for _ in range(CLIENT_IDS + 200)))
    late = (customers.venue.instrument, "late", 1)
    assert (await customers.insist(hostile.buy, *late))["reason"] != "tombstone", "the flood met no limit"
    assert (await customers.insist(honest.buy, *late))["reason"] == "tombstone", "an honest cancel was forgotten"
    await customers.work()


@flood
async def stops(customers):
    for account in POOR, RICH:
        client = await customers.connect(Socket, account)
        calls = (customers.insist(client.call, "order.place", **stop(next(customers.names))) for _ in range(250))
        expect_limit(await asyncio.gather(*calls, return_exceptions=True), "MAX_NUM_ALGO_ORDERS")
    await customers.work()


@flood
async def transfer_ids(customers):
    async def pay(client):
        name = next(customers.names)
        try:
            return await customers.insist(client.call, "rialto.transfer", **payment(name))
        except Refused as refusal:
            if is_refused(refusal, "insufficient balance"):
                customers.payments[name] = "insufficientFunds"
            return refusal

    async def use_up(account, count):
        client = await customers.connect(Socket, account)
        await asyncio.gather(*(pay(client) for _ in range(count)))
        for node in customers.venue.nodes:
            client = await customers.connect(HTTP, account, node)
            expect_limit([await pay(client) for _ in range(3)], "used its transfer ids")

    await use_up(POOR, 1100)
    customers.venue.admin("account", "set", "--account", RICH, "--max-payments", 100)
    await use_up(RICH, 150)
    await customers.work()


@flood
async def waiting_reads(customers):
    # The lane names an honest account, to use up its share.
    client = await customers.connect(Native, POOR)
    client.use_lane(1, HONEST[0])
    reads = [client.wait_for(time.time_ns() // 10**6 + 3_600_000) for _ in range(4200)]
    expect_limit([await reads[-1]], "already waiting")
    await customers.work()


@flood
async def file_reads(customers):
    """Both accounts share a connection, as at a gateway. So the honest read arrives right behind the flood."""
    await buy_many(customers, await customers.connect(Native, POOR), 100)
    shared, instrument, answers = await customers.connect(Native, ADMIN), customers.venue.instrument, []
    while not any(is_refused(answer, "already waiting") for answer in answers):
        shared.use_lane(1, POOR)
        reads = [shared.history(instrument) for _ in range(500)]
        shared.use_lane(2, HONEST[0])
        await customers.insist(shared.history, instrument)
        answers = await asyncio.gather(*reads)
    await customers.work()


@flood
async def subscriptions(customers):
    for _ in range(65):
        client = await customers.connect(Native, POOR)
        answers = await asyncio.gather(*(client.follow_catalog() for _ in range(64)))
    expect_limit(answers, "subscriptions per account")
    for lane in range(1, 6):
        client.use_lane(lane, POOR)
    assert "at most 4 lanes" in await client.goodbye
    client = await customers.connect(Native, POOR)
    for lane in range(1, 1000):
        client.use_lane(lane, POOR)
        client.send(0x27, b"")
    assert "lanes may be closed" in await client.goodbye
    await customers.work()


@flood
async def node_connections(customers):
    earlier, answers = await customers.connect(Native, HONEST[1]), [None]
    try:
        for _ in range(FILES):
            await customers.connect(Native, POOR)
    except Refused as refusal:
        answers.append(refusal)
    expect_limit(answers, "limit of clients")
    await customers.work()
    await customers.trade_natively(earlier)


@flood
async def gateway_connections(customers):
    for kind in Socket, HTTP:
        earlier, own = await customers.connect(Socket, HONEST[1]), []
        await customers.insist(earlier.call, PROBE)
        for _ in range(FILES // 2 + 10):
            with contextlib.suppress(Refused):
                own.append(await customers.connect(kind, POOR))
                await own[-1].call(PROBE)
        assert sum(not client.reading.done() for client in own) < FILES // 2, "the flood met no limit"
        await customers.work()
        await customers.trade(earlier)
        customers.disconnect()


@flood
async def requests_of_an_address(customers):
    """All come from one address, as they do behind a proxy."""
    venue = customers.venue
    gateway = venue.start_gateway(f"--requests-per-minute={REQUESTS_PER_MINUTE}")
    hostile = await customers.connect(HTTP, RICH, gateway)
    honest = [await customers.connect(kind, account, gateway) for kind, account in zip((HTTP, Socket), HONEST)]
    # Once more if a minute ends in between.
    while not is_refused(await hostile.call(PROBE), "request weight"):
        own = await customers.insist(hostile.call, "order.place", **limit("BUY", 1, 1, next(customers.names)))
        await asyncio.gather(*(hostile.call(PROBE) for _ in range(REQUESTS_PER_MINUTE)))
        for client in honest:
            await customers.trade(client)
        await customers.insist(hostile.call, "order.cancel", symbol="BTCUSD", orderId=own["orderId"])


@flood
async def long_lists(customers):
    """Both accounts share a connection, so the order of the answers shows who has waited for whom."""
    await buy_many(customers, await customers.connect(Native, RICH), 5000, rests=True)
    shared = await customers.connect(Native, ADMIN)
    shared.use_lane(1, RICH)
    lists = [shared.open_orders() for _ in range(40)]
    shared.use_lane(2, HONEST[1])
    await overtake(customers, shared, lists, shared.open_orders())

    shared = await customers.connect(Socket, RICH)
    while len(await customers.insist(shared.call, "openOrders.status")) < 5000:
        await asyncio.sleep(0.1)
    lists = [shared.call("openOrders.status") for _ in range(5)]
    shared.key = customers.venue.keys[HONEST[1]]
    await overtake(customers, shared, lists, shared.call("openOrders.status"))


async def overtake(customers, client, lists, read):
    answers = await asyncio.gather(*lists, read, customers.work())
    assert not any(isinstance(answer, Refused) for answer in answers)
    assert read in client.answered[: -len(lists) // 2], "an honest read has waited for the lists of another account"
