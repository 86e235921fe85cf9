"""Uses the page as a person would. The scenarios run in order, on a new cluster of three nodes."""

import functools
import re
import sys
import time

import controls
import money
import picture
import tickets
import verdict
from playwright.sync_api import expect
from support import Screen, chromium, flow, get, node, rialto, running

PAGE_BYTES_MAX = 180_000
REFUSED = r"status of 40[01]"
DISCONNECTED = r"net::ERR_|WebSocket connection"
HOSTILE_IDS = ["<script>alert(1)</script>", "<img src=x onerror=alert(1)>", "\"'`&amp;%41+ =", "🦊" * 9]
HOSTILE_NAME = "<script>alert(\"'🦊\")</script>"
scenarios = []


def scenario(function):
    scenarios.append(function)
    return function


def expect_final(order, status):
    expect(order.locator("small")).to_contain_text(re.compile(f"^{status} ·"))
    expect(order.locator(".badge")).to_contain_text("final")


def is_painted(screen: Screen, canvas: str, tone: str) -> bool:
    """Whether the canvas has the size of its box, and a pixel in this colour of the theme."""
    return screen(canvas).evaluate("""(canvas, tone) => {
        const colour = getComputedStyle(canvas).getPropertyValue(tone).match(/\\w\\w/g).map(hex => parseInt(hex, 16));
        const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
        return Math.abs(canvas.width - canvas.parentElement.clientWidth) <= 1
            && new Uint32Array(data.buffer).includes(new Uint32Array(Uint8Array.of(...colour, 255).buffer)[0]);
    }""", tone)


def expect_charts(screen: Screen) -> None:
    for theme, width in ("dark", 900), ("light", 1600):
        screen.page.set_viewport_size({"width": width, "height": 1000})
        screen.page.emulate_media(color_scheme=theme)
        for canvas, tone in ("#candles", "--good"), ("#depth", "--bad-tint"), ("#timeline", "--good"):
            screen(canvas).scroll_into_view_if_needed()
            screen.until(f"{canvas} is painted {theme}", functools.partial(is_painted, screen, canvas, tone))
    for canvas, text in ("#candles", "close 101.50"), ("#depth", "asks to 101.50: 1.5 ETH"):
        screen(canvas).hover()
        expect(screen(f"{canvas} + .tooltip")).to_contain_text(text)
    expect(screen("#candles + .tooltip")).to_be_hidden()


@scenario
def empty_cluster(screen):
    """An empty cluster shows its members and the command that starts a market."""
    assert len(get(screen.url)) < PAGE_BYTES_MAX
    expect(screen("#members .badge")).to_have_text(["up"] * 3)
    expect(screen("#no-market")).to_contain_text(f"rialto flow random --to {node('n1')['address']} --rate 50")


scenarios += [verdict.every_verdict, verdict.only_the_wrong_node, picture.watch_a_demo]
scenarios += [*money.SCENARIOS, *controls.SCENARIOS, *tickets.SCENARIOS]


@scenario
def new_instruments(screen):
    """New instruments appear without a reload."""
    for symbol in ["ETH-USD", "BTC-USD"]:
        rialto("instrument", "define", symbol, "--to", node("n2")["address"])
        expect(screen("#instrument")).to_contain_text(symbol)
    expect(screen("#no-market")).to_contain_text("--symbol ETH-USD")
    expect(screen("#fees")).to_have_text("none: not funded")
    expect(screen("#balances li", has_text="ETH")).to_contain_text("ETH*")


@scenario
def tentative_then_final(screen):
    """An order shows as tentative, then as final, and rests in the ladder."""
    screen("#orders").evaluate("""list => {
        window.looks = [];
        new MutationObserver(() => looks.push(list.querySelector(".badge").textContent))
            .observe(list, { subtree: true, childList: true, characterData: true });
    }""")
    expect_final(screen.place("Sell", "2", "101.50", "first"), "open")
    looks = screen.page.evaluate("looks")
    assert looks[0] == "tentative" and looks[-1].startswith("final"), looks
    expect(screen("#asks button span")).to_have_text(["101.50", "2.00000000"])


@scenario
def trade_and_cancel(screen):
    """A market order trades; the rest of the maker survives a reload and is cancelled."""
    expect_final(screen.place("Buy", "0.5", None, "taker"), "filled")
    expect(screen.order("first")).to_contain_text("partly filled · 0.5 traded")
    expect(screen("#trades .row")).to_contain_text(["▲ 101.50"])
    expect(screen("#no-market")).to_be_hidden()
    expect_charts(screen)
    screen.load()
    screen("#instrument").select_option(label="ETH-USD")
    screen("#asks button").click()
    expect(screen("[name=price]")).to_have_value("101.50")
    screen.order("first").get_by_role("button").click()
    expect_final(screen.order("first"), "cancelled")
    expect(screen("#spread")).to_have_text("The book is empty.")


