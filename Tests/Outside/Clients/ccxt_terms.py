"""An operator changes terms through one node, and ccxt meets them at the others."""

import asyncio
import json
from typing import Any

import ccxt
from raw import TEXT, Connection, ask, frame, get, signed, succeed
from support import accounts, binance, refused, run

SYMBOL, NAME = "ADA/GBP", "ADAGBP"
ADMIN = "demo-0"


class Venue:
    """The operator uses the first node, a maker the second, and a taker the third."""

    def __init__(self, nodes: list[str]) -> None:
        self.nodes = nodes
        self.account, other = next(accounts), next(accounts)
        self.key = f"demo-{self.account}"
        self.maker, self.taker = binance(nodes[1], self.key), binance(nodes[2], f"demo-{other}")
        terms = {"tick": "0.01", "lot": "0.001", "makerFee": "0.001", "takerFee": "0.002"}
        self.admin("POST", "instruments", symbol="ADA-GBP", funded="true", **terms)
        for account in self.account, other:
            for asset in "ADA", "GBP":
                deposit = {"type": "DEPOSIT", "id": f"{asset}{account}", "account": account, "asset": asset}
                self.admin("POST", "transfers", amount=10_000, **deposit)
        self.events = Connection(nodes[1])
        self.events.upgrade("/ws/" + self.request("POST", "userDataStream")["listenKey"])

    def admin(self, method: str, route: str, **parameters: object) -> Any:
        return succeed(self.nodes[0], signed(method, f"/rialto/v1/{route}", ADMIN, parameters))

    def set_account(self, **terms: object) -> Any:
        return self.admin("PUT", "account", account=self.account, **terms)

    def set_instrument(self, **terms: object) -> Any:
        return self.admin("PUT", "instruments", symbol=NAME, **terms)

    def request(self, method: str, route: str, **parameters: object) -> Any:
        """The answer to the maker, whatever its status."""
        return ask(self.nodes[1], signed(method, route, self.key, parameters))[1]

    def sell(self, route: str = "order", **terms: object) -> Any:
        order = {"symbol": NAME, "side": "SELL", "type": "LIMIT", "timeInForce": "GTC", "quantity": 1, "price": 104}
        return self.request("POST", route, **(order | terms))

    def replace(self, order: Any, **terms: object) -> Any:
        cancel = {"cancelReplaceMode": "STOP_ON_FAILURE", "cancelOrderId": order["orderId"]}
        return self.sell("order/cancelReplace", **cancel, **terms)

    def expect_refusal(self, code: int, text: str, **terms: object) -> None:
        """The book and a test order agree."""
        for route in "order", "order/test":
            answer = self.sell(route, **terms)
            assert answer.get("code") == code and answer["msg"].endswith(text), (route, terms, answer)

    def report(self, kind: str) -> Any:
        """The maker's next execution report of this kind."""
        return next(event for event in iter(self.events.message, None) if event.get("x") == kind)


async def fees(venue: Venue) -> None:
    maker = venue.maker
    venue.set_account(makerFee="-0.0001", takerFee="0.0005")
    for exchange, rates in (maker, (-0.0001, 0.0005)), (venue.taker, (0.001, 0.002)):
        for fee in await exchange.fetch_trading_fee(SYMBOL), (await exchange.fetch_trading_fees())[SYMBOL]:
            assert (fee["maker"], fee["taker"]) == rates, fee
    for shown in (
        venue.request("GET", "account/commission", symbol=NAME)["standardCommission"],
        venue.request("GET", "account")["commissionRates"],
        venue.sell("order/test", computeCommissionRates=True)["standardCommissionForOrder"],
    ):
        assert (shown["maker"], shown["taker"]) == ("-0.00010000", "0.00050000"), shown

    await maker.create_order(SYMBOL, "limit", "sell", 10, 100)
    await venue.taker.create_order(SYMBOL, "limit", "buy", 12, 100)
    assert (await maker.create_order(SYMBOL, "market", "sell", 2))["fees"] == [{"currency": "GBP", "cost": 0.1}]
    assert venue.set_account(makerFee="NONE", takerFee="NONE")["makerFee"] is None
    made, taken = await maker.fetch_my_trades(SYMBOL)
    assert (made["fee"]["cost"], taken["fee"]["cost"]) == (0, 0.1)
    for fill in made["info"], venue.report("TRADE"):
        assert (fill["rebate"], fill["rebateAsset"]) == ("0.001", "ADA"), fill
    assert (await maker.fetch_balance())["ADA"]["total"] == 9988.001


