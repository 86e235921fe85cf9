"""ccxt lists an account's deposits and withdrawals: of a coin, of a state currency, and of all of either kind."""

import asyncio
from typing import Any

from raw import signed, succeed
from support import accounts, binance, run

# The fields that Binance documents: its strings, and its integers.
FIELDS = {
    ("deposit", "BTC"): (
        "id amount coin network address addressTag txId confirmTimes",
        "status insertTime completeTime transferType unlockConfirm walletType travelRuleStatus",
    ),
    ("withdrawal", "BTC"): (
        "id amount transactionFee coin address txId applyTime network withdrawOrderId info txKey completeTime",
        "status transferType confirmNo walletType",
    ),
    ("deposit", "USD"): ("orderNo fiatCurrency indicatedAmount amount totalFee method status", "createTime updateTime"),
}
FIELDS["withdrawal", "USD"] = FIELDS["deposit", "USD"]


async def transfer(node: str, kind: str, account: int, amount: float, asset: str, **more: object) -> Any:
    name = f"{account}-{amount}"
    parameters = {"type": kind, "id": name, "account": account, "asset": asset, "amount": amount, **more}
    return await asyncio.to_thread(succeed, node, signed("POST", "/rialto/v1/transfers", "demo-0", parameters))


async def deposits(nodes: list[str]) -> None:
    """ccxt: fetch_deposits and fetch_withdrawals"""
    account = next(accounts)
    paid_in = [await transfer(nodes[0], "DEPOSIT", account, *money) for money in ((2, "BTC"), (1000.5, "USD"))]
    await transfer(nodes[1], "PAYMENT", account, 3, "USD", toAccount=next(accounts))
    paid_out = [await transfer(nodes[2], "WITHDRAWAL", account, *money) for money in ((0.25, "BTC"), (40, "USD"))]
    exchange = binance(nodes[2], f"demo-{account}")
    # Otherwise ccxt sleeps for 30 s after each question about a state currency.
    exchange.enableRateLimit = False
    for fetch, transfers in ((exchange.fetch_deposits, paid_in), (exchange.fetch_withdrawals, paid_out)):
        for code in ("BTC", "USD", None):
            expected = {
                (each["id"], each["type"].lower(), each["asset"], float(each["amount"]), each["time"] // 1000, "ok")
                for each in transfers
                if each["asset"] == (code or "BTC")
            }
            for since in (None, transfers[0]["time"] - 1000):
                found = [
                    (row["id"], row["type"], row["currency"], row["amount"], row["timestamp"] // 1000, row["status"])
                    for row in await fetch(code, since)
                ]
                assert sorted(found) == sorted(expected), (code, since, found)
            assert await fetch(code, transfers[-1]["time"] + 1) == []
        assert [row["id"] for row in await fetch(limit=1)] == [transfers[0]["id"]]
        both = await fetch() + await fetch(params={"fiat": True})
        assert [row["id"] for row in both] == [each["id"] for each in transfers], both
        for row in both:
            for kind, names in zip((str, int), FIELDS[row["type"], row["currency"]], strict=True):
                assert not [name for name in names.split() if type(row["info"].get(name)) is not kind], row
    assert (await exchange.sapi_get_account_apirestrictions())["createTime"] == 0


run(deposits)
