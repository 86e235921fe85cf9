"""QuickFIX gets the reports of other sessions and of HTTP, and HTTP gets those of FIX."""

from pathlib import Path
from urllib.parse import quote

from fix_cluster import Market, run
from fix_initiator import Initiator
from raw import Connection


def equal_reports_at_another_node(cluster):
    def body(report):
        return {tag: value for tag, value in report.items() if tag not in (9, 10, 34, 52, 56)}

    market = Market(cluster)
    key = market.customer()
    with Initiator(market, key) as client, Initiator(market, key, at=1) as copy:
        client.ask("D 11=private 38=1 44=1 55=NO-SUCH", "8 150=8 37=NONE")
        market.order("SELL", 3, 100, icebergQty=1)
        client.request("D 11=stop 40=3 38=1 99=100")
        client.request("D 11=ioc 38=4 44=100 59=3")
        client.request("D 11=poor 38=99999 44=100")
        client.request("D 11=last 38=1 44=1")
        own, copied = (each.until("8 11=last") for each in (client, copy))
        assert sorted(report[150] for report in own) == sorted("00FFF4D480"), own
        assert list(map(body, own)) == list(map(body, copied)), (own, copied)
        own.append(client.ask("F 11=cancel 41=last", "8 11=cancel 41=last 150=4"))
        copy.expect(f"8 11=last 150=4 17={own[-1][17]} 58=~requested")
        assert len({report[17] for report in own}) == len(own), own


def from_http_to_fix(cluster):
    market = Market(cluster)
    key = market.customer()
    with Initiator(market, key) as client:
        order = market.order("BUY", 5, 100, key, newClientOrderId="web")["orderId"]
        client.expect(f"8 11=web 37={order} 150=0 54=1 38=5 44=100 55={market.symbol}")
        market.call("PUT", "order/amend/keepPriority", key, orderId=order, newQty=4)
        client.expect("8 11=web 150=5 38=4")
        market.order("SELL", 1, 100, key, newClientOrderId="self", selfTradePreventionMode="DECREMENT")
        client.expect_in_any_order("8 11=self 150=0", "8 11=web 150=D 378=5 38=3", "8 11=self 150=4")
        client.ask("F 11=cancel 41=web", "8 150=4 41=web")

        market.order("SELL", 2, 100)
        placed = market.call("POST", "order", key, side="BUY", type="MARKET", quoteOrderQty=50)
        report = f"8 11={placed['clientOrderId']} 40=1 152=50"
        client.expect(f"{report} 150=0", f"{report} 150=F 39=2 32=0.5")
        assert market.status(key, "web") == "CANCELED"


def from_fix_to_http(cluster):
    market = Market(cluster)
    key, node = market.customer(), cluster.nodes[2]
    with Initiator(market, key) as client, Connection(node.http) as stream:

        def event():
            while (message := stream.message())["e"] != "executionReport":
                pass
            return message["x"], str(message["i"]), message["c"]

        stream.upgrade(f"/ws/{node.call('POST', 'userDataStream', key)['listenKey']}")
        assert market.call("GET", "openOrders", key) == []
        order = client.place("11=wire 38=2 44=100")[37]
        assert event() == ("NEW", order, "wire")
        assert str(market.order("BUY", 2, 100, key, newClientOrderId="wire")["orderId"]) == order
        market.order("SELL", 1, 100)
        assert event() == ("TRADE", order, "wire")
        market.call("DELETE", "order", key, origClientOrderId="wire")
        client.expect("8 11=wire 150=F", "8 11=wire 150=4 14=1 58=~requested")


