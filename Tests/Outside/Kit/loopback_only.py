"""Runs a Python program, and fails if it asks for another host: python loopback_only.py PROGRAM [ARGUMENT…]

Libraries default to a real exchange. The look-up or connection is refused before it begins, and the run fails even if
the library swallows that error. PROGRAM is a file or a module. Sockets of native code are not seen.
"""

import os
import runpy
import socket
import sys
from typing import Any

strangers: set[str] = set()


def check(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("socket.getaddrinfo", "socket.gethostbyname"):
        host = arguments[0]
    elif event in ("socket.connect", "socket.sendto") and arguments[0].family in (socket.AF_INET, socket.AF_INET6):
        host = arguments[1][0]
    else:
        return
    if host and (name := os.fsdecode(host)) not in ("localhost", "127.0.0.1", "::1"):
        strangers.add(name)
        print(f"ERROR: {sys.argv[0]} asks for {name}", file=sys.stderr, flush=True)
        raise PermissionError(f"{name} is not this machine")


# These modules look names up in native code, and a proxy would hide them too.
sys.modules.update(aiodns=None, uvloop=None)
os.environ["no_proxy"] = "*"
sys.addaudithook(check)
del sys.argv[0]
try:
    (runpy.run_path if sys.argv[0].endswith(".py") else runpy.run_module)(sys.argv[0], run_name="__main__")
finally:
    if strangers:
        sys.exit(f"other hosts were asked for: {', '.join(sorted(strangers))}")
