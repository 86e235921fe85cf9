"""Sets up libraries by the text of docs/bots.md, so that the tests try what a reader copies."""

import re
from pathlib import Path
from typing import Any

MANUAL = (Path(__file__).parents[3] / "docs/bots.md").read_text()


def recipe(library: str, address: str = "127.0.0.1:8080", key: str = "demo-7") -> str:
    """The first block of code under the library's heading, without the example call that it prints."""
    code = MANUAL.split(f"\n## {library}\n")[1].split("```")[1].split("\n", 1)[1]
    return re.sub(r"(?m)^print\(.*", "", code).replace("127.0.0.1:8080", address).replace("demo-7", key)


def follow(code: str) -> dict[str, Any]:
    """Runs a recipe, and returns its variables."""
    variables: dict[str, Any] = {}
    exec(code, variables)  # noqa: S102
    return variables
