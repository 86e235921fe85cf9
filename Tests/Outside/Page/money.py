"""Scenarios with money. They run in order, begin on a cluster without instruments, and leave none listed."""

import json
import re
import shlex
import subprocess

from playwright.sync_api import Locator, Route, expect
from programs import running
from support import RIALTO, Screen, node, rialto

REFUSED = r"status of 40[01]"
LARGE_ACCOUNT = str(2**64 - 1)
HOSTILE_ID = "<img src=x onerror=alert(1)>&+ 🦊"


def command(line: str) -> None:
    rialto(*shlex.split(line), "--to", node("n2")["address"])


def expect_balance(screen: Screen, asset: str, free: str, locked: str = "0") -> None:
    expect(screen("#balances li", has_text=asset).locator("span")).to_have_text([asset, free, locked])


def expect_fees(screen: Screen) -> None:
    for trade in [["Bought 0.5 at 100.10", "taker", "0.001 BTC"], ["Sold 0.5 at 100.10", "maker", "0.05005 USD"]]:
        expect(screen("#own-trades li", has_text=trade[0]).locator("span + span")).to_have_text(trade)


def enter_key(screen: Screen, key: dict[str, str]) -> None:
    for field in ["key", "secret"]:
        screen(f"#{field}").fill(key[field])
    screen("#secret").blur()


def move(screen: Screen, kind: str, amount: str, asset: str, party: str = "", name: str | None = None) -> Locator:
    """Fills in the transfer form and sends it. Returns the form's note."""
    form = screen("#transfer")
    form.get_by_role("radio", name=kind).check()
    fields = {"amount": amount, "asset": asset, "party": party} | ({"id": name} if name else {})
    for field, value in fields.items():
        form.locator(f"[name={field}]").fill(value)
    screen("#send").click()
    return screen("#transfer-note")


def pasted_commands(screen: Screen) -> None:
    """The commands on an empty cluster's page open a funded market and fund the page's account."""
    expect(screen("#account-name")).to_have_text("account 7")
    for line in screen("#no-market code").first.inner_text().splitlines():
        program, *arguments = shlex.split(line)
        assert program == "rialto", line
        rialto(*arguments)
    expect_balance(screen, "USD", "100,000")
    expect_balance(screen, "BTC", "2")
    expect(screen("#status")).to_have_text("trading")
    expect(screen("#fees")).to_have_text("0.1 % / 0.2 %")
    expect(screen("#minimum")).to_have_text("5 USD")
    expect(screen("#transfer [name=asset]")).to_have_value("USD")


def locks_and_fees(screen: Screen) -> None:
    """An order locks money. A market order for an amount trades, and both sides show their fee."""
    screen.place("Sell", "1.5", "100.10", "ask")
    expect(screen("#ticket-facts")).to_contain_text("Value 150.15 USD")
    expect_balance(screen, "BTC", "0.5", "1.5")
    screen.fill("Buy", "MARKET", amount="50.05")
    expect(screen("[name=quantity]")).to_have_value("")
    screen("[name=client]").fill("spend")
    screen("#place").click()
    expect(screen.order("spend").locator("b")).to_have_text("Buy BTC-USD for 50.05 USD")
    expect(screen.order("spend")).to_contain_text("filled · 0.5 traded")
    expect_fees(screen)
    expect_balance(screen, "BTC", "0.999", "1")
    expect_balance(screen, "USD", "99,999.94995")


def refused_orders(screen: Screen) -> None:
    """The page says why the ledger refuses an order."""
    for quantity, price, words in [("1", "4.99", "worth at least 5 USD"), ("2000", "99", "99,999.94995 USD free")]:
        screen.place("Buy", quantity, price, f"refused-{quantity}")
        expect(screen("[name=quantity]")).to_have_attribute("aria-invalid", "true")
        expect(screen.message("quantity")).to_contain_text(words)
    screen.expect_no_errors(allowed=REFUSED)


def transfers(screen: Screen) -> None:
    """Transfers are exact to 38 digits, show their ids as text, and are refused in words."""
    large = "12,345,678,901,234,567,890.000000000000000001"
    expect(move(screen, "Deposit", large.replace(",", ""), "GOLD", name=HOSTILE_ID)).to_contain_text("is final")
    expect_balance(screen, "GOLD", large)
    expect(move(screen, "Transfer", "0.000000000000000001", "GOLD", "8")).to_contain_text("to account 8 is final")
    expect_balance(screen, "GOLD", "12,345,678,901,234,567,890")
    for arguments, words in [
        (("Withdraw", "1", "BTC"), "refused: insufficient balance"),
        (("Deposit", "1", "GOLD", "", HOSTILE_ID), f"belongs to a deposit of {large} GOLD"),
        (("Deposit", "-1", "GOLD"), "positive decimal number"),
        (("Deposit", "0." + "1" * 19, "GOLD"), "at most 18 decimals"),
    ]:
        expect(move(screen, *arguments)).to_contain_text(words)
    screen.page.get_by_role("radio", name="Transfers").check()
    expect(screen("#own-transfers li").first).to_contain_text("Withdrawal; refused")
    expect(screen("#own-transfers")).to_contain_text(HOSTILE_ID)
    expect(screen("main script, main img")).to_have_count(0)
    screen.expect_no_errors(allowed=REFUSED)


