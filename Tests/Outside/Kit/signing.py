"""Signs requests. A request stays valid for a minute, unless its parameters say otherwise."""

import hmac
import time
from typing import Any, NamedTuple
from urllib.parse import urlencode


class Key(NamedTuple):
    account: int
    name: str
    secret: str


def demo_key(account: int) -> Key:
    return Key(account, f"demo-{account}", f"demo-{account}")


def now() -> int:
    """Milliseconds since 1970."""
    return time.time_ns() // 1_000_000


def signed_query(secret: str, parameters: dict[str, Any]) -> str:
    """The query of an HTTP request."""
    query = urlencode(_dated(parameters))
    return f"{query}&signature={_signature(secret, query)}"


def signed_parameters(secret: str, parameters: dict[str, Any]) -> dict[str, Any]:
    """The `params` of a request to the WebSocket API, which signs them in the order of their names."""
    ordered = dict(sorted(_dated(parameters).items()))
    return {**ordered, "signature": _signature(secret, urlencode(ordered))}


def _dated(parameters: dict[str, Any]) -> dict[str, Any]:
    return {"timestamp": now(), "recvWindow": 60_000, **parameters}


def _signature(secret: str, text: str) -> str:
    return hmac.digest(secret.encode(), text.encode(), "sha256").hex()
