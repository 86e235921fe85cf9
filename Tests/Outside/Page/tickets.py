"""Scenarios with every type of order. They run in order, begin without a listed instrument, and leave none."""

import re

from controls import PHONES, view
from money import REFUSED, command, expect_balance
from playwright.sync_api import Locator, Route, expect
from support import Screen

FIELDS = {
    "LIMIT": "price quantity",
    "MARKET": "amount quantity",
    "STOP_LOSS": "trigger quantity",
    "STOP_LOSS_LIMIT": "trigger limit quantity",
    "TAKE_PROFIT": "trigger limit quantity",
    "TRAILING": "trail start limit quantity",
    "OCO": "quantity profitType profitPrice lossType lossTrigger",
    "OTO": "price quantity heldSide heldQuantity nextType nextPrice",
    "OTOCO": "price quantity heldQuantity profitType profitPrice lossType lossTrigger",
}
OTHER_LEG = "expired · the other leg traded, triggered or closed"


def send(screen: Screen, side: str, kind: str, client: str, **fields: str | bool) -> None:
    screen.fill(side, kind, **fields, client=client)
    screen("#place").click()


def expect_order(screen: Screen, client_id: str, state: str, terms: str | None = None) -> Locator:
    """Waits until an order is final in a state. `state` and `terms` are patterns."""
    order = screen("#orders li", has=screen("small", has_text=re.compile(f"· {re.escape(client_id)}$")))
    expect(order.locator("small")).to_have_text(re.compile(f"^{state} · \\d"))
    expect(order.locator(".badge")).to_contain_text("final")
    if terms is not None:
        expect(order.locator("p")).to_have_text(re.compile(f"^{terms}$".replace(" ", r"\s")))
    return order


def cancel(screen: Screen, client_id: str, state: str, terms: str | None = None) -> None:
    expect_order(screen, client_id, state, terms).get_by_role("button").click()
    expect_order(screen, client_id, "cancelled")


def other(side: str, quantity: str, price: str) -> None:
    command(f"order place {side} {quantity} ADA-USD --price {price} --account 20")


def trade_at(screen: Screen, price: str) -> None:
    """Another account trades with itself."""
    other("buy", "0.1", price)
    other("sell", "0.1", price)
    expect(screen("#ticker dd").first).to_have_text(f"{price}.00")


def shown_fields(screen: Screen, within: str = "#ticket") -> str:
    fields = screen(f"{within} :is(input, select):visible").evaluate_all("all => all.map(field => field.name)")
    return " ".join(name for name in fields if name not in ("side", "type", "client"))


def fields_and_flaws(screen: Screen) -> None:
    """Each type of order shows only its fields. A flaw shows at its field, and nothing is sent."""
    command("instrument define ADA-USD --funded --lot 0.001 --maker-fee 0.001 --taker-fee 0.002")
    for account, amount, asset in [(7, 1000, "USD"), (20, 100000, "USD"), (20, 100, "ADA")]:
        command(f"funds deposit {amount} {asset} --account {account} --id tickets-{account}-{asset}")
    command("account set --account 7 --maker-fee none")
    view(screen, "Trade")
    expect(screen("#instrument")).to_contain_text("ADA-USD")
    trade_at(screen, "100")
    for kind, names in FIELDS.items():
        screen.fill("Buy", kind)
        assert shown_fields(screen) == names, (kind, shown_fields(screen))
    screen("#conditions summary").click()
    for kind, names in [("OCO", "selfTrade"), ("MARKET", "timeInForce selfTrade"), ("STOP_LOSS", "selfTrade")]:
        screen.fill("Buy", kind)
        assert shown_fields(screen, "#conditions") == names, (kind, shown_fields(screen, "#conditions"))

    requests = len(screen.requests)
    for kind, fields, flawed, words in [
        ("STOP_LOSS", {"quantity": "1"}, "trigger", "Enter a number"),
        ("TRAILING", {"trail": "20.01"}, "trail", "0.1 to 20"),
        ("OCO", {"profitPrice": "110", "lossTrigger": "110"}, "lossTrigger", "below the target, 110"),
        ("LIMIT", {"price": "110", "iceberg": "2"}, "iceberg", "at most the quantity"),
        ("LIMIT", {"iceberg": "", "timeInForce": "GTD", "until": "2001-01-01T00:00"}, "until", "future"),
    ]:
        send(screen, "Sell", kind, "flawed", **fields)
        expect(screen.message(flawed)).to_contain_text(words)
        expect(screen(f"[name={flawed}]")).to_be_focused()
    assert not [url for url in screen.requests[requests:] if "flawed" in url]