@scenario
def errors_in_words(screen):
    """Refusals are told in words."""
    for quantity, price, field, words in [
        ("1", "1.001", "price", "multiple of 0.01"),
        ("many", "1", "quantity", "decimal number"),
    ]:
        screen.place("Buy", quantity, price, "refused")
        expect(screen.message(field)).to_contain_text(words)
    screen("#key-summary").click()
    for secret, words in [("wrong", "The secret does not match this API key."), ("demo-7", "")]:
        screen("#secret").fill(secret)
        screen("#secret").blur()
        expect(screen("#order-note")).to_have_text(words)
    screen("#key-summary").click()
    screen.expect_no_errors(allowed=REFUSED)


@scenario
def hostile_client_ids(screen):
    """Markup, quotes and emoji in client ids show as text."""
    for price, client_id in enumerate(HOSTILE_IDS, start=90):
        expect_final(screen.place("Buy", "1", str(price), client_id), "open")
    expect(screen("main script, main img")).to_have_count(0)


@scenario
def keyboard(screen):
    """The keyboard alone takes a price, places and cancels an order, and pauses and heals a node."""
    keys = screen.page.keyboard

    def tab_to(target, key="Tab"):
        expect(target).to_be_visible()
        for _ in range(80):
            if target.evaluate("target => target === document.activeElement"):
                return
            keys.press(key)
        raise AssertionError(f"{key} does not reach {target}")

    screen.load()
    tab_to(screen("#instrument:enabled"))
    keys.type("ETH")
    expect(screen("#bids button")).to_have_count(len(HOSTILE_IDS))
    tab_to(screen("#bids button").first)
    assert screen(":focus").evaluate("focused => getComputedStyle(focused).outlineStyle") == "solid"
    keys.press("ArrowDown")
    keys.press("Enter")
    expect(screen("[name=price]")).to_have_value("92.00")
    tab_to(screen("[name=client]"))
    keys.type("typed\n")
    expect_final(screen.order("typed"), "open")
    tab_to(screen.order("typed").get_by_role("button"))
    keys.press("Enter")
    expect_final(screen.order("typed"), "cancelled")

    tab_to(screen.button("Pause n3"))
    keys.press("Space")
    expect(screen.state("n3")).to_have_text("paused")
    # The answer comes later than the state, and would take the place of the next button's "working…".
    expect(screen("#demo-note")).to_contain_text("n3 is paused")
    expect(screen.button("Pause n3")).to_be_focused()
    tab_to(screen.button("Heal all"), "Shift+Tab")
    keys.press("Enter")
    expect(screen("#demo-note")).not_to_contain_text("working…")
    screen.expect_healthy()


@scenario
def majority_away(screen):
    """An order stays tentative while the majority is away."""
    screen.demo("Pause n2")
    screen.demo("Pause n3")
    order = screen.place("Buy", "1", "80", "waiting")
    expect(order.locator(".badge")).to_have_text("tentative")
    expect(screen("#banner")).to_contain_text("Finality has stopped")
    expect(screen("#banner")).to_contain_text("may be out of date")
    screen.page.wait_for_timeout(1000)  # Outlasts the look that the page holds for every order.
    assert order.locator(".badge").text_content() == "tentative"
    screen.demo("Heal all")
    expect_final(order, "open")
    screen.expect_healthy()
    expect(screen("#banner")).to_be_empty()
    # The node refused to read the account while it was stale.
    screen.expect_no_errors(allowed="status of 503")


@scenario
def kill(screen):
    """A killed node shows as down. Its own page says so, links to the others, and comes back after healing."""
    other = Screen(screen.page.context.browser, "n2")
    other.expect_healthy()
    screen.demo("Kill n2")
    expect(screen.state("n2")).to_have_text("down")
    screen.expect_books("A?A")
    expect(screen("#links line")).to_have_count(1)
    expect(screen("#events")).to_contain_text("n2 stopped being a writer")
    expect(screen.member("n2")).to_contain_text("member, not a writer")
    expect(screen("#cluster-facts")).to_contain_text("2 of 3 up · 2 writing")
    verdict.expect_verdict(screen, "unreachable", "n2")
    expect(screen("#verdict-summary")).to_contain_text("n2 is down")
    expect(other("#banner")).to_contain_text("n2 is unreachable")
    expect(other("#verdict-kind")).to_have_text("unknown")
    expect(other("#members")).to_have_css("filter", "grayscale(1)")
    expect(other("#banner a", has_text="n1")).to_have_attribute("href", screen.url)
    screen.demo("Heal all")
    screen.expect_healthy()
    expect(other("#banner")).to_be_empty()
    expect(screen("#events")).to_contain_text("n2 is a writer again")
    expect_final(other.place("Buy", "1", "70", "back"), "open")
    other.expect_no_errors(allowed=DISCONNECTED + "|status of 503")

    # A paused node closes no connection: the page has to notice the silence.
    screen.demo("Pause n2")
    expect(other("#banner")).to_contain_text("n2 is unreachable")
    screen.demo("Heal all")
    expect(other("#banner")).to_be_empty()
    other.page.close()
    screen.expect_healthy()


