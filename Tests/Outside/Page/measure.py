"""Prints the page's size, its speed and its use of the processor. It asserts nothing."""

import statistics
import time

from playwright.sync_api import expect
from support import Screen, chromium, flow, get

LOADS = 7
LOAD_SECONDS = 20
FIRST_PAINT = "performance.getEntriesByName('first-contentful-paint')[0]?.startTime"
# Runs in the page, so that the time excludes the way to the browser and back.
TIME_TO_EFFECT = """(button, [selector, pattern]) => new Promise((resolve, reject) => {
    const began = performance.now();
    new MutationObserver((_, observer) => {
        if (!new RegExp(pattern).test(document.querySelector(selector)?.textContent ?? "")) return;
        observer.disconnect();
        requestAnimationFrame(() => resolve(performance.now() - began));
    }).observe(document.body, { subtree: true, childList: true, characterData: true });
    setTimeout(reject, 90_000, new Error("no effect"));
    button.click();
})"""
# Each button, the element that shows its effect, and the text that this element then has.
EFFECTS = [
    ("Kill n2", "[data-node=n2] .badge", "down"),
    ("Heal all", "[data-node=n2] .badge", "^(?!down)"),
    ("Pause n3", "[data-node=n3] .badge", "paused"),
    ("Heal all", "[data-node=n3] .badge", "^(?!paused)"),
    ("Isolate n3", "[data-node=n3] .badge", "cut off"),
    ("Heal all", "[data-node=n3] .badge", "^(?!cut off)"),
    ("Corrupt n2", "#findings", "n2"),
    ("Add a node", "[data-node=n4]", "n4"),
]


def report(what, figure):
    print(f"{what:<52}{figure}", flush=True)


def first_paint(browser):
    # A new tab also starts a renderer and loads its fonts.
    loads = {"new tabs": [], "reloads": []}
    for _ in range(LOADS):
        screen = Screen(browser)
        for times in loads.values():
            times.append(screen.until("the first paint", lambda: screen.page.evaluate(FIRST_PAINT)))
            screen.load()
        screen.page.close()
    for kind, times in loads.items():
        spread = f"{min(times):.0f} to {max(times):.0f}"
        report(f"first contentful paint, median of {LOADS} {kind}", f"{statistics.median(times):.0f} ms ({spread})")


def processor_share(browser, url):
    # A plain tab: a Screen's listeners would add to the work.
    page = browser.new_page(viewport={"width": 1600, "height": 1000})
    page.goto(url)
    session = browser.new_browser_cdp_session()

    def seconds_used(kind):
        processes = session.send("SystemInfo.getProcessInfo")["processInfo"]
        return sum(process["cpuTime"] for process in processes if kind in (None, process["type"]))

    with flow(rate=1000):
        expect(page.locator("#trades .row").nth(20)).to_be_attached()
        page.wait_for_timeout(5000)
        began, before = time.monotonic(), {kind: seconds_used(kind) for kind in ["renderer", None]}
        page.wait_for_timeout(LOAD_SECONDS * 1000)
        for kind, used in before.items():
            share = (seconds_used(kind) - used) / (time.monotonic() - began)
            report(f"{kind or 'whole browser'} at 1,000 operations a second", f"{share * 100:.1f} % of a core")
    page.close()


def effects(screen):
    with flow(rate=50):
        for name, selector, pattern in EFFECTS:
            if name == "Heal all":
                screen.page.wait_for_timeout(3000)
            else:
                screen.expect_healthy()
            milliseconds = screen.button(name).evaluate(TIME_TO_EFFECT, [selector, pattern])
            report(f"from '{name}' to its effect", f"{milliseconds:.0f} ms")
            expect(screen("#demo-note")).not_to_contain_text("working…")


def main():
    with chromium() as browser:
        screen = Screen(browser)
        report("page", f"{len(get(screen.url)):,} bytes")
        screen.page.close()
        first_paint(browser)
        processor_share(browser, screen.url)
        effects(Screen(browser))


if __name__ == "__main__":
    main()
