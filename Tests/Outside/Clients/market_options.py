"""Time units, time zones, tickers and the routes that bots ask for at their start, at a real node."""

import asyncio
import json
import urllib.parse

from raw import TEXT, Connection, ask, frame, get, signed, succeed
from signing import now, signed_parameters
from support import binance, new_key, rialto, run
from waiting import wait_for

SYMBOL = {"symbol": "GOLDUSD"}
DAY = 86_400_000
# Numbers of book updates follow the clock, but are no times.
NO_TIMES = {"lastUpdateId", "U", "uid"}


def market(node, path, **parameters):
    return get(node, f"/api/v3/{path}?{urllib.parse.urlencode({**SYMBOL, **parameters})}")


def limit(side, price, quantity=1):
    return {**SYMBOL, "type": "LIMIT", "timeInForce": "GTC", "side": side, "price": price, "quantity": quantity}


def trade(node, price, quantity):
    for side in ("SELL", "BUY"):
        succeed(node, signed("POST", "order", new_key(), limit(side, price, quantity)))


def times(value, scale, name=None):
    """The names of all numbers in an answer that are near the present, in milliseconds times the scale."""
    if isinstance(value, dict):
        skipped = NO_TIMES | ({"u"} if "U" in value else set())
        return [found for key in value.keys() - skipped for found in times(value[key], scale, key)]
    if isinstance(value, list):
        return [found for inner in value for found in times(inner, scale, name)]
    return [name] if isinstance(value, int) and abs(value / scale - now()) < 40 * DAY else []


def in_microseconds(answer):
    assert times(answer, 1_000) and not times(answer, 1), answer
    return answer


def events(connection, wanted):
    """The first event of each wanted kind."""
    found = {}
    while wanted - found.keys():
        message = connection.message()
        found.setdefault(message.get("stream") or message["event"]["e"], message.get("data") or message["event"])
    return found


def tickers(node):
    for path, options in (("ticker", {"windowSize": "7d"}), ("ticker/tradingDay", {}), ("ticker/24hr", {})):
        full, mini = market(node, path, **options), market(node, path, type="MINI", **options)
        assert full["lastPrice"] == mini["lastPrice"] == "110.00" and "priceChange" in full.keys() - mini.keys(), path
    window = market(node, "ticker", windowSize="30m")
    assert (window["count"], window["priceChangePercent"], window["openTime"] % 60_000) == (2, "10.000", 0), window
    day = market(node, "ticker/tradingDay", timeZone="-5:30")
    assert (day["openTime"] % DAY, day["closeTime"] - day["openTime"]) == (19_800_000, DAY - 1), day
    last = market(node, "trades")[-1]["time"]
    assert market(node, "avgPrice") == {"mins": 5, "price": "107.50000000", "closeTime": last}
    for zone, opening in (("8", 57_600_000), ("05:45", 65_700_000), ("-0:07", 420_000)):
        rows = market(node, "klines", interval="1d", timeZone=zone)
        assert {row[0] % DAY for row in rows} == {opening} and sum(row[8] for row in rows) == 2, rows
    assert market(node, "uiKlines", interval="1M")[0] == market(node, "klines", interval="1M")[0]


def selections(node):
    assert get(node, "/api/v3/ticker/price?symbolStatus=HALT") == []
    halted = b"GET /api/v3/depth?symbol=GOLDUSD&symbolStatus=BREAK HTTP/1.1\r\nHost: node\r\n\r\n"
    assert ask(node, halted)[1]["code"] == -1220
    assert get(node, "/api/v3/exchangeInfo?permissions=MARGIN")["symbols"] == []
    assert market(node, "exchangeInfo", showPermissionSets=False)["symbols"][0]["permissionSets"] == []
    test = signed("POST", "order/test", new_key(), {**limit("BUY", 1), "computeCommissionRates": True})
    assert float(succeed(node, test)["standardCommissionForOrder"]["taker"]) == 0


def microseconds(node):
    key = new_key()

    def call(method, path, **parameters):
        request = signed(method, path, key, {**parameters, "timestamp": now() * 1_000, "recvWindow": "59999.999"})
        return in_microseconds(ask(node, request[:-2] + b"X-MBX-TIME-UNIT: MICROSECOND\r\n\r\n")[1])

    kinds = ("trade", "aggTrade", "depth", "kline_1d@+08:00", "ticker", "miniTicker", "ticker_1h", "avgPrice")
    names = {f"goldusd@{kind}" for kind in kinds} | {"!ticker@arr", "!miniTicker@arr", "!ticker_4h@arr"}
    with Connection(node) as streams, Connection(node) as own:
        streams.upgrade(f"/stream?streams={'/'.join(names)}&timeUnit=MICROSECOND")
        own.upgrade("/ws-api/v3?timeUnit=microsecond")
        login = signed_parameters(key, {"apiKey": key})
        own.send(frame(TEXT, json.dumps({"method": "userDataStream.subscribe.signature", "params": login}).encode()))
        assert own.message()["status"] == 200

        order = {**SYMBOL, "orderId": call("POST", "order", **limit("BUY", 90, 5))["orderId"]}
        succeed(node, signed("POST", "order", new_key(), limit("SELL", 90)))
        call("PUT", "order/amend/keepPriority", **order, newQty=4)
        for path in ("openOrders", "allOrders", "myTrades"):
            call("GET", path, **SYMBOL)
        call("GET", "account")
        call("DELETE", "order", **order)
        call("GET", "order", **order)
        replace = {**limit("BUY", 80), "cancelOrderId": order["orderId"], "cancelReplaceMode": "ALLOW_FAILURE"}
        assert call("POST", "order/cancelReplace", **replace)["code"] == -2021
        for path in ("exchangeInfo", "trades", "aggTrades", "avgPrice", "ticker", "ticker/24hr", "ticker/tradingDay"):
            call("GET", path, **SYMBOL)
        assert call("GET", "klines", **SYMBOL, interval="1m")[0][6] % 1_000_000 == 999_999

        heard = events(streams, names) | events(own, {"executionReport", "outboundAccountPosition"})
        for event in heard.values():
            in_microseconds(event)
        assert heard["goldusd@kline_1d@+08:00"]["k"]["t"] % (DAY * 1_000) == 57_600_000_000
        assert {ticker["s"]: ticker["e"] for ticker in heard["!ticker_4h@arr"]}["GOLDUSD"] == "4hTicker"


async def with_ccxt(node):
    exchange = binance(node)
    assert (await exchange.fetch_status())["status"] == "ok"
    assert (await exchange.fetch_trading_fees())["GOLD/USD"]["taker"] == 0
    assert (await exchange.sapi_get_account_apirestrictions())["enableSpotAndMarginTrading"]
    assert await exchange.sapi_get_spot_delist_schedule() == []
    while "GOLD/USD" not in (found := await exchange.watch_tickers()):
        pass
    assert found["GOLD/USD"]["last"] == 90, found


async def market_options(nodes):
    """time units, time zones, rolling and all-market tickers, fees and status"""
    node = nodes[0]
    address = json.loads(await rialto("cluster", "status", "--json"))["nodes"][0]["address"]
    await rialto("instrument", "define", "GOLD-USD", "--to", address)
    wait_for("the node knows the instrument", lambda: "GOLDUSD" in str(get(node, "/api/v3/exchangeInfo")))
    trade(node, 100, 1)
    trade(node, 110, 3)
    for check in (tickers, selections, microseconds):
        await asyncio.to_thread(check, node)
    await with_ccxt(node)


run(market_options)
