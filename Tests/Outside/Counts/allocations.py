"""Counts the allocations of processes, with the library in allocations.c."""

import bisect
import collections
import functools
import re
import struct
import time
from pathlib import Path

from preload import library
from programs import output

STACK = struct.Struct("=24Q")
# These allocate for their callers.
HELPERS = re.compile(r"swift_|_swift|operator new|CRYPTO_|sqlite3|\$[sS]s|\$[sS]S|\$s11DequeModule|\?")


class Allocations:
    unit = "allocations"
    has_budgets = True
    shortening = 1
    # The clock paces a node's check of its own log, so its share of an order would grow with the machine's slowness.
    # The idle count includes that check.
    node_options = ("--scrub-interval=1h",)

    def __init__(self):
        self.folder = Path("allocations").absolute()
        self.folder.mkdir()
        self.before = {}
        self.launcher = ("env", f"LD_PRELOAD={library('allocations')}", f"ALLOCATIONS_FOLDER={self.folder}")

    def now(self):
        return time.time()

    def begin(self, pids):
        self.before = self._read(pids)

    def end(self, pids):
        """The counts since `begin`, by process and stack of addresses."""
        counts = collections.Counter()
        for pid, after in self._read(pids).items():
            for old, new in zip(STACK.iter_unpack(self.before[pid]), STACK.iter_unpack(after), strict=True):
                if new[1] > old[1]:
                    counts[pid, new[2:]] += new[1] - old[1]
        return counts

    def site(self, pid, stack):
        """The names of a stack's functions, from the innermost that allocates for itself."""
        names = [function_at(pid, address - 1) for address in stack if address]
        first = next((place for place, name in enumerate(names) if not HELPERS.match(name)), 0)
        return names[first:]

    def _read(self, pids):
        return {pid: (self.folder / str(pid)).read_bytes() for pid in pids}


def function_at(pid, address):
    for start, end, base, path in mappings(pid):
        if start <= address < end:
            offsets, names = functions(path)
            return names[bisect.bisect(offsets, address - base) - 1]
    return "?"


@functools.cache
def mappings(pid):
    """The ranges of a process's code: start, end, where its file is loaded, and that file."""
    bases, ranges = {}, []
    for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
        span, rights, *_, path = line.split(maxsplit=5)
        start, end = (int(text, 16) for text in span.split("-"))
        base = bases.setdefault(path, start)
        if "x" in rights and path.startswith("/"):
            ranges.append((start, end, base, path))
    return ranges


@functools.cache
def functions(path):
    """The offsets of a file's functions, ascending, and their names."""
    lines = (output("nm", "--defined-only", path) or output("nm", "--defined-only", "--dynamic", path)).splitlines()
    symbols = (line.split(maxsplit=2) for line in lines)
    rows = sorted((int(offset, 16), name) for offset, kind, name in symbols if kind in "tTwW")
    return [0] + [offset for offset, _ in rows], ["?"] + [name for _, name in rows]