@scenario
def cut_off(screen):
    """A node that is cut off stands out until it is healed."""
    screen.demo("Isolate n3")
    expect(screen.state("n3")).to_have_text("cut off")
    expect(screen.member("n3")).to_contain_text("no link to n1, n2")
    verdict.expect_verdict(screen, "partitioned", "n3")
    screen.place("Buy", "1", "60", "apart").click()
    screen.expect_books("AAB")
    expect(screen("#arrivals .hop").last).to_contain_text("n3–not yet")
    screen.demo("Heal all")
    screen.expect_healthy()
    expect(screen("#hops line")).to_have_count(2)


@scenario
def busy_market(screen):
    """A flow fills ladder and trades. A single trade still shows after the rush."""
    with flow(rate=300):
        screen("#instrument").select_option(label="BTC-USD")
        expect(screen("#ladder button")).to_have_count(20)
        expect(screen("#trades .row").nth(20)).to_be_visible()
        screen.page.get_by_role("radio", name="1m", exact=True).check()
        screen.page.wait_for_timeout(2000)
    expect_final(screen.place("Buy", "0.00000007", None, "late"), "filled")
    expect(screen("#trades")).to_contain_text("0.00000007")


@scenario
def corrupt(screen):
    """A corrupted book becomes a finding, and is repaired."""
    screen.demo("Corrupt n2")
    expect(screen("#findings li", has_text="n2:").first.locator(".badge")).to_have_text("repaired")
    screen.expect_healthy()
    verdict.expect_verdict(screen, "repaired", "n2")
    verdict.expect_differing_order(screen, "n2")
    expect(screen("[data-name=n2] .damage")).to_be_visible()
    expect(screen("#damage")).to_contain_text(re.compile(r"Corruption at n2: repaired.*order \d+-\d+ had"))
    screen.until("one hash", lambda: len(set(screen(".hash").all_text_contents())) == 1)


@scenario
def add(screen):
    """A new node joins and agrees."""
    screen.demo("Add a node")
    screen.expect_healthy(4)
    expect(screen("#events")).to_contain_text("n4 joined")
    expect(screen("[data-name=n4] .mutex")).to_be_visible()
    expect(screen("#mutex")).to_contain_text("n4 held it last")


@scenario
def hostile_name_and_widths(screen):
    """Markup in a node's name shows as text. No width from 380 px up needs horizontal scrolling."""
    place = ["--data", "stranger", "--genesis", "rialto-cluster/genesis.json", "--listen", "127.0.0.1:0"]
    with running("node", "--insecure", *place, "--peer", node("n1")["address"], "--name", HOSTILE_NAME):
        expect(screen.member(HOSTILE_NAME)).to_be_visible()
        expect(screen("#events")).to_contain_text(f"{HOSTILE_NAME} joined")
        expect(screen("#mutex")).to_contain_text(HOSTILE_NAME)
        expect(screen("main script, main img")).to_have_count(0)
        for width in [380, 680, 900, 1100, 1360, 1600]:
            screen.page.set_viewport_size({"width": width, "height": 900})
            assert screen.overflow() == 0, f"{screen.overflow()} px too wide at {width} px"


@scenario
def plain_http(screen):
    """Without the browser's cryptography, as on plain HTTP off localhost, the page says what trading needs."""
    screen.page.add_init_script("delete Crypto.prototype.subtle")
    screen.load()
    expect(screen("#order-note")).to_contain_text("needs HTTPS or localhost")


@scenario
def nothing_from_elsewhere(screen):
    """The page has asked only its own node."""
    strangers = [url for url in screen.requests if not url.startswith((screen.url, "data:"))]
    assert screen.requests and not strangers, strangers


def main():
    with chromium() as browser:
        screen = Screen(browser)
        for run in scenarios:
            began = time.monotonic()
            try:
                run(screen)
                screen.expect_no_errors()
            except Exception:
                print(f"failed: {run.__doc__}\nerrors: {screen.errors}\n{screen('body').inner_text()}", file=sys.stderr)
                raise
            print(f"good ({time.monotonic() - began:4.1f} s): {run.__doc__}", flush=True)


if __name__ == "__main__":
    main()
