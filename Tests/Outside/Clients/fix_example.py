"""The FIX example of the documentation trades on the demo."""

import os
import subprocess
import sys
from pathlib import Path

from cluster import Cluster
from fix_cluster import run
from waiting import PATIENCE_SECONDS

EXAMPLE = Path(__file__).resolve().parents[3] / "docs/fix/trade.py"


class Demo(Cluster):
    def found(self):
        # The example must find the dictionary even if the demo does not.
        os.environ.pop("VIRTUAL_ENV", None)
        self.settings = self.start("demo", "demo", "--port=0")["fix_settings"]
        self.cleanup.callback(self.stop, "demo")


def the_example_buys(demo):
    output = subprocess.check_output([sys.executable, EXAMPLE, demo.settings], text=True, timeout=PATIENCE_SECONDS)
    assert all(field in output for field in ("|150=0|", "|150=F|", "|39=2|")), output


run(__doc__, [the_example_buys], kind=Demo)
