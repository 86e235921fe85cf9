"""Waits for a condition, never for a time."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

# Ends a test that hangs; it judges nothing.
PATIENCE_SECONDS = 120

Value = TypeVar("Value")


def wait_for(what: str, is_so: Callable[[], Value], pause_seconds: float = 0.05) -> Value:
    """Asks until the answer is true, and returns that answer."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (answer := is_so()):
        assert time.monotonic() < deadline, f"not within {PATIENCE_SECONDS} s: {what}"
        time.sleep(pause_seconds)
    return answer


async def eventually(what: str, ask: Callable[[], Awaitable[Value]], seconds: float = 60) -> Value:
    """`wait_for` on an event loop."""
    deadline = time.monotonic() + seconds
    while not (answer := await ask()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"not within {seconds} s: {what}")
        await asyncio.sleep(0.05)
    return answer
