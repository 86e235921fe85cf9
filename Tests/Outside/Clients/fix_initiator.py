"""A stock QuickFIX initiator, with the settings that `rialto cluster up --fix` writes."""

import itertools
import queue
import re
from pathlib import Path

import quickfix
from fix_client import DICTIONARY, Client, Message, encode
from waiting import PATIENCE_SECONDS

numbers = itertools.count(1)


class Callbacks(quickfix.Application):
    """QuickFIX passes on a message only after it has validated it."""

    def __init__(self, settings):
        super().__init__()
        self.settings, self.inbox, self.logon = settings, queue.Queue(), None
        self.rejects, self.sent_types = [], set()

    def onCreate(self, session):
        self.session_id = quickfix.SessionID()
        self.session_id.fromString(session.toString())

    def onLogon(self, _):
        # QuickFIX sends no request before this call, so tests must not see the Logon earlier.
        self.inbox.put(self.logon)

    def onLogout(self, _):
        if self.logon:
            self.logon = None
            self.inbox.put(None)

    def toAdmin(self, message, session):
        sent = Message(message.toString())
        self.sent_types.add(sent[35])
        if sent[35] == "A":
            message.setField(553, self.settings.get(session).getString("Username"))
            message.setField(554, self.settings.get(session).getString("Password"))
        elif sent[35] == "3":
            self.rejects.append(sent)
            self.inbox.put(sent)

    def toApp(self, *_):
        pass

    def fromAdmin(self, message, _):
        received = Message(message.toString())
        if received[35] == "3":
            self.rejects.append(received)
        if received[35] == "A":
            self.logon = received
        elif self.logon and not any(map(received.matches, ("0 112=", "0 112=TEST", "1"))):
            self.inbox.put(received)

    def fromApp(self, message, _):
        self.inbox.put(Message(message.toString()))


def settings_for(path, key, node):
    """A copy of the settings for another session: with its own name and key, at one node."""
    name = f"CLIENT{next(numbers)}"
    text = re.sub(r"(?m)^SocketConnect(Host|Port)\d+=.*\n", "", Path(path).read_text())
    changes = {"SenderCompID": name, "Username": key.name, "Password": key.secret}
    for setting, value in (changes | {"SocketConnectPort": node.fix.split(":")[1]}).items():
        text, count = re.subn(rf"(?m)^{setting}=.*$", f"{setting}={value}", text)
        assert count == 1, (setting, text)
    Path(f"{name}.cfg").write_text(text)
    return f"{name}.cfg"


class Initiator(Client):
    """Logged on within `with`. Without a key, it uses the cluster's settings file as it is."""

    def __init__(self, market, key=None, at=0):
        cluster, self.symbol = market.cluster, market.symbol
        path = settings_for(cluster.settings, key, cluster.nodes[at]) if key else cluster.settings
        settings = quickfix.SessionSettings(path)
        self.callbacks = Callbacks(settings)
        self.initiator = quickfix.SocketInitiator(self.callbacks, quickfix.MemoryStoreFactory(), settings)
        self.session = quickfix.Session.lookupSession(self.callbacks.session_id)

    def __enter__(self):
        self.initiator.start()
        try:
            self.expect("A 34=1 98=0 141=Y 554=")
        except Exception:
            self.initiator.stop()
            raise
        return self

    def __exit__(self, failure, *_):
        self.initiator.stop()
        # QuickFIX keeps a session's name taken until its initiator is destroyed.
        del self.session, self.initiator
        assert not self.callbacks.rejects, self.callbacks.rejects
        if not failure:
            self.expect("5")

    def send(self, text):
        message = quickfix.Message(encode(text).decode(), DICTIONARY, False)
        quickfix.Session.sendToTarget(message, self.callbacks.session_id)

    def receive(self):
        """The next message, or None if the connection has closed. QuickFIX then reconnects."""
        return self.callbacks.inbox.get(timeout=PATIENCE_SECONDS)
