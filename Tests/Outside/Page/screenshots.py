"""Saves pictures of `rialto demo` and of the page under load into the directory that the command line names."""

import pathlib
import sys

from playwright.sync_api import Browser, expect
from support import Screen, chromium, demo, flow

# Long enough to fill the chart with candles of one second.
FLOW_SECONDS = 66


def save(screen, directory, name):
    for width in [380, 1600]:
        for theme in ["dark", "light"]:
            screen.page.set_viewport_size({"width": width, "height": 1000})
            # A chart is drawn only while it is in sight.
            screen.page.set_viewport_size({"width": width, "height": screen("body").evaluate("b => b.scrollHeight")})
            screen.page.emulate_media(color_scheme=theme)
            screen.page.wait_for_timeout(400)
            screen.page.screenshot(path=directory / f"{name}-{width}-{theme}.png", full_page=True)


def exchange(browser: Browser, directory: pathlib.Path) -> None:
    """page.png is the picture in docs/monitoring.md."""
    with demo(nodes=3) as start:
        screen = Screen(browser, height=1000, http=start["http"])
        screen.page.wait_for_timeout(FLOW_SECONDS * 1000)
        price = float(screen("#bids button span").first.text_content())
        for order in [("Buy", "0.02", None, "take-1"), ("Sell", "0.01", None, "take-2"),
                      ("Sell", "0.05", f"{price + 400:.0f}", "ask-1")]:
            expect(screen.place(*order).locator(".badge")).to_contain_text("final")
        expect(screen.place("Buy", "0.1", f"{price - 400:.0f}", "bid-1")).to_be_visible()
        screen.page.screenshot(path=directory / "page.png")
        screen.button("Audit the ledger").click()
        expect(screen("#audit-verdict")).to_have_text("all money is accounted for")
        save(screen, directory, "demo")
        screen.page.set_viewport_size({"width": 390, "height": 664})
        screen.page.wait_for_timeout(400)
        screen.page.screenshot(path=directory / "phone.png")
        screen("nav a", has_text="Operator").click()
        expect(screen("#subject")).to_be_visible()
        save(screen, directory, "operator")
        screen.page.close()


def gossip(browser: Browser, directory: pathlib.Path) -> None:
    """gossip.png is the picture in the README."""
    with demo(nodes=8) as start:
        screen = Screen(browser, width=1200, http=start["http"], device_scale_factor=1.5)
        screen.demo("Add a node")
        screen.expect_healthy(9)
        # A maker may move the damaged order before a check finds it.
        while not screen("#damage").text_content():
            screen.demo("Corrupt n2")
            screen.page.wait_for_timeout(3000)
        expect(screen("#damage")).to_contain_text("repaired")
        screen.expect_healthy(9)
        screen.demo("Partition")
        expect(screen("#members .hash", has_text="behind")).to_have_count(4)
        screen.place("Buy", "0.01", "50000", "traced").click()
        expect(screen("#hops line")).to_have_count(4)
        expect(screen("#arrivals")).not_to_contain_text("tentative")
        panel, table = screen("#cluster").bounding_box(), screen("#cluster table").bounding_box()
        screen.page.screenshot(path=directory / "gossip.png", clip={**panel, "height": table["y"] - panel["y"]})
        screen.page.close()


def main(directory):
    directory.mkdir(parents=True, exist_ok=True)
    with chromium() as browser:
        gossip(browser, directory)
        exchange(browser, directory)
        screen = Screen(browser)
        expect(screen("#no-market")).to_be_visible()
        save(screen, directory, "empty")
        with flow(rate=500):
            screen.page.wait_for_timeout(FLOW_SECONDS * 1000 / 3)
            screen.demo("Kill n3")
            expect(screen("#events")).to_contain_text("n3 stopped being a writer")
            save(screen, directory, "killed")
            screen.demo("Heal all")
            screen.expect_healthy()
            screen.page.wait_for_timeout(FLOW_SECONDS * 1000 / 3)
            screen.demo("Corrupt n2")
            expect(screen("#findings")).to_contain_text("repaired")
            screen.page.wait_for_timeout(FLOW_SECONDS * 1000 / 3)

            price = float(screen("#bids button span").first.text_content())
            for order in [("Buy", "0.25", None, "take-1"), ("Sell", "0.5", f"{price + 40:.2f}", "ask-1"),
                          ("Buy", "0.5", f"{price - 40:.2f}", "bid-1")]:
                expect(screen.place(*order).locator(".badge")).to_contain_text("final")
            screen.expect_healthy()
            screen.page.set_viewport_size({"width": 1600, "height": 1050})
            expect(screen.place("Buy", "0.1", f"{price - 5:.2f}", "bid-2")).to_be_visible()
            screen.page.screenshot(path=directory / "tentative.png")
            save(screen, directory, "trading")

            screen.button("Pause n1").click()
            expect(screen("#banner")).to_contain_text("n1 is unreachable")
            screen.page.evaluate("scrollTo(0, 0)")
            save(screen, directory, "gone")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