def conditions(screen: Screen) -> None:
    """Times in force, post-only, an iceberg and self-trade prevention reach the book, and show in the list."""
    send(screen, "Buy", "LIMIT", "dated", price="90", until="2099-01-02T03:04", iceberg="0.25", postOnly=True)
    expect(screen("#ticket-sentence")).to_have_text(
        "Buy 1 ADA at 90 or less. It is rejected if it would trade immediately. It expires at 2099-01-02 03:04:00. "
        "The book shows 0.25 ADA at a time."
    )
    expect(screen("#bids button span")).to_have_text(["90.00", "0.250"])
    cancel(screen, "dated", "open", "until 2099-01-02 03:04:00 · post-only · iceberg of 0.25")

    # The iceberg and post-only are hidden now, so they are not sent.
    other("sell", "0.5", "100")
    send(screen, "Buy", "LIMIT", "whole", price="100", timeInForce="FOK")
    expect_order(screen, "whole", "expired · it could not fill completely", "fill or kill")
    send(screen, "Buy", "LIMIT", "part", timeInForce="IOC", selfTrade="EXPIRE_BOTH")
    state = "expired · 0.5 traded · the remainder could not fill immediately"
    expect_order(screen, "part", state, "immediate or cancel · self-trade: cancel both")
    screen.fill("Buy", "LIMIT", timeInForce="", selfTrade="", iceberg="", postOnly=False)
    expect(screen("#conditions-chosen")).to_have_text("none")
    screen("#conditions summary").click()
    expect_balance(screen, "ADA", "0.499")


def triggers(screen: Screen) -> None:
    """Stops, take-profits and trailing stops wait, also through a reload, and show when they track and trigger."""
    screen.fill("Sell", "STOP_LOSS", trigger="101", quantity="0.1")
    expect(screen.message("trigger")).to_contain_text("the order triggers at once")
    send(screen, "Sell", "STOP_LOSS", "stop", trigger="50")
    cancel(screen, "stop", "waiting", "stop at ≤ 50.00")
    send(screen, "Buy", "STOP_LOSS_LIMIT", "stop-limit", trigger="150", limit="151")
    cancel(screen, "stop-limit", "waiting", "stop at ≥ 150.00")
    send(screen, "Sell", "TAKE_PROFIT", "profit", trigger="105", limit="120")
    expect_order(screen, "profit", "waiting", "take-profit at ≥ 105.00")
    send(screen, "Sell", "TRAILING", "trail", trail="1.5", start="105", limit="")
    expect(screen("#ticket-sentence")).to_have_text(
        "Sell 0.1 ADA at market when the price falls 1.5 % from its high, starting once a trade is at or above 105."
    )
    expect_order(screen, "trail", "waiting")
    screen.load()
    expect_order(screen, "trail", "waiting", "trails by 1.5 % from ≥ 105.00")
    trade_at(screen, "106")
    expect_order(screen, "trail", r"trailing since \d\d:\d\d:\d\d")
    cancel(screen, "profit", "triggered, open")
    other("buy", "0.2", "100")
    other("sell", "0.1", "100")
    expect_order(screen, "trail", "filled")
    expect_balance(screen, "ADA", "0.399")


