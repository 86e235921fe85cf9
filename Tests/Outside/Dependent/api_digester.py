#!/usr/bin/env python3
"""Stands in for swift-api-digester in .ci/api, and compares only public declarations.

The digester counts `package` declarations as API. It reports their removal, and misses a change from `public` to them.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

LINES = Path(__file__).with_name("withdrawn.txt").read_text().splitlines()
WITHDRAWN = {name for line in LINES if not line.startswith("#") for name in line.split()}


def digest(*arguments: str) -> None:
    subprocess.run([os.environ["RIALTO_DIGESTER"], *arguments], check=True)


def take(option: str, arguments: list[str]) -> str:
    """Removes an option, and returns its value."""
    place = arguments.index(option)
    del arguments[place]
    return arguments.pop(place)


def keep_public(node: dict[str, Any]) -> dict[str, Any]:
    for key in node.keys() & {"children", "accessors"}:
        node[key] = [child for child in node[key] if not child.get("isInternal") and not is_empty_extension(child)]
    if node.get("kind") in ("Root", "TypeDecl"):
        for key in node.keys() & {"children", "conformances"}:
            node[key] = [child for child in node[key] if not is_withdrawn(child, node["name"])]
    return node


def is_withdrawn(node: dict[str, Any], parent: str) -> bool:
    if node["name"] in WITHDRAWN or f"{parent}.{node['name']}" in WITHDRAWN:
        return True
    signature = [] if node["kind"] == "TypeDecl" else node.get("children", [])
    return any(names_withdrawn_type(child) for child in signature)


def names_withdrawn_type(node: dict[str, Any]) -> bool:
    # A nested type has the names of its parents only in its printed name.
    names = set(re.findall(r"\w+", node.get("printedName", "")))
    return bool(names & WITHDRAWN) or any(names_withdrawn_type(child) for child in node.get("children", []))


def is_empty_extension(node: dict[str, Any]) -> bool:
    return bool(node.get("isExternal")) and not node.get("children")


def main(arguments: list[str]) -> None:
    if "-diagnose-sdk" not in arguments:
        digest(*arguments)
        return
    arguments.remove("-diagnose-sdk")
    old = take("-baseline-path", arguments)
    new = old + ".new.json"
    report = take("-serialize-diagnostics-path", arguments)
    digest("-dump-sdk", *arguments, "-o", new)
    for dump in Path(old), Path(new):
        dump.write_text(json.dumps(json.loads(dump.read_text(), object_hook=keep_public)))
    digest("-diagnose-sdk", "-input-paths", old, "-input-paths", new, "-serialize-diagnostics-path", report)


if __name__ == "__main__":
    main(sys.argv[1:])
