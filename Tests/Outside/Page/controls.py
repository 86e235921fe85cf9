"""Scenarios with an operator's controls. They run in order, begin without a listed instrument, and leave none."""

import csv
import json
import re
import subprocess
from urllib.parse import parse_qsl, urlsplit

from cluster import Cluster
from money import HOSTILE_ID, REFUSED, command, enter_key, move
from playwright.sync_api import Locator, Route, expect
from support import RIALTO, Screen

PHONES = [(390, 664), (360, 640)]
PRIVATE_VALUES = re.compile(r"123456\.78|account 4711")

# The browser tells of a closed dialog in a later task. Here the next question is open by then.
CANCEL_AND_ASK_AGAIN = """() => new Promise(resolve => {
  document.querySelector("#confirmation").addEventListener("close", () => resolve(), { once: true });
  document.querySelector("#confirmation .close").click();
  document.querySelector("#freeze").click();
})"""


def view(screen: Screen, name: str) -> None:
    link = screen("nav a", has_text=name)
    link.press("Enter")
    expect(link).to_have_attribute("aria-current", "page")


def submit(screen: Screen, form: str, **fields: str) -> None:
    for name, value in fields.items():
        field = screen(f"#{form} [name={name}]")
        (field.select_option if name == "status" else field.fill)(value)
    screen(f"#{form} button").last.press("Enter")


def save(screen: Screen, owner: str, **fields: str) -> dict[str, str]:
    """Changes terms of the `subject` or the `instrument`. Returns the parameters that the page sent."""
    with screen.page.expect_request(lambda request: request.method == "PUT") as sent:
        submit(screen, f"{owner}-terms", **fields)
    expect(screen(f"#{owner}-note")).to_contain_text("are final")
    parameters = parse_qsl(urlsplit(sent.value.url).query, keep_blank_values=True)
    return {name: value for name, value in parameters if name not in ("recvWindow", "timestamp", "signature")}


def statement(screen: Screen, button: Locator) -> list[dict[str, str]]:
    button.press("Enter")
    with screen.page.expect_download() as download:
        submit(screen, "period")
    screen.page.keyboard.press("Escape")
    return list(csv.DictReader(download.value.path().read_text().splitlines()))


def typing_wins(screen: Screen) -> None:
    """A value that arrives while the user fills in a form never mixes with the typed text."""
    # An answer about the account would draw the transfer form. Without one, leaving the amount draws it first.
    held: list[Route] = []
    screen.page.route("**/api/v3/account?*", lambda route: held.append(route))
    screen.until("the page asks for its account", lambda: held)
    screen("#transfer [name=amount]").fill("10")
    command("instrument define SOL-USD --funded --lot 0.01 --maker-fee 0.001 --taker-fee 0.002")
    expect(screen("#instrument")).to_contain_text("SOL-USD")
    screen("#transfer [name=asset]").fill("SOL")
    assert (typed := screen("#transfer [name=asset]").input_value()) == "SOL", typed
    screen.page.unroute("**/api/v3/account?*")

    view(screen, "Operator")
    minimum = screen("#instrument-terms [name=minNotional]")
    minimum.select_text()
    command("instrument set SOL-USD --min-notional 2")
    expect(minimum).to_have_value("2")
    screen.page.keyboard.type("3")
    assert (typed := minimum.input_value()) == "3", typed
    screen("#instrument-terms .discard").press("Enter")
    expect(screen("#no-keys")).to_contain_text("secure")
    screen.expect_no_errors(allowed=REFUSED)


def account_terms(screen: Screen) -> None:
    """An operator funds an account and changes terms. Only edits are sent, and a bad value is shown at its form."""
    expect(screen("#subject-name")).to_have_text("Account 7")
    submit(screen, "subject-terms", takerFee="lots")
    expect(screen("#subject-note")).to_contain_text("takerFee")
    expect(screen("#subject-terms [name=takerFee]")).to_be_focused()
    screen("#subject-terms .discard").press("Enter")
    terms = {"makerFee": "-0.0001", "maxOpenOrders": "5"}
    assert save(screen, "subject", **terms) == {"account": "7", **terms}
    assert save(screen, "subject", maxOpenOrders="") == {"account": "7", "maxOpenOrders": "NONE"}

    submit(screen, "lookup", account="9")
    expect(screen("#subject-terms [name=makerFee]")).to_have_value("")
    screen("#subject-terms [name=takerFee]").fill("0.5")
    command("account set --account 9 --max-open-orders 3")
    expect(move(screen, "Deposit", "10", "SOL")).to_contain_text("to account 9 is final")
    expect(screen("#subject-balances span")).to_have_text(["SOL", "10", "0"])
    # Another admin's change shows, and leaves the unsaved edit alone.
    expect(screen("#subject-terms [name=maxOpenOrders]")).to_have_value("3")
    expect(screen("#subject-terms [name=takerFee]")).to_have_value("0.5")
    assert {row["asset"] for row in statement(screen, screen("#subject-statement")) if row["asset"]} == {"SOL"}
    expect(screen("#changes li", has_text="maker-fee=-0.0001")).to_contain_text("demo-0")
    expect(screen("#changes")).to_contain_text(HOSTILE_ID)
    expect(screen("main script, main img")).to_have_count(0)
    screen.expect_no_errors(allowed=REFUSED)


