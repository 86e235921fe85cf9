"""Machines on one switch, as network namespaces. Needs root. Nothing here changes the network of this host."""

import contextlib
import os
import signal
import subprocess
from pathlib import Path

from programs import output, run, running
from waiting import PATIENCE_SECONDS, wait_for

ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("RIALTO_")}


class Terminal:
    """A process in the foreground, and what it has printed."""

    def __init__(self, process: subprocess.Popen, log: Path) -> None:
        self.process, self.log = process, log

    @property
    def text(self) -> str:
        return self.log.read_text()

    def prints(self, text: str, after: int = 0) -> None:
        """Waits for a text behind this many characters."""

        def is_printed() -> bool:
            has_ended = self.process.poll() is not None
            found = text in self.text[after:]
            assert found or not has_ended, f"{self.log.name} has ended without '{text}'"
            return found

        wait_for(f"{self.log.name} has '{text}'", is_printed, pause_seconds=0.02)

    def interrupt(self) -> None:
        self.process.send_signal(signal.SIGINT)

    def exit_code(self) -> int:
        return self.process.wait(PATIENCE_SECONDS)


class Namespace:
    """Lasts as long as a process that waits for the end of this program's pipe."""

    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        command = ("unshare", "--net", "--uts", "sh", "-c", "echo; exec cat")
        holder = cleanup.enter_context(running(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout.readline(), "no network namespace can be created"
        self.pid = holder.pid
        self.inside = ("nsenter", "--target", self.pid, "--net", "--uts")

    def ip(self, words: str) -> None:
        output(*self.inside, "ip", *words.split())


class Switch(Namespace):
    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        super().__init__(cleanup)
        self.ip("link add switch type bridge")
        self.ip("link set switch up")


class Machine(Namespace):
    """Has the address 10.0.0.NUMBER, and a folder of its own."""

    def __init__(self, cleanup: contextlib.ExitStack, switch: Switch, number: int, program: str) -> None:
        super().__init__(cleanup)
        self.cleanup, self.switch, self.program = cleanup, switch, program
        self.host, self.port = f"10.0.0.{number}", f"port{number}"
        self.folder = Path(f"machine{number}").absolute()
        self.folder.mkdir()
        self.terminals: list[Terminal] = []
        switch.ip(f"link add {self.port} type veth peer name eth0 netns {self.pid}")
        switch.ip(f"link set {self.port} master switch up")
        for words in (f"address add {self.host}/24 dev eth0", "link set eth0 up", "link set lo up"):
            self.ip(words)

    def set_name(self, name: str) -> None:
        output(*self.inside, "hostname", name)

    def set_cable(self, is_plugged: bool) -> None:
        self.switch.ip(f"link set {self.port} {'up' if is_plugged else 'down'}")

    def set_address(self, host: str) -> None:
        self.ip(f"address delete {self.host}/24 dev eth0")
        self.ip(f"address add {host}/24 dev eth0")
        self.host = host

    def run(self, *command: object) -> subprocess.CompletedProcess[str]:
        return run(*self.inside, *command, cwd=self.folder, env=ENVIRONMENT)

    def rialto(self, words: str, code: int = 0) -> str:
        """Expects this exit code, and returns all that the command prints."""
        done = self.run(self.program, *words.split())
        assert done.returncode == code, done
        return done.stdout + done.stderr

    def succeeds(self, words: str) -> bool:
        return self.run(self.program, *words.split()).returncode == 0

    def start(self, words: str, typed: str = "") -> Terminal:
        log = Path(f"{self.folder}-{len(self.terminals) + 1}.log")
        # A shell ignores SIGINT in its background jobs, and their children inherit that.
        command = (*self.inside, "env", "--default-signal=INT", self.program, *words.split())
        with log.open("w") as file:
            options = {"stdin": subprocess.PIPE, "stdout": file, "stderr": file, "text": True}
            process = self.cleanup.enter_context(running(*command, cwd=self.folder, env=ENVIRONMENT, **options))
        process.stdin.write(typed)
        process.stdin.close()
        self.terminals.append(Terminal(process, log))
        return self.terminals[-1]
