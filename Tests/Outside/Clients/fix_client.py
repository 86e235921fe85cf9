"""What the QuickFIX client and the socket client share: messages, requests and expectations.

Tests write a message as its type and its fields, such as "8 11=first 150=0". A value may be percent-encoded.
"""

import sys
import urllib.parse
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import quickfix

DICTIONARY = quickfix.DataDictionary(f"{sys.prefix}/share/quickfix/FIX44.xml")
DECIMAL_TAGS = {6, 12, 14, 31, 32, 38, 44, 99, 111, 137, 151, 152, 270, 271}
REPORT_TAGS = {37, 11, 17, 150, 39, 1, 55, 54, 38, 40, 59, 151, 14, 6, 60}
OPEN = ("0", "1")


def timestamp(seconds_ahead=0):
    return (datetime.now(UTC) + timedelta(seconds=seconds_ahead)).strftime("%Y%m%d-%H:%M:%S.%f")[:-3]


def fields_of(text):
    pairs = (word.split("=", 1) for word in f"35={text}".split())
    return [(int(tag), urllib.parse.unquote(value)) for tag, value in pairs]


def encode(text):
    body = "".join(f"{tag}={value}\x01" for tag, value in fields_of(text)).encode()
    start = b"8=FIX.4.4\x019=%d\x01" % len(body) + body
    return start + b"10=%03d\x01" % (sum(start) % 256)


def typed(tag, value):
    return Decimal(value) if tag in DECIMAL_TAGS else value


class Message(dict):
    """The values of a received message, by tag."""

    def __init__(self, text):
        self.text = text
        pairs = (field.split("=", 1) for field in text.split("\x01")[:-1])
        self.fields = [(int(tag), typed(int(tag), value)) for tag, value in pairs]
        super().__init__(self.fields)

    def __repr__(self):
        return repr(self.text.replace("\x01", "|"))

    def matches(self, pattern):
        """In a pattern, "58=" means that the tag is absent, and "58=~word" that its value contains the word."""

        def has(tag, value):
            if value.startswith("~"):
                return tag in self and value[1:] in self[tag]
            return self.get(tag) == (typed(tag, value) if value else None)

        return all(has(tag, value) for tag, value in fields_of(pattern))

    def entries(self, first_tag):
        """The entries of the group whose entries begin with this tag."""
        entries = []
        for tag, value in self.fields:
            if tag == first_tag:
                entries.append({})
            if entries:
                entries[-1][tag] = value
        return entries


def check_report(report):
    """Checks what holds for every report of an order that the book has accepted."""
    assert REPORT_TAGS <= report.keys(), (REPORT_TAGS - report.keys(), report)
    assert report[151] == (report[38] - report[14] if report[39] in OPEN else 0), report
    assert (report[17] == "0") == (report[150] == "I"), report
    assert (report[6] > 0) == (report[14] > 0), report


class Client:
    """A session that trades one symbol. A subclass has `symbol`, `send(text)` and `receive()`."""

    def expect(self, *patterns):
        """Expects exactly these messages next, and returns the last one."""
        for pattern in patterns:
            message = self.receive()
            assert message and message.matches(pattern), f"expected {pattern!r}, got {message}"
            if message[35] == "8" and message[39] != "8":
                check_report(message)
        return message

    def expect_in_any_order(self, *patterns):
        messages = [self.expect(patterns[0].split()[0]) for _ in patterns]
        for pattern in patterns:
            assert any(message.matches(pattern) for message in messages), f"expected {pattern!r}, got {messages}"
        return messages

    def until(self, pattern):
        """All messages up to the first one that matches, including it."""
        messages = []
        while not messages or not messages[-1].matches(pattern):
            messages.append(self.receive())
            assert messages[-1], f"the session ended before {pattern!r}: {messages[-3:]}"
        return messages

    def request(self, text):
        """Sends a request about an order. Unless it says otherwise, it is for a buy of the session's symbol."""
        kind, given = text.split()[0], dict(fields_of(text))
        defaults = {55: self.symbol, 54: 1}
        if kind != "H":
            defaults[60] = timestamp()
        if kind in ("D", "G"):
            defaults[40] = 2
        self.send(text + "".join(f" {tag}={value}" for tag, value in defaults.items() if tag not in given))

    def ask(self, text, *patterns):
        (self.request if text.split()[0] in ("D", "F", "G", "H") else self.send)(text)
        return self.expect(*patterns)

    def place(self, terms):
        """Places an order, and expects its acceptance to repeat its terms."""
        return self.ask(f"D {terms}", f"8 150=0 39=0 14=0 {terms}")

    def expect_nothing(self):
        self.ask("H 11=never-placed", "8 11=never-placed 150=I 37=NONE 39=8 103=5")

    def open_orders(self, terms="585=7"):
        self.send(f"AF 584=open {terms}")
        reports = self.until("8 912=Y")
        if reports[0].matches("8 584=open 150=I 37=NONE 39=8 54=7 55=[N/A] 911=0 912=Y"):
            return []
        assert all(report.matches(f"8 584=open 150=I 17=0 911={len(reports)}") for report in reports), reports
        return sorted(report[11] for report in reports)

    def captured_trades(self, terms=""):
        count = int(self.ask(f"AD 568=trades 569=0 {terms}", "AQ 568=trades 749=0")[748])
        return [self.expect("AE 568=trades") for _ in range(count)]