def oco(screen: Screen) -> None:
    """An OCO locks its coins once, and a retry places it once. One leg ends the other; a cancel ends both."""
    send(screen, "Sell", "OCO", "crossed", quantity="0.399", profitPrice="110", lossTrigger="105")
    expect(screen.message("lossTrigger")).to_have_text("Must be below the last trade, 100.00.")
    expect(screen("#order-note")).to_contain_text("last trade")

    def lose_answer(route: Route) -> None:
        route.fetch()
        route.abort()

    screen.page.route(re.compile("/orderList/oco"), lose_answer, times=1)
    send(screen, "Sell", "OCO", "pair", lossTrigger="95")
    expect(screen("#order-note")).to_contain_text("Send the order again")
    target = expect_order(screen, "pair.1", "open", r"OCO \d+-\d+ · post-only")
    screen("#place").click()
    expect(screen("#order-note")).to_contain_text("already has this order")
    expect_balance(screen, "ADA", "0", "0.399")
    target.get_by_role("button", name="Cancel list").hover()
    expect(screen("#orders .doomed")).to_have_count(2)
    cancel(screen, "pair.2", "waiting", r"OCO \d+-\d+ · stop at ≤ 95.00")
    expect_order(screen, "pair.1", "cancelled")
    expect(screen.order("pair")).to_have_count(2)
    expect(screen("#order-note")).to_have_text("The whole OCO is cancelled.")
    send(screen, "Sell", "OCO", "pair")
    expect(screen("#order-note")).to_contain_text("The stop is not open: cancelled")

    send(screen, "Sell", "OCO", "exit", lossType="TRAILING", lossTrail="10")
    expect_order(screen, "exit.1", "open")
    other("buy", "0.399", "110")
    expect_order(screen, "exit.1", "filled")
    expect_order(screen, "exit.2", OTHER_LEG)
    expect_balance(screen, "ADA", "0")
    screen.expect_no_errors(allowed=REFUSED + "|net::ERR_FAILED")


def bracket(screen: Screen) -> None:
    """The keyboard alone places a bracket. It sells what the buy's fee leaves, and its exits wait for the buy."""
    screen.load()
    expect(screen("#ticket-facts")).to_contain_text("Free")
    screen("#ticket [name=type]").focus()
    for text in ["B", "100", "1", "", "", "120", "", "90"]:
        screen.page.keyboard.type(text)
        screen.page.keyboard.press("Tab")
    screen.page.keyboard.type("guard\n")
    expect(screen("#ticket-sentence")).to_have_text(
        "Buy 1 ADA at 100 or less. Once all of it is filled, sell 0.998 ADA at 120 or more, or at market when a trade "
        "is at or below 90. When one of the two trades or triggers, the other one expires."
    )
    expect(screen.message("heldQuantity")).to_contain_text("may be up to 0.002 ADA")
    for leg in ["guard.2", "guard.3"]:
        expect_order(screen, leg, "held until the first order is filled", r"bracket \d+-\d+ · .*")
    for width, height in [*PHONES, (1600, 1000)]:
        screen.page.set_viewport_size({"width": width, "height": height})
        assert screen.overflow() == 0, f"too wide at {width} px"
    other("sell", "1", "100")
    expect_order(screen, "guard.1", "filled")
    expect_order(screen, "guard.3", "waiting")
    expect_balance(screen, "ADA", "0.001", "0.998")
    other("buy", "2", "90")
    other("sell", "0.1", "90")
    expect_order(screen, "guard.3", "filled")
    expect_order(screen, "guard.2", OTHER_LEG)

    screen.fill("Buy", "OTOCO", quantity="0.001")
    expect(screen.message("heldQuantity")).to_contain_text("less than one step to sell")


def oto(screen: Screen) -> None:
    """The form warns of a second order that the fee leaves uncovered. The list says why a held order has ended."""
    send(screen, "Buy", "OTO", "short", price="95", quantity="2", heldQuantity="2", nextPrice="120")
    expect(screen.message("heldQuantity")).to_contain_text("may leave only 1.996 ADA")
    expect_order(screen, "short.2", "held until the first order is filled", r"OTO \d+-\d+")
    other("sell", "2", "95")
    expect_order(screen, "short.2", "open")

    screen("#conditions summary").click()
    send(screen, "Buy", "OTO", "missed", timeInForce="IOC", heldSide="same", nextType="MARKET")
    assert expect_order(screen, "missed.2", "expired · the first order closed unfilled").inner_text().startswith("Buy")
    command("instrument set ADA-USD --status delisted")
    screen.load()


SCENARIOS = [fields_and_flaws, conditions, triggers, oco, bracket, oto]
