"""Counts the instructions of processes, with callgrind."""

import collections
import re
import time
from pathlib import Path

from preload import library
from programs import output

LEFT_OUT = re.compile("libcrypto|libsodium|libsqlite3")
# About what callgrind costs.
SLOW_FACTOR = 20


class Instructions:
    unit = "instructions"
    has_budgets = False
    # It counts only one in so many of the orders.
    shortening = 5
    node_options = ()

    def __init__(self):
        self.folder = Path("instructions").absolute()
        self.folder.mkdir()
        self.since = int(time.time())
        self.launcher = (
            *("env", f"LD_PRELOAD={library('slow_clock')}", f"SLOW_FACTOR={SLOW_FACTOR}", f"SLOW_SINCE={self.since}"),
            *("valgrind", "--quiet", "--tool=callgrind", "--trace-children=yes", "--fair-sched=yes", "--demangle=no"),
            *("--compress-strings=no", f"--callgrind-out-file={self.folder}/%p"),
        )

    def now(self):
        """The nodes' time, in seconds since 1970."""
        return self.since + (time.time() - self.since) / SLOW_FACTOR

    def begin(self, pids):
        for pid in pids:
            output("vgdb", f"--pid={pid}", "zero")

    def end(self, pids):
        """The counts since `begin`, by process and function, without cryptography and SQLite."""
        for pid in pids:
            output("vgdb", f"--pid={pid}", "dump")
        counts = collections.Counter()
        for pid in pids:
            newest = max(self.folder.glob(f"{pid}.*"), key=lambda path: int(path.suffix[1:]))
            for file, function, cost in costs(newest):
                if not LEFT_OUT.search(file):
                    counts[pid, function] += cost
        return counts

    def site(self, _pid, function):
        return [function]


def costs(path):
    """Each function's own instructions, by the "Callgrind Format Specification" in Valgrind's manual."""
    file = function = previous = ""
    for line in path.read_text().splitlines():
        if line.startswith("ob="):
            file = line[3:]
        elif line.startswith("fn="):
            function = line[3:]
        # The line after a call has the cost of the function that was called.
        elif (found := re.fullmatch(r"(?:[-+*\d]\S* )?(\d+)", line)) and not previous.startswith("calls="):
            yield file, function, int(found[1])
        previous = line