async def steps(venue: Venue) -> None:
    old = {"symbol": NAME, "orderId": venue.sell(price="103.33", quantity="1.234")["orderId"]}
    venue.set_instrument(priceStep="0.5", quantityStep="0.1")
    venue.expect_refusal(-1013, "PRICE_FILTER", price="103.33")
    venue.expect_refusal(-1013, "LOT_SIZE", quantity="1.234")
    assert venue.replace(old, price="103.34")["code"] == -1013
    assert venue.request("PUT", "order/amend/keepPriority", newQty="1.11", **old)["msg"].endswith("LOT_SIZE")
    assert venue.request("GET", "order", **old)["origQty"] == "1.234"
    assert venue.request("PUT", "order/amend/keepPriority", newQty="1.1", **old)["amendedOrder"]["qty"] == "1.100"
    assert venue.request("DELETE", "order", **old)["price"] == "103.33"
    await venue.maker.load_markets(reload=True)
    rounded = await venue.maker.create_order(SYMBOL, "limit", "buy", 1.234, 99.4)
    assert (rounded["amount"], rounded["price"]) == (1.2, 99.5), rounded


async def bands(venue: Venue) -> None:
    await venue.maker.create_order(SYMBOL, "limit", "buy", 5, 1)
    assert venue.set_instrument(priceBand="0.05")["askLimitMultDown"] == "0.95"
    venue.expect_refusal(-1013, "PERCENT_PRICE_BY_SIDE", price="105.5")
    assert venue.sell("order/test", price=105) == {}
    sold = (await venue.taker.create_order(SYMBOL, "market", "sell", 2))["info"]
    assert (sold["executedQty"], sold["expiryReason"]) == ("1.200", "EXECUTION_RULE_PRICE_RANGE_EXCEEDED"), sold
    assert get(venue.nodes[2], f"/api/v3/referencePrice?symbol={NAME}")["referencePrice"] == "99.50"
    with Connection(venue.nodes[2]) as stream, Connection(venue.nodes[2]) as calls:
        stream.upgrade(f"/ws/{NAME.lower()}@referencePrice")
        calls.upgrade("/ws-api/v3")
        calls.send(frame(TEXT, json.dumps({"id": 1, "method": "executionRules", "params": {"symbol": NAME}}).encode()))
        assert calls.message()["result"]["symbolRules"][0]["rules"][0]["bidLimitMultUp"] == "1.05"
        assert (await asyncio.to_thread(stream.message))["r"] == "99.50"


async def post_only(venue: Venue) -> None:
    assert venue.set_instrument(priceBand="NONE", status="POST_ONLY")["status"] == "POST_ONLY"
    venue.expect_refusal(-2010, "immediately match and take.", price=1)
    assert venue.sell("order/test") == {}
    market = (await venue.maker.load_markets(reload=True))[SYMBOL]
    assert market["active"] and market["info"]["rialto"]["postOnly"], market


def cap(venue: Venue) -> None:
    order = venue.sell()
    assert venue.set_account(maxOpenOrders=2)["openOrders"] == 2
    assert venue.request("GET", "myFilters", symbol=NAME)["exchangeFilters"][0]["maxNumOrders"] == 2
    venue.expect_refusal(-1013, "EXCHANGE_MAX_NUM_ORDERS")
    order = venue.replace(order)["newOrderResponse"]
    venue.set_account(maxOpenOrders=1)
    assert venue.request("GET", "/rialto/v1/account")["maxOpenOrders"] == 1
    assert venue.replace(order)["code"] == -1013
    assert len(venue.admin("GET", "account/openOrders", account=venue.account)) == 2


async def freeze(venue: Venue) -> None:
    assert venue.set_account(frozen=True)["openOrders"] == 0
    assert [venue.report("EXPIRED")["eR"] for _ in range(2)] == ["EXCHANGE_CANCELED"] * 2
    assert not venue.request("GET", "account")["canTrade"]
    venue.expect_refusal(-2010, "disabled on this account.")
    await refused(ccxt.AccountSuspended, venue.maker.create_order(SYMBOL, "limit", "sell", 1, 104))
    assert venue.request("PUT", "/rialto/v1/account", account=venue.account, frozen=False)["code"] == -2015
    for route in "account", "account/openOrders":
        assert venue.request("GET", f"/rialto/v1/{route}", account=0)["code"] == -2015
    venue.set_account(frozen=False)
    assert venue.sell()["status"] == "NEW"


async def terms(nodes: list[str]) -> None:
    """ccxt: own fees, rebates, steps, price bands, post-only, the cap and a freeze"""
    venue = Venue(nodes)
    with venue.events:
        assert venue.request("GET", "referencePrice", symbol=NAME)["code"] == -2043
        for part in fees, steps, bands, post_only:
            await part(venue)
        cap(venue)
        await freeze(venue)
    venue.set_instrument(status="DELISTED")


run(terms)