def steps_and_bands(screen: Screen) -> None:
    """The order form follows steps and bands. A fill shows its rebate, and open orders come before ended ones."""
    terms = {"priceStep": "0.5", "quantityStep": "0.25", "priceBand": "0.05", "bidMultiplierDown": "0.5"}
    assert save(screen, "instrument", **terms) == {"symbol": "SOL-USD", **terms}
    expect(screen("[name=askLimitMultDown]")).to_have_value("0.95")
    view(screen, "Trade")
    expect(screen("#fees")).to_have_text("-0.01 % / 0.2 %")
    for price, name in [("90", "resting"), ("100", "making")]:
        expect(screen.place("Buy", "1", price, name)).to_be_visible()
    expect(screen.order("making").locator(".badge")).to_contain_text("final")
    command("order place sell 1 SOL-USD --market --account 9")
    expect(screen("#own-trades")).to_contain_text("rebate 0.01 USD")
    expect(screen("#orders small")).to_have_text([re.compile("^open.*resting"), re.compile("^filled.*making")])
    expect(screen("#fill-band")).to_have_text("95.00 to 105.00")
    screen("[name=price]").fill("105.2")
    expect(screen.message("price")).to_have_text("Must be a multiple of 0.5.")
    screen("[name=price]").press("ArrowUp")
    expect(screen("[name=price]")).to_have_value("105.50")
    # The form warns, and the book refuses.
    for tone in ["warn", "bad"]:
        expect(screen.message("price")).to_have_class(tone)
        expect(screen.message("price")).to_have_text("The price is outside the band (50.00 to 105.00).")
        if tone == "warn":
            screen("#place").press("Enter")
    assert "rebate" in [row["type"] for row in statement(screen, screen("#own-statement"))]
    screen.expect_no_errors(allowed=REFUSED)


def phones(screen: Screen) -> None:
    """A phone shows the chart, the order button and the order's fate without scrolling. Post-only takes no taker."""
    view(screen, "Operator")
    save(screen, "instrument", askLimitMultDown="0.96")
    expect(screen("#instrument-note.warn")).to_contain_text("Nobody can sell SOL-USD: the best bid, 90.00")
    save(screen, "instrument", status="POST_ONLY", priceBand="none")
    expect(screen("#instrument-note")).to_have_class("note good")
    for width, height in PHONES:
        screen.page.set_viewport_size({"width": width, "height": height})
        for name in ["Operator", "Trade"]:
            view(screen, name)
            assert screen.overflow() == 0, f"{name} is too wide at {width} px"
        screen.page.evaluate("scrollTo(0, 0)")
        for part in ["#candles", "#place"]:
            expect(screen(part)).to_be_in_viewport(ratio=1)
    expect(screen("#ticket-warning")).to_contain_text("Post-only")
    screen.place("Sell", "0.5", "90", "taking")
    expect(screen.message("price")).to_contain_text("would trade")
    screen.place("Sell", "0.5", "200", "posted")
    expect(screen("#last-order")).to_have_text("Sell 0.5 SOL-USD at 200.00: open, final")
    expect(screen("#last-order")).to_be_in_viewport(ratio=1)
    screen.page.set_viewport_size({"width": 1600, "height": 1000})
    screen.expect_no_errors(allowed=REFUSED)


def freeze(screen: Screen) -> None:
    """A freeze and a delisting need a confirmation. The trader sees why the orders have ended."""
    view(screen, "Operator")
    submit(screen, "lookup", account="7")
    expect(screen("#subject-name")).to_have_text("Account 7")
    screen("#freeze").press("Enter")
    expect(screen("#consequences")).to_contain_text("cancels all its open orders (now 2)")
    screen.page.keyboard.press("Enter")  # The focus is on Cancel.
    expect(screen("#freeze")).to_be_focused()
    held: list[Route] = []
    screen.page.route(re.compile("frozen="), lambda route: held.append(route))
    for state, is_closed in [("frozen", "true"), ("active", "false")]:
        screen.page.keyboard.press("Enter")
        screen.page.evaluate(CANCEL_AND_ASK_AGAIN)
        for key in ["Tab", "Enter"]:
            screen.page.keyboard.press(key)
        screen.until("the page sends the change", lambda: held)
        screen("#freeze").press("Enter")
        assert screen("#confirmation").is_hidden(), "the page asks for a change that it would drop"
        held.pop().continue_()
        expect(screen("#subject-state")).to_have_text(state)
        # A refresh may show the state before the answer comes, and the page takes one change at a time.
        expect(screen("#freeze-note")).to_be_empty()
        expect(screen("#place")).to_have_attribute("aria-disabled", is_closed)
    screen.page.unroute(re.compile("frozen="))
    assert len([url for url in screen.requests if "frozen=true" in url]) == 1
    expect(screen.order("resting")).to_contain_text("the account is frozen")
    submit(screen, "instrument-terms", status="DELISTED")
    screen.button("Delist").press("Enter")
    expect(screen("#no-instrument")).to_contain_text("is delisted")
    screen.load()


