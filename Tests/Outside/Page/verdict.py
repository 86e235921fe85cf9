"""The cluster's verdict at the top of the page."""

import json
import re

from playwright.sync_api import expect
from support import Screen, demo, get, rialto

ENGINE_WORDS = re.compile(r"attests|accused|\bsound\b|\d lots|\d ticks|checkpoint \d")
TONES = {
    "good": "good", "repaired": "good", "behind": "warn", "unreachable": "bad", "partitioned": "bad", "locked": "bad",
    "wrong": "bad",
}

# After `hold(report)`, the page shows this report and ignores those of its node.
HOLD = """{
    const listen = EventSource.prototype.addEventListener;
    EventSource.prototype.addEventListener = function (name, take) {
        if (name !== "cluster") return listen.call(this, name, take);
        listen.call(this, name, event => window.isHeld || take(event));
        window.hold = report => take({ data: JSON.stringify(window.isHeld = report) });
    };
}"""


def expect_verdict(screen: Screen, kind: str, node: str) -> None:
    """The first screen shows the gateway's verdict, word for word, and that names this node."""
    expect(screen("#verdict-kind")).to_have_text(kind)
    expect(screen("#verdict-summary")).to_contain_text(node)

    def is_the_gateways() -> bool:
        verdict = json.loads(get(f"{screen.url}rialto/v1/cluster"))["verdict"]
        return bool(screen("#verdict-summary").text_content() == verdict["summary"])

    screen.until("the page has the gateway's words", is_the_gateways)
    screen.page.evaluate("scrollTo(0, 0)")
    expect(screen("#verdict-summary")).to_be_in_viewport(ratio=1)
    expect(screen("body")).not_to_contain_text(ENGINE_WORDS, use_inner_text=True)


def every_verdict(first: Screen) -> None:
    """The page shows whichever verdict it gets, although its members look healthy. Markup in it shows as text."""
    screen = Screen(first.page.context.browser)
    screen.page.add_init_script(HOLD)
    screen.load()
    screen.expect_healthy()
    report = json.loads(get(f"{screen.url}rialto/v1/cluster"))
    screen("#verdict summary").click()
    for width, height in (1600, 1000), (360, 640):
        screen.page.set_viewport_size({"width": width, "height": height})
        for kind, tone in TONES.items():
            words = {field: f"<img src=x> {field} of {kind}" for field in ["summary", "cause", "effect", "next"]}
            screen.page.evaluate("report => hold(report)", {**report, "verdict": {
                **report["verdict"], **words, "kind": kind, "tone": tone, "parts": [],
            }})
            expect(screen("#verdict")).to_have_class(tone)
            expect(screen("#verdict-kind, #agreement")).to_have_text([kind] * 2)
            expect(screen("#verdict-summary")).to_have_text(words["summary"])
            expect(screen("#verdict dd")).to_contain_text([words["cause"], words["effect"], words["next"]])
            expect(screen("#verdict")).to_be_in_viewport(ratio=1)
            assert screen.overflow() == 0, f"{kind} is too wide at {width} px"
    screen.expect_no_errors()
    screen.page.close()


def only_the_wrong_node(first: Screen) -> None:
    """The first screen shows every node. A node that has only noticed another one's wrong hash gets no mark."""
    with demo(nodes=5) as start:
        screen = Screen(first.page.context.browser, http=start["http"])
        screen.expect_healthy(5)
        for width, height in (390, 664), (1280, 720), (1440, 900):
            screen.page.set_viewport_size({"width": width, "height": height})
            expect(screen("#strip b")).to_have_text(["n1", "n2", "n3", "n4", "n5"])
            expect(screen("#strip")).to_be_in_viewport(ratio=1)
        corrupt = ["cluster", "corrupt", "--dir", start["directory"]]
        # A node that first hears the right hash from a majority repairs its book, and never publishes the wrong one.
        rialto(*corrupt, "n2", "--kind", "skip-fill", "--keep", "10m")
        expect(screen("#findings")).to_contain_text("published a wrong hash")
        # This only ends the delay, since the demo has no cancel-after to corrupt.
        rialto(*corrupt, "n2", "--kind", "bitflip-deadline", "--keep", "1ms", check=False)
        rialto(*corrupt, "n4", "--kind", "alter-entry")
        expect(screen("#damage h3")).to_have_text(["◆ Corruption at n2: repaired", "◆ Corruption at n4: repaired"])
        expect(screen("#strip [data-damaged=true] b")).to_have_text(["n2", "n4"])
        expect(screen("#nodes [data-damaged=true]")).to_have_count(2)
        screen("#verdict summary").click()
        for words in "n2's book was wrong", "n4's log was wrong":
            expect(screen("#verdict h3", has_text=words)).to_be_in_viewport(ratio=1)
        screen.page.close()


def expect_differing_order(screen: Screen, node: str) -> None:
    """A click on the verdict shows the order in which the node's book was wrong, as `findings` names it."""
    def differing_orders() -> list[str]:
        findings = json.loads(rialto("findings", "--json", "--to", node, check=False))
        return re.findall(r'"order": "(\d+-\d+)"', json.dumps(findings))

    # One flip in three changes a level's total, and no order.
    for _ in range(20):
        if orders := differing_orders():
            break
        repairs = screen("#findings li", has_text="proven equal")
        count = repairs.count()
        rialto("cluster", "corrupt", node, "--kind", "bitflip-book")
        expect(repairs).to_have_count(count + 1)
    difference = screen("#verdict-facts dl div", has_text="Difference")
    expect(difference).to_be_hidden()
    screen("#verdict summary").click()
    expect(difference).to_be_in_viewport(ratio=1)
    expect(difference).to_contain_text(re.compile(rf"{node}: order {orders[-1]}\b.*\d\.\d"))
    expect(screen("#verdict")).not_to_contain_text(ENGINE_WORDS)
    screen("#verdict summary").click()
