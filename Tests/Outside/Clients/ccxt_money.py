"""Two accounts trade a funded instrument with ccxt, and its figures equal the ledger's."""

import asyncio
from typing import Any

import ccxt
from raw import signed, succeed
from support import accounts, binance, refused, run
from waiting import eventually

SYMBOL = "SOL/EUR"
ADMIN = "demo-0"


async def own(node: str, method: str, route: str, key: str, **parameters: object) -> Any:
    """A request to one of Rialto's own routes, which no library knows."""
    return await asyncio.to_thread(succeed, node, signed(method, f"/rialto/v1/{route}", key, parameters))


async def deposit(node: str, account: int, amount: str, asset: str) -> None:
    name = f"{asset}-{account}-{amount}"
    await own(node, "POST", "transfers", ADMIN, type="DEPOSIT", id=name, account=account, asset=asset, amount=amount)


async def fees(exchange: ccxt.Exchange) -> None:
    market = (await exchange.load_markets())[SYMBOL]
    assert market["active"] and market["limits"]["cost"]["min"] == 5, market
    for fee in (await exchange.fetch_trading_fee(SYMBOL), (await exchange.fetch_trading_fees())[SYMBOL]):
        assert (fee["maker"], fee["taker"]) == (0.001, 0.002), fee


async def trade(seller: ccxt.Exchange, buyer: ccxt.Exchange) -> None:
    await refused(ccxt.InsufficientFunds, seller.create_order(SYMBOL, "limit", "sell", 11, 100))
    await refused(ccxt.InsufficientFunds, buyer.create_order_ws(SYMBOL, "limit", "buy", 11, 100))
    await refused(ccxt.BadRequest, seller.create_order(SYMBOL, "limit", "sell", 0.01, 100))
    await seller.create_order(SYMBOL, "limit", "sell", 6, 100)
    assert (await seller.fetch_balance())["SOL"] == {"free": 4, "used": 6, "total": 10}

    bought = await buyer.create_market_buy_order_with_cost(SYMBOL, 500)
    assert (bought["status"], bought["filled"], bought["cost"]) == ("closed", 5, 500), bought
    assert bought["fees"] == [{"currency": "SOL", "cost": 0.01}], bought
    await buyer.create_order(SYMBOL, "limit", "buy", 2, 50)
    sold = await seller.create_market_sell_order_with_cost(SYMBOL, 50)
    assert (sold["status"], sold["filled"]) == ("closed", 1), sold
    paid = [(each["fee"]["currency"], each["fee"]["cost"]) for each in await seller.fetch_my_trades(SYMBOL)]
    assert paid == [("EUR", 0.5), ("EUR", 0.1)], paid
    assert (await seller.fetch_balance())["total"]["EUR"] == 549.4


async def money(nodes: list[str]) -> None:
    """ccxt: balances, fees, orders for an amount and balance events in a funded market"""
    terms = {"tick": "0.01", "lot": "0.001", "makerFee": "0.001", "takerFee": "0.002", "minNotional": "5"}
    await own(nodes[0], "POST", "instruments", ADMIN, symbol="SOL-EUR", funded="true", **terms)
    selling, buying = next(accounts), next(accounts)
    await deposit(nodes[1], selling, "10", "SOL")
    await deposit(nodes[2], buying, "1000", "EUR")
    seller, buyer = binance(nodes[1], f"demo-{selling}"), binance(nodes[2], f"demo-{buying}")
    await fees(buyer)

    # Nobody says when a subscription has begun: move a little money until the account hears of it.
    watching = asyncio.create_task(buyer.watch_balance())
    gifts = iter(range(1, 1000))

    async def has_heard() -> bool:
        await deposit(nodes[0], buying, str(next(gifts)), "GIFT")
        await asyncio.sleep(0.1)
        return watching.done()

    await eventually("the buyer hears of a deposit", has_heard)
    assert watching.result()["GIFT"]["free"] > 0
    await trade(seller, buyer)

    async def shows(euros: dict[str, float]) -> bool:
        return buyer.balance["spot"].get("EUR") == euros

    await eventually("the events give the buyer's balance", lambda: shows({"free": 400, "used": 50, "total": 450}))
    assert buyer.balance["spot"]["SOL"]["total"] == (await buyer.fetch_balance())["SOL"]["total"] == 5.989

    await own(nodes[0], "PUT", "instruments", ADMIN, symbol="SOL-EUR", status="DELISTED")
    await eventually("the delisting frees the buyer's money", lambda: shows({"free": 450, "used": 0, "total": 450}))
    await refused(ccxt.MarketClosed, buyer.create_order(SYMBOL, "limit", "buy", 1, 50))
    assert (await own(nodes[1], "GET", "audit", ADMIN))["conserved"]


run(money)
