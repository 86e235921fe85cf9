"""What the programs in this folder share: the cluster in the working directory, a browser, and the page's parts."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import programs
from playwright.sync_api import expect, sync_playwright

# This limit ends what hangs; it judges nothing.
PATIENCE_SECONDS = 90
RIALTO = os.environ.get("RIALTO", "rialto")
expect.set_options(timeout=PATIENCE_SECONDS * 1000)


def rialto(*arguments, check=True):
    """Runs a command and returns what it prints."""
    return subprocess.run([RIALTO, *arguments], check=check, stdout=subprocess.PIPE, text=True).stdout


def node(name):
    """A node of the cluster, with its `address` and `http`."""
    nodes = json.loads(rialto("cluster", "status", "--json", check=False))["nodes"]
    return next(node for node in nodes if node["name"] == name)


def running(*arguments):
    """Runs a command for as long as the block lasts."""
    return programs.running(RIALTO, *arguments, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


@contextlib.contextmanager
def demo(nodes: int) -> Iterator[dict[str, Any]]:
    """Runs `rialto demo` for as long as the block lasts, and gives what it prints at its start."""
    command = [RIALTO, "demo", "--nodes", str(nodes), "--port", "0", "--json"]
    with programs.running(*command, ends_by=signal.SIGTERM, stdout=subprocess.PIPE) as process:
        yield json.loads(process.stdout.readline())


def flow(rate):
    """Sends a random flow to n1 for as long as the block lasts."""
    to = node("n1")["address"]
    return running("flow", "random", "--to", to, "--rate", str(rate), "--seconds", "900", "--seed", "7")


def get(url):
    """The body of an answer, without any proxy of the environment."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=PATIENCE_SECONDS) as answer:
        return answer.read()


@contextlib.contextmanager
def chromium():
    path = shutil.which("chromium") or sys.exit("chromium is not on the PATH; run .ci/bootstrap browser")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=path)
        try:
            yield browser
        finally:
            browser.close()


class Screen:
    """One node's page in a tab of its own. It records the tab's errors and requests."""

    def __init__(self, browser, name="n1", width=1600, height=1000, http=None, **options):
        self.url = f"http://{http or node(name)['http']}/"
        self.errors = []
        self.requests = []
        self.page = browser.new_page(viewport={"width": width, "height": height}, **options)
        self.page.set_default_timeout(PATIENCE_SECONDS * 1000)
        self.page.on("pageerror", lambda error: self.errors.append(f"uncaught: {error}"))
        self.page.on("console", lambda line: line.type == "error" and self.errors.append(line.text))
        self.page.on("dialog", lambda dialog: (self.errors.append(f"dialog: {dialog.message}"), dialog.dismiss()))
        self.page.on("request", lambda request: self.requests.append(request.url))
        self.page.on("websocket", lambda socket: self.requests.append(socket.url.replace("ws", "http", 1)))
        self.load()

    def load(self):
        self.page.goto(self.url)
        expect(self("#connection")).to_contain_text("live")

    def __call__(self, selector, **filters):
        return self.page.locator(selector, **filters)

    def until(self, what, ask):
        """Asks again and again until the answer is true."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not (answer := ask()):
            if time.monotonic() > deadline:
                raise TimeoutError(f"not within {PATIENCE_SECONDS} s: {what}")
            self.page.wait_for_timeout(50)
        return answer

    def button(self, name):
        return self.page.get_by_role("button", name=name, exact=True)

    def member(self, name):
        return self("#members tr").filter(has=self.page.get_by_text(name, exact=True))

    def state(self, name):
        return self.member(name).locator(".badge")

    def order(self, client_id):
        return self("#orders li", has_text=client_id)

    def fill(self, side, kind, **fields):
        """Fills in the order form. `kind` and the choices of lists are the values of their options."""
        self("#ticket").get_by_role("radio", name=side).check()
        for name, value in {"type": kind, **fields}.items():
            field = self(f"#ticket [name={name}]")
            if value in (True, False):
                field.set_checked(value)
            elif field.evaluate("field => field.tagName") == "SELECT":
                field.select_option(value)
            else:
                field.fill(value)

    def place(self, side, quantity, price, client_id):
        """Fills in the form and sends it. Without a price the order is a market order."""
        prices = {"price": price} if price else {}
        self.fill(side, "LIMIT" if price else "MARKET", **prices, quantity=quantity, client=client_id)
        self("#place").click()
        return self.order(client_id)

    def message(self, field):
        """The text at a field of the order form."""
        return self(f"#{field}-message")

    def demo(self, name):
        """Presses a button of the demo cluster and waits for its answer."""
        self.button(name).click()
        expect(self("#demo-note")).not_to_contain_text("working…")
        assert "bad" not in self("#demo-note").get_attribute("class"), self("#demo-note").text_content()

    def expect_healthy(self, count=3):
        expect(self("#members .badge")).to_have_text(["up"] * count)
        expect(self("#verdict-kind")).to_have_text(re.compile("^(good|repaired)$"))
        expect(self("#nodes .letter")).to_have_text(["A"] * count)

    def expect_books(self, letters: str) -> None:
        """The picture gives its nodes these letters, and each letter a colour of its own."""
        expect(self("#nodes .letter")).to_have_text(list(letters))
        colours = "discs => new Set(discs.map(disc => getComputedStyle(disc).fill)).size"
        self.until(f"the colours are {letters}", lambda: self(".disc").evaluate_all(colours) == len(set(letters)))

    def expect_no_errors(self, allowed=None):
        """Chromium logs every refused or failed request as an error; `allowed` matches those that a test causes."""
        self.page.evaluate("0")  # Delivers the events that are still on their way.
        errors = [error for error in self.errors if not (allowed and re.search(allowed, error))]
        assert not errors, errors
        self.errors.clear()

    def overflow(self):
        """How many pixels the page is wider than its window."""
        return self.page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth")
