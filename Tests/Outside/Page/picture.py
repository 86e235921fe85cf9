"""The picture of the cluster, under the live flow of a demo."""

import json
import re

from playwright.sync_api import expect
from signing import signed_query
from support import Screen, demo, rialto

# Counts the changes of any node's book, and the hashes that the legend shows meanwhile.
WATCH_COLOURS = """() => {
    window.seen = { changes: 0, hashes: new Set() };
    new MutationObserver(() => seen.changes++).observe(nodes, { subtree: true, attributeFilter: ["data-book"] });
    new MutationObserver(() => seen.hashes.add(books.textContent))
        .observe(books, { subtree: true, characterData: true });
}"""


def watch_a_demo(first: Screen) -> None:
    """A demo's nodes keep one colour. A click traces an order. An even cut splits the colours until it is healed."""
    with demo(nodes=4) as start:
        assert "partition n1,n2,n3/n4;" in start["commands"]["faults"][1]
        screen = Screen(first.page.context.browser, http=start["http"])
        screen.expect_healthy(4)
        expect(screen("#links line:not(.one-sided)")).to_have_count(6)
        screen.page.evaluate(WATCH_COLOURS)
        trace_an_order(screen, start["nodes"][0]["address"])
        screen.until("the hash has changed", lambda: screen.page.evaluate("seen.hashes.size > 1"))
        assert screen.page.evaluate("seen.changes") == 0

        screen.demo("Partition")
        screen.expect_books("AABB")
        expect(screen("#links line")).to_have_count(2)
        expect(screen("#books small")).to_contain_text(["tentative book"] * 2)
        screen.button("Heal all").click()
        screen.expect_books("AAAA")
        expect(screen("#links line")).to_have_count(6)
        screen.expect_no_errors(allowed="status of 503|WebSocket connection")
        screen.page.close()


def trace_an_order(screen: Screen, address: str) -> None:
    screen.place("Buy", "0.01", "50000", "traced").click()
    expect(screen("#picture")).to_be_in_viewport()
    expect(screen("#hops line")).to_have_count(3)
    order = re.search(r"\d+-\d+", screen("#trace-title").text_content())[0]
    told = json.loads(rialto("explain", order, "--to", address, "--json"))["nodes"]
    began = min(node["arrived_ms"] for node in told)
    for node in told:
        cells = screen("#arrivals .hop", has=screen("b", has_text=node["name"])).locator("span")
        expect(cells.first).to_have_text(node["from"] or "a client")
        delay = node["arrived_ms"] - began
        expect(cells.nth(1)).to_contain_text(f"+{delay} ms" if delay < 1000 else " s")

    query = signed_query("demo-8", {"trace": "true", "apiKey": "demo-8"})
    stranger = screen.page.request.get(f"{screen.url}rialto/v1/orders/{order}?{query}")
    assert stranger.json()["code"] == -2013, stranger.text()
    screen.button("Clear").click()
    expect(screen("#hops line")).to_have_count(0)
