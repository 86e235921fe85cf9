"""Buys 0.001 BTC-USD over FIX, and prints the reports. Usage: python trade.py SETTINGS"""

import re
import sys
import threading
import uuid
from pathlib import Path

import quickfix as fix  # type: ignore  # pip install quickfix-py

text = Path(sys.argv[1] if len(sys.argv) == 2 else sys.exit(__doc__)).read_text()
if (line := re.search(r"(?m)^DataDictionary=(.*)", text)) and not Path(line[1]).is_file():
    text = text.replace(line[0], f"DataDictionary={sys.prefix}/share/quickfix/FIX44.xml")
settings = fix.SessionSettings()
settings.setFromString(text)
order_id, ended = str(uuid.uuid4()), threading.Event()


class Trader(fix.Application):  # type: ignore[misc]
    def toAdmin(self, message: fix.Message, session: fix.SessionID) -> None:
        if message.getHeader().getField(35) == fix.MsgType_Logon:
            message.setField(fix.Username(settings.get(session).getString("Username")))
            message.setField(fix.Password(settings.get(session).getString("Password")))

    def onLogon(self, session: fix.SessionID) -> None:
        # A reconnect sends the order again. It has the same ClOrdID, so it takes effect once.
        order = fix.Message()
        order.getHeader().setField(fix.MsgType(fix.MsgType_NewOrderSingle))
        terms = fix.Symbol("BTC-USD"), fix.Side(fix.Side_BUY), fix.OrdType(fix.OrdType_MARKET), fix.OrderQty(0.001)
        for field in (fix.ClOrdID(order_id), fix.TransactTime(), *terms):
            order.setField(field)
        fix.Session.sendToTarget(order, session)

    def fromApp(self, message: fix.Message, session: fix.SessionID) -> None:
        print(message.toString().replace("\x01", "|"))
        if message.isSetField(151) and message.getField(11) == order_id and float(message.getField(151)) == 0:
            ended.set()  # LeavesQty (151) is 0.

    fromAdmin = fromApp
    onCreate = onLogout = toApp = lambda *_: None


initiator = fix.SocketInitiator(Trader(), fix.MemoryStoreFactory(), settings)
initiator.start()
ended.wait(timeout=30)
initiator.stop()
sys.exit(0 if ended.is_set() else "no final report within 30 seconds; is Rialto running?")
