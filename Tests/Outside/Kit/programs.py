"""Runs other programs."""

import contextlib
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

from waiting import PATIENCE_SECONDS


def run(*command: object, **options: Any) -> subprocess.CompletedProcess[str]:
    """Runs a command that may fail. The options are those of `subprocess.run`."""
    defaults = {"stdin": subprocess.DEVNULL, "capture_output": True, "text": True, "timeout": PATIENCE_SECONDS}
    return subprocess.run([str(word) for word in command], check=False, **defaults | options)


def output(*command: object, **options: Any) -> str:
    """Runs a command that must succeed, and returns what it prints."""
    done = run(*command, **options)
    assert done.returncode == 0, done
    return done.stdout


@contextlib.contextmanager
def running(*command: object, ends_by: int = signal.SIGKILL, **options: Any) -> Iterator[subprocess.Popen]:
    """Runs a command for as long as the block lasts. The options are those of `subprocess.Popen`."""
    with subprocess.Popen([str(word) for word in command], **options) as process:
        try:
            yield process
        finally:
            process.send_signal(ends_by)


def make_certificate(name: str) -> None:
    """Writes a self-signed certificate for 127.0.0.1 to cert.pem, and its key to cert.key."""
    output(
        *("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 1),
        *("-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "cert.key", "-out", "cert.pem"),
    )