def keys(screen: Screen) -> None:
    """In a secure cluster only an admin gets the view. It adds, finds and removes keys."""
    with Cluster(RIALTO) as cluster:
        cluster.write_genesis(["n1"])
        node = cluster.start_founder("n1", "--secure", "--http", "127.0.0.1:0")
        other = Screen(screen.page.context.browser, http=node["http"])
        cluster.default_key = "n1/key"
        admin = cluster.rialto("account", "add", "root", "--account", 0, "--scopes", "admin", "--json", at="n1")
        cluster.rialto("instrument", "define", "BTC-USD", "--unfunded", at="n1")
        cluster.rialto("funds", "deposit", 2, "USD", "--account", 9, "--id", "first", "--force", at="n1")
        manage_keys(other, json.loads(admin))
        # Nodes answer a trace only to an admin, so the gateway asks for the customer.
        view(other, "Trade")
        expect(other("#instrument")).to_contain_text("BTC-USD")
        other.place("Buy", "1", "1", "own").click()
        expect(other("#arrivals")).to_contain_text("a client")
        other.expect_books("A")
        other.expect_no_errors(allowed=REFUSED)
        other.page.close()


def manage_keys(screen: Screen, admin: dict[str, str]) -> None:
    view(screen, "Operator")
    expect(screen("#admission")).to_contain_text("needs an admin key")
    enter_key(screen, admin)
    private = subprocess.check_output(["openssl", "genpkey", "-algorithm", "ed25519"], text=True)
    submit(screen, "add-key", label="signer", account="8", publicKey=private)
    expect(screen("#keys-note")).to_contain_text("was not sent")
    public = subprocess.check_output(["openssl", "pkey", "-pubout"], input=private, text=True)
    submit(screen, "add-key", publicKey=public)
    expect(screen("#key-list li", has_text="signer")).to_contain_text("account 8 · read, orders · Ed25519")
    expect(screen("#new-key-secret")).to_be_hidden()
    submit(screen, "add-key", label="bot", account="7")
    expect(screen("#keys-note")).to_contain_text("Added bot")
    bot = {"key": screen("#new-key-name").input_value(), "secret": screen("#new-key-secret").input_value()}
    screen("#key-filter").fill("8")
    expect(screen("#key-list b")).to_have_text(["signer"])
    screen.button("Remove signer").press("Enter")
    screen.button("Remove").press("Enter")
    expect(screen("#key-count")).to_have_text("0 of 2")
    expect(move(screen, "Deposit", "1", "USD", "7")).to_contain_text("is final")
    expect(screen("#changes li", has_text="Deposit 1 USD")).to_contain_text("root")

    enter_key(screen, bot)
    expect(screen("#account-name")).to_have_text("account 7")
    expect(screen("#admission")).to_contain_text("lacks the admin scope")
    expect(screen("#tasks")).to_be_hidden()
    expect(screen("#new-key-secret")).to_have_value("")


def private_findings(screen: Screen) -> None:
    """In a secure cluster only the operator's view shows the details of a finding."""
    with Cluster(RIALTO) as cluster:
        # Only a node of a local cluster can be corrupted.
        cluster.up("--nodes", "1")
        cluster.rialto("cluster", "down")
        place = ["--data=rialto-cluster/n1", "--genesis=rialto-cluster/genesis.json", "--listen=127.0.0.1:0"]
        node = cluster.start("n1", "node", *place, "--demo", "--secure", "--http=127.0.0.1:0")
        cluster.default_key = "rialto-cluster/n1/key"
        cluster.wait_for_members(["n1"])
        admin = cluster.rialto("account", "add", "root", "--account", 0, "--scopes", "admin", "--json", at="n1")
        cluster.rialto("funds", "deposit", "123456.78", "USD", "--account", 4711, "--id", "first", "--force", at="n1")
        cluster.rialto("cluster", "corrupt", "n1", "--kind", "bitflip-balance")
        other = Screen(screen.page.context.browser, http=node["http"])
        expect(other("#findings")).to_contain_text("repaired; details need an admin key")
        expect(other("#verdict-kind")).to_have_text("repaired")
        other("#verdict summary").click()
        expect(other("#verdict-withheld")).to_be_visible()
        expect(other("body")).not_to_contain_text(PRIVATE_VALUES)
        view(other, "Operator")
        enter_key(other, json.loads(admin))
        expect(other("#verdict")).to_contain_text("123456.78")
        expect(other("#verdict-withheld")).to_be_hidden()
        expect(other("#findings")).to_contain_text("free 123456.78 and locked 0 in the rebuilt book")
        view(other, "Trade")
        expect(other("body")).not_to_contain_text("rebuilt book")
        expect(other("#verdict")).not_to_contain_text(PRIVATE_VALUES)
        other.expect_no_errors(allowed=REFUSED)
        other.page.close()


SCENARIOS = [typing_wins, account_terms, steps_and_bands, phones, freeze, keys, private_findings]