def lost_answer(screen: Screen) -> None:
    """A transfer whose answer is lost keeps its id, also through a reload, and its retry moves nothing."""

    def lose_answer(route: Route) -> None:
        route.fetch()
        route.abort()

    screen.page.route(re.compile(r"/transfers\?type=WITHDRAWAL"), lose_answer, times=1)
    expect(move(screen, "Withdraw", "0.94995", "USD")).to_contain_text("outcome of this transfer is unknown")
    screen.load()
    expect_fees(screen)
    expect_balance(screen, "USD", "99,999")
    screen("#send").click()
    expect(screen("#transfer-note")).to_contain_text("already done under this id")
    expect_balance(screen, "USD", "99,999")
    screen.expect_no_errors(allowed="net::ERR_FAILED")


def audit(screen: Screen) -> None:
    """The audit runs only on request, and adds up all accounts."""
    assert not [url for url in screen.requests if "/audit" in url]
    screen.button("Audit the ledger").click()
    expect(screen("#audit-verdict")).to_have_text("all money is accounted for")
    # Account 0 holds the fees.
    sums = screen("#audit-assets tr", has_text="BTC").locator("td")
    expect(sums).to_have_text(["conserved", "2", "1", "1", "1", "2"])
    for width in [380, 900, 1100, 1600]:
        screen.page.set_viewport_size({"width": width, "height": 1000})
        assert screen.overflow() == 0, f"{screen.overflow()} px too wide at {width} px"
    screen.button("Close").click()


def rights(screen: Screen) -> None:
    """With real keys, only an admin is offered deposits and the audit. An account above 2^53 stays exact."""
    trader, admin = [
        json.loads(rialto(*f"account add key --account {account} --scopes {scopes} --keys keys --json".split()))
        for account, scopes in [("8", "read,trade"), (LARGE_ACCOUNT, "read,trade,admin")]
    ]
    start = [RIALTO, "gateway", "--insecure", "--http=127.0.0.1:0", "--to", node("n3")["address"], "--keys=keys", "--json"]
    with running(*start, stdout=subprocess.PIPE) as gateway:
        other = Screen(screen.page.context.browser, http=json.loads(gateway.stdout.readline())["http"])
        expect(other("#balance-note")).to_contain_text("does not accept this API key")
        other("#key-summary").click()
        enter_key(other, trader)
        expect_balance(other, "GOLD", "0.000000000000000001")
        expect(other("#transfer [value=DEPOSIT]")).to_be_disabled()
        expect(other("#run-audit")).to_be_hidden()
        enter_key(other, admin)
        expect(other("#run-audit")).to_be_visible()
        expect(move(other, "Deposit", "1", "GOLD")).to_contain_text(f"to account {LARGE_ACCOUNT} is final")
        expect_balance(other, "GOLD", "1")
        other.expect_no_errors(allowed=REFUSED)
        other.page.close()


def cancel_after(screen: Screen) -> None:
    """A cancel-after counts down, can be turned off, and cancels the orders when it runs out."""
    screen("#deadline-summary").click()
    screen("#seconds").fill("600")
    screen.button("Set").click()
    expect(screen("#deadline")).to_contain_text("in 10 min")
    screen.button("Turn off").click()
    expect(screen("#deadline")).to_have_text("off")
    screen("#seconds").fill("0.001")
    screen.button("Set").click()
    expect(screen.order("ask")).to_contain_text("cancel-after timer expired")
    expect_balance(screen, "BTC", "1.999")


def changed_instrument(screen: Screen) -> None:
    """The page follows an instrument that is halted, delisted and defined again."""
    expect(screen.place("Buy", "1", "10", "doomed").locator(".badge")).to_contain_text("final")
    command("instrument set BTC-USD --status cancel-only --taker-fee 0.0007")
    expect(screen("#status")).to_have_text("cancel-only")
    expect(screen("#fees")).to_have_text("0.1 % / 0.07 %")
    expect(screen("#place")).to_have_attribute("aria-disabled", "true")
    command("instrument set BTC-USD --status delisted")
    expect(screen.order("doomed")).to_contain_text("the instrument was delisted")
    expect(screen("#status")).to_have_text("delisted")
    command("instrument define BTC-USD --funded --tick 0.5 --lot 1")
    expect(screen("#order-note")).to_contain_text("defined again")
    expect(screen("#instrument option")).to_have_count(1)
    screen.place("Buy", "2", "10.5", "again")
    expect(screen("#bids button span")).to_have_text(["10.5", "2"])
    # The earlier listing's trade stays, in its own tick and lot.
    expect(screen("#trades .row")).to_have_text([re.compile(r"100\.10\s*0\.50000000")])
    expect(screen("#own-trades li")).to_have_count(2)
    expect_fees(screen)
    command("instrument set BTC-USD --status delisted")
    screen.load()
    expect(screen("#no-market")).to_contain_text("No instrument yet")


SCENARIOS = [
    pasted_commands, locks_and_fees, refused_orders, transfers, lost_answer, audit, rights, cancel_after,
    changed_instrument,
]