def order_lists(cluster):
    market = Market(cluster)
    key = market.customer()
    market.trade(100)
    oco = {"side": "SELL", "quantity": 1, "aboveType": "LIMIT_MAKER", "belowType": "STOP_LOSS", "belowStopPrice": 90}
    with Initiator(market, key, at=1) as client:

        def place_oco(price):
            names = {"aboveClientOrderId": f"up{price}", "belowClientOrderId": f"down{price}"}
            number = market.call("POST", "orderList/oco", key, abovePrice=price, **oco, **names)["orderListId"]
            leg = f"8 150=0 66={number}"
            client.expect_in_any_order(f"{leg} 11=up{price} 40=2 18=6", f"{leg} 11=down{price} 40=3 99=90 636=N")

        place_oco(110)
        market.order("BUY", 1, 110)
        client.expect_in_any_order("8 11=up110 150=F 39=2", "8 11=down110 150=4 58=~otherLeg")
        place_oco(120)
        client.request("F 11=cancel 41=up120 54=2")
        client.expect_in_any_order("8 11=cancel 41=up120 150=4", "8 11=down120 150=4")

        oto = {}
        for role, side, price in (("working", "BUY", 100), ("pending", "SELL", 130)):
            terms = {"Type": "LIMIT_MAKER", "Side": side, "Price": price, "Quantity": 1, "ClientOrderId": role}
            oto |= {role + name: value for name, value in terms.items()}
        market.call("POST", "orderList/oto", key, **oto)
        client.expect_in_any_order("8 11=working 150=0", "8 11=pending 150=0 636=N")
        market.order("SELL", 1, 100)
        client.expect("8 11=working 150=F 39=2", "8 11=pending 150=D 39=0 378=99 58=~")


def trailing_stops_and_take_profits(cluster):
    market = Market(cluster)
    key = market.customer()
    market.trade(100)
    with Initiator(market, key) as client:

        def sell(name, **terms):
            market.call("POST", "order", key, side="SELL", quantity=1, newClientOrderId=name, **terms)

        sell("profit", type="TAKE_PROFIT_LIMIT", stopPrice=200, price=199, timeInForce="GTC")
        client.expect("8 11=profit 150=0 40=4 99=200 44=199 636=N 58=~profit")
        sell("trails", type="STOP_LOSS", trailingDelta=100)
        client.expect("8 11=trails 150=0 40=3 99= 636=N 58=~trail", "8 11=trails 150=D 378=99 636=N")
        client.ask("H 11=trails 54=2", "8 150=I 40=3 636=N 58=~trail")
        client.ask("F 11=cancel 41=trails 54=2", "8 41=trails 150=4")
        sell("later", type="TAKE_PROFIT", stopPrice=110, trailingDelta=100)
        market.trade(110)
        client.expect("8 11=later 150=0", "8 11=later 150=D 378=99 636=N 58=~")
        market.order("BUY", 1, 104)
        market.trade(105)
        client.expect("8 11=later 150=D 378=99", "8 11=later 150=F 39=2 31=104")


def text_stays_text(cluster):
    market = Market(cluster)
    key = market.customer()
    with Initiator(market, key) as client:
        for name in ('a","b":"\\', "line\r\nFORGED", "\x1b[2J<b>'", "10=000|8=FIX.4.4", "ü" * 18, "007"):
            order = client.place(f"11={quote(name)} 38=1 44=1")[37]
            assert market.call("GET", "order", key, origClientOrderId=name)["clientOrderId"] == name
            market.call("DELETE", "order", key, orderId=order)
            client.expect(f"8 11={quote(name)} 150=4")
        market.exported_order("line\r\nFORGED")
        for name in ("a\x0139=2\x01", "\x01" * 36, 'web"\nFORGED'):
            order = market.order("BUY", 1, 1, key, newClientOrderId=name)["orderId"]
            written = quote(name.replace("\x01", r"\x01"))
            client.expect(f"8 11={written} 150=0 39=0")
            client.ask(f"F 11=cancel 41={written} 37={order}", f"8 41={written} 150=4")
    assert not any("\nFORGED" in log.read_text() for log in Path().rglob("*.log"))


run(
    __doc__,
    [
        equal_reports_at_another_node,
        from_http_to_fix,
        from_fix_to_http,
        order_lists,
        trailing_stops_and_take_profits,
        text_stays_text,
    ],
)
