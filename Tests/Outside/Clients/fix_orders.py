"""QuickFIX places and cancels orders of every type, and asks about them."""

import sys
from pathlib import Path

from fix_client import timestamp
from fix_cluster import Market, run
from fix_initiator import Initiator
from fix_socket import Socket
from waiting import wait_for


def the_settings_validate(cluster):
    assert Path(cluster.setting("DataDictionary")).samefile(f"{sys.prefix}/share/quickfix/FIX44.xml")
    checks = ("LengthAndChecksum", "FieldsOutOfOrder", "FieldsHaveValues", "UserDefinedFields")
    for name in ("UseDataDictionary", "CheckCompID", "CheckLatency", *(f"Validate{check}" for check in checks)):
        assert cluster.setting(name) in (None, "Y"), name
    assert cluster.setting("AllowUnknownMsgFields") in (None, "N")
    for suffix, node in zip(("", "1", "2"), cluster.nodes, strict=True):
        assert [cluster.setting(f"SocketConnect{part}{suffix}") for part in ("Host", "Port")] == node.fix.split(":")


def fills_fees_and_rebates(cluster):
    market = Market(cluster)
    key = market.customer(cluster.key_of_settings())
    with Initiator(market) as client:
        market.order("SELL", 1, 100)
        market.order("SELL", 2, 101)
        order = client.place(f"11=buy 38=5 44=102 1={key.account}")[37]
        fill = f"8 11=buy 37={order} 150=F 13=3 479={market.base}"
        fills = [client.expect(f"{fill} 39=1 31=100 32=1 14=1 6=100 851=2 12=0.002")]
        fills.append(client.expect(f"{fill} 39=1 31=101 32=2 14=3 6=100.6666666667 851=2 12=0.004"))
        client.ask("H 11=buy 790=why", f"8 150=I 39=1 37={order} 14=3 6=100.6666666667 790=why")
        market.order("SELL", 2, 90)
        fills.append(client.expect(f"{fill} 39=2 31=102 32=2 14=5 6=101.2 851=1 12=0.002"))

        client.place("11=sell 54=2 38=2 44=200")
        market.order("BUY", 1, 200)
        fills.append(client.expect(f"8 11=sell 150=F 39=1 851=1 12=0.2 479={market.quote} 136="))
        cluster.administer("PUT", "account", account=key.account, makerFee="-0.0001")
        market.order("BUY", 1, 200)
        fills.append(client.expect(f"8 11=sell 150=F 39=2 851=1 136=1 137=-0.0001 138={market.base}"))
        assert not fills[-1].get(12), fills[-1]

        trades = market.call("GET", "myTrades", key)
        assert [fill[17] for fill in fills] == [f"{each['id']}-{'B' if each['isBuyer'] else 'S'}" for each in trades]
    with Initiator(market, key, at=1) as later:
        later.ask("H 11=buy", f"8 150=I 39=2 37={order} 14=5 6=101.2")
        for fill, captured in zip(fills, later.captured_trades(), strict=True):
            tags = (17, 55, 31, 32, 60, 54, 37, 12, 13, 479, 137, 138)
            assert all(fill.get(tag) == captured.get(tag) for tag in tags), (fill, captured)


def times_in_force(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer()) as client:
        for name, terms in (("none", ""), ("day", "59=0"), ("gtc", "59=1")):
            client.ask(f"D 11={name} 38=0.001 44=0.01 {terms}", f"8 11={name} 150=0 59=1 38=0.001 44=0.01")
        market.order("SELL", 2, 100)
        client.place("11=killed 38=3 44=100 59=4")
        client.expect("8 11=killed 150=4 39=4 14=0 58=~fillOrKill")
        client.place("11=whole 38=1 44=100 59=4")
        client.expect("8 11=whole 150=F 39=2")
        client.place("11=ioc 38=3 44=100 59=3")
        client.expect("8 11=ioc 150=F 39=1 32=1", "8 11=ioc 150=4 39=4 14=1 6=100 58=~immediateOrCancel")
        client.place(f"11=tomorrow 38=1 44=1 59=6 126={timestamp(86_400)}")
        # On a busy machine the date may pass before the order arrives.
        for seconds in (1, 4, 16):
            if client.ask(f"D 11=gtd{seconds} 38=1 44=1 59=6 126={timestamp(seconds)}", "8")[150] == "0":
                break
        client.expect(f"8 11=gtd{seconds} 150=C 39=C")
        client.ask(f"H 11=gtd{seconds}", "8 150=I 39=C")


def market_orders_and_stops(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer(), at=1) as client:
        market.order("SELL", 3, 100)
        client.place("11=cash 40=1 152=150")
        client.expect("8 11=cash 150=F 39=2 32=1.5 152=150")
        client.place("11=market 40=1 38=2")
        client.expect("8 11=market 150=F 39=1 32=1.5 44=", "8 11=market 150=4 39=4 14=1.5 58=~market")

        assert client.place("11=stop 40=3 38=1 99=110")[636] == "N"
        assert client.place("11=limited 54=2 40=4 38=1 99=90 44=95")[636] == "N"
        market.order("SELL", 1, 111)
        market.trade(110)
        client.expect("8 11=stop 150=D 39=0 378=99 58=~", "8 11=stop 150=F 39=2 31=111 40=3 99=110")
        market.trade(90)
        assert client.expect("8 11=limited 150=D 39=0 378=99 40=4 44=95").get(636) != "N"
        assert client.open_orders() == ["limited"]

        market.order("SELL", 20_000, 100)
        client.ask("D 11=uncovered 40=1 38=20000", "8 11=uncovered 150=8 39=8 14=0 103=3")


def post_only_and_icebergs(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer(), at=2) as client:
        market.order("SELL", 1, 100)
        client.ask("D 11=crosses 38=1 44=100 18=6", "8 11=crosses 150=8 39=8 103=99 58=~")
        client.place("11=posts 38=1 44=98 18=6")
        client.place("11=iceberg 38=5 44=99 111=2")
        wait_for("one slice shows", lambda: [float(x) for _, x in market.call("GET", "depth")["bids"]] == [2, 1])
        market.order("SELL", 3, 99)
        client.expect("8 11=iceberg 150=F 32=2 151=3 111=2", "8 11=iceberg 150=F 32=1 151=2")


def self_trades(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer()) as client:
        client.place("11=old 54=2 38=2 44=100")
        client.place("11=trades 38=1 44=100")
        sides = client.expect_in_any_order("8 11=old 150=F 851=1 17=~-S", "8 11=trades 150=F 851=2 17=~-B")
        assert sorted(each[17] for each in client.captured_trades()) == sorted(each[17] for each in sides)
        client.ask("D 11=newest 38=1 44=100 2964=1", "8 150=0", "8 11=newest 150=4 58=~selfTrade")
        client.ask("D 11=oldest 38=1 44=100 2964=2", "8 150=0", "8 11=old 150=4 58=~selfTrade")
        client.ask("D 11=both 54=2 38=1 44=100 2964=3", "8 150=0")
        client.expect_in_any_order("8 11=both 150=4", "8 11=oldest 150=4")


def cancels(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer()) as client:
        order = client.place("11=a 38=2 44=100")[37]
        client.ask("F 11=c1 41=a 38=1", f"8 11=c1 41=a 37={order} 150=4 39=4 38=2")
        client.ask("F 11=c2 41=a", f"9 11=c2 41=a 37={order} 39=4 434=1 102=0 58=~")
        client.ask("F 11=c3 41=unknown", "9 11=c3 41=unknown 37=NONE 39=8 434=1 102=1 58=~")
        client.ask("H 11=a", f"8 11=a 37={order} 150=I 39=4")
        order = client.place("11=b 38=1 44=100")[37]
        client.ask(f"F 11=c4 41=forgotten 37={order}", f"8 11=c4 41=b 37={order} 150=4")

        foreign = market.order("SELL", 1, 100, newClientOrderId="foreign")["orderId"]
        client.ask(f"F 11=c5 41=foreign 54=2 37={foreign}", "9 37=NONE 39=8 102=1")
        client.ask(f"G 11=c6 41=foreign 54=2 37={foreign} 38=1 44=1", "9 37=NONE 39=8 102=1")
        client.ask(f"H 11=foreign 54=2 37={foreign}", "8 37=NONE 39=8 103=5")
        client.request("D 11=filled 38=1 44=100")
        client.ask("F 11=c7 41=filled", "8 150=0", "8 150=F 39=2", "9 11=c7 39=2 102=0")


def mass_status_and_mass_cancel(cluster):
    market, second = Market(cluster), Market(cluster)
    with Initiator(market, second.customer(market.customer()), at=1) as client:
        assert client.open_orders() == []
        for terms in ("11=a 44=1", "11=b 54=2 44=2", f"11=c 44=1 55={second.symbol}"):
            client.place(f"{terms} 38=1")
        assert client.open_orders() == ["a", "b", "c"]
        assert client.open_orders("585=7 54=1") == ["a", "c"]
        assert client.open_orders(f"585=1 55={second.symbol}") == ["c"]
        client.ask("AF 584=lost 585=1 55=NO-SUCH", "j 372=AF 379=lost 380=2")

        cancel = f"q 60={timestamp()}"
        client.ask(f"{cancel} 11=q1 530=1 55=NO-SUCH", "r 11=q1 530=1 531=0 532=1 58=~")
        client.ask(f"{cancel} 11=q2 530=3", "r 11=q2 530=3 531=0 532= 58=~")
        client.ask(f"{cancel} 11=q3 530=7 54=1", "r 11=q3 531=0 58=~54")
        client.send(f"{cancel} 11=q4 530=1 55={market.symbol}")
        client.expect_in_any_order("8 11=a 150=4 58=~cancelAll", "8 11=b 150=4")
        client.expect("r 11=q4 530=1 531=1 533=2")
        client.ask(f"{cancel} 11=q5 530=7", "8 11=c 150=4", "r 11=q5 530=7 531=7 533=1")
        client.ask(f"{cancel} 11=q6 530=7", "r 11=q6 531=7 533=0")
        client.request("D 11=before 38=1 44=1")
        client.send(f"{cancel} 11=q7 530=7")
        client.request("D 11=after 38=1 44=1")
        client.expect("8 11=before 150=0", "8 11=before 150=4")
        answers = {answer[11]: answer for answer in (client.receive(), client.receive())}
        assert answers["q7"].matches("r 533=1") and answers["after"].matches("8 150=0"), answers
        assert client.open_orders() == ["after"]


def refusals(cluster):
    market = Market(cluster)
    cases = {
        "38=1 44=1 55=NO-SUCH": "103=1 37=NONE",
        "38=1000 44=1001": "103=3",
        "38=1 44=1.001": "103=99",
        "38=0.0001 44=1": "103=99",
        "38=0 44=1": "103=99",
        "38=-1 44=1": "103=99",
        f"38={'9' * 40} 44=1": "103=99",
        "38=1": "103=99",
        "44=1": "103=99",
        "38=1 40=3": "103=99",
        "38=1 44=1 40=P": "103=99",
        "38=1 44=1 54=5": "103=99",
        "38=1 44=1 59=2": "103=99",
        "38=1 44=1 59=6": "103=99",
        "38=1 44=1 18=G": "103=99",
        "38=1 44=1 110=1": "103=99 37=NONE 58=~110",
        f"38=1 44=1 1={market.other.account}": "103=99 37=NONE",
        f"38=1 44=1 59=6 126={timestamp(-60)}": "103=99",
        f"38=1 44=1 60={timestamp(-700)}": "103=99",
    }
    with Initiator(market, market.customer(), at=2) as client:
        for number, (terms, answer) in enumerate(cases.items()):
            client.ask(f"D 11=bad{number} {terms}", f"8 11=bad{number} 150=8 39=8 151=0 14=0 58=~ {answer}")
        client.ask(f"D 11={'x' * 37} 38=1 44=1", "8 150=8 37=NONE 58=~36")
        client.ask("R 131=quote 146=1 55=ANY", "j 372=R 380=3")
        client.ask("D 11=described 38=1 44=1 21=1 58=note 100=X 453=1 448=desk 447=D 452=1", "8 150=0")
        market.call("PUT", "/rialto/v1/instruments", cluster.admin, status="CANCEL_ONLY")
        client.ask("D 11=halted 38=1 44=1", "8 150=8 103=2")
        assert client.open_orders() == ["described"]


def repeats(cluster):
    market = Market(cluster)
    key, order = market.customer(), f"D 11=once 38=1 44=100 60={timestamp()}"
    with Initiator(market, key) as client:
        client.request(order)
        number = client.ask(order, "8 150=0", "8 11=once 150=I 39=0")[37]
        client.ask("D 11=once 38=2 44=100", "8 11=once 150=8 103=6")
        with Initiator(market, key, at=1) as elsewhere:
            elsewhere.ask(order, f"8 150=I 39=0 37={number}")
            market.order("SELL", 2, 100)
            for each in (client, elsewhere):
                each.expect("8 150=F 39=2")
                each.ask(order, f"8 150=I 39=2 37={number} 14=1 6=100")


def duplicates(cluster):
    market = Market(cluster)
    key = market.customer()
    sessions = [Socket(node, market.symbol).log_on(key) for node in cluster.nodes[:2]]
    order = market.order("BUY", 3, 100, key, newClientOrderId="a")["orderId"]
    for quantity, status in ((1, "39=1 14=1"), (2, "39=2 14=3")):
        market.order("SELL", quantity, 100)
        state = f"8 11=a 37={order} 38=3 44=100 {status}"
        # Neither session hears of the other's duplicates.
        for each in sessions:
            assert all(report[150] in "0F" for report in each.until("8 150=F"))
            each.ask("D 11=a 38=9 44=90", f"{state} 150=8 103=6")
            each.ask("D 97=Y 11=a 38=9 44=90", f"{state} 150=I 58=~nothing")
    client, stop = sessions[0], "11=stop 54=2 40=3 38=1 99=50"
    client.place(stop)
    client.ask("D 11=stop 38=1 44=0.001", "8 11=stop 150=8 39=0 103=6 99=50")
    client.ask("D 97=Y 11=b 38=1 44=1", "8 150=0")
    client.ask("F 11=stop 41=b", "9 11=stop 41=b 39=0 102=6")
    client.ask("F 11=end 41=stop 54=2", "8 150=4")
    client.ask(f"D {stop}", "8 150=I 39=4 58=~ended")


def standard_tags(cluster):
    market = Market(cluster)
    key = market.customer()
    client = Socket(cluster.nodes[0], market.symbol).log_on(key)
    named = f"48={market.symbol} 22=8 454=2 455=x 456=1 455=y 456=4 461=MRCXXX 231=1.0 711=0"
    terms = f"{named} 15={market.quote} 63=0 110=0 210=2 854=0 99=0 18=1%206 78=1 79={key.account} 168={timestamp(-9)}"
    placed = client.ask(f"D 11=a 38=2 44=1 {terms}", "8 150=0 18=6")
    replaced = client.ask(f"G 11=b 41=a 38=1 44=1 586={placed[60]} {terms}", "8 150=5")
    client.ask(f"H 11=b {named}", "8 150=I 39=0")
    assert client.open_orders(f"585=1 55={market.symbol} {named}") == ["b"]
    assert client.captured_trades(f"55={market.symbol} {named} 150=F") == []
    client.ask("V 262=v 263=0 264=1 547=N 267=1 269=0 146=2 " + f"55={market.symbol} {named} " * 2, "W")
    client.ask(f"q 11=q 530=7 60={timestamp()} {named}", "r 531=0 58=~55")
    others = ("48=X", "15=EUR", "63=3", "110=1", "210=0.5", "231=10", "79=1", "200=203001", "432=20300101", "66=1")
    for field in (*others, f"168={timestamp(60)}", f"586={timestamp(-60)}"):
        cause = f"58=~{field.split('=')[0]}"
        client.ask(f"D 11=c 38=1 44=1 {field}", f"8 150=8 {cause}")
        for kind in "FG":
            client.ask(f"{kind} 11=d 41=b 38=1 {field}", f"9 39=0 {cause}")
    client.ask("F 11=e 41=b 59=3", "9 39=0 58=~59")
    client.ask(f"F 11=f 41=b 40=2 44=2 586={replaced[60][:-4]} {named}", "8 150=4")
    legs = {"aboveType": "LIMIT_MAKER", "abovePrice": 9, "belowType": "STOP_LOSS", "belowStopPrice": 2}
    market.call("POST", "orderList/oco", key, side="SELL", quantity=1, **legs)
    leg = client.expect("8 150=0", "8 150=0")
    client.ask(f"F 11=g 41={leg[11]} 54=2 66={leg[66]}", "8 150=4", "8 150=4")


def trade_capture_filters(cluster):
    market, second = Market(cluster), Market(cluster)
    key = second.customer(market.customer())
    for each, price in ((market, 1), (second, 2), (market, 3)):
        each.order("SELL", 1, price)
        each.order("BUY", 1, price, key)
    past, future = timestamp(-3600), timestamp(3600)
    cases = {
        "263=0": [1, 2, 3],
        f"55={market.symbol}": [1, 3],
        f"580=1 60={past}": [1, 2, 3],
        f"580=1 75={past[:8]}": [1, 2, 3],
        f"580=1 60={future}": [],
        f"580=2 75={past[:8]} 60={past} 75={future[:8]} 60={future}": [1, 2, 3],
        f"580=2 75=20200101 60=20200101-00:00:00 75={past[:8]} 60={past}": [],
    }
    with Initiator(market, key) as client:
        for terms, prices in cases.items():
            assert [trade[31] for trade in client.captured_trades(terms)] == prices, terms
        for terms in ("569=0 55=NO-SUCH", "569=2", "569=0 263=1"):
            client.ask(f"AD 568=bad {terms}", "AQ 568=bad 750=2 749=~ 58=~")


def resends_in_both_directions(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer()) as client:
        first = client.place("11=a 38=1 44=1")
        last = int(client.ask("1 112=hello", "0 112=hello")[34])
        wait_for("QuickFIX has counted it", lambda: client.session.getExpectedTargetNum() > last)
        client.session.setNextTargetMsgSeqNum(int(first[34]))
        client.ask("D 11=b 38=1 44=1", f"8 11=a 43=Y 17={first[17]} 122={first[52]}", "4 123=Y", "8 11=b 150=0")
        client.session.setNextSenderMsgSeqNum(client.session.getExpectedSenderNum() + 3)
        client.ask("0", "2")
        wait_for("QuickFIX fills the gap", lambda: "4" in client.callbacks.sent_types)
        client.place("11=c 38=1 44=1")
        assert client.open_orders() == ["a", "b", "c"]


run(
    __doc__,
    [
        the_settings_validate,
        fills_fees_and_rebates,
        times_in_force,
        market_orders_and_stops,
        post_only_and_icebergs,
        self_trades,
        cancels,
        mass_status_and_mass_cancel,
        refusals,
        repeats,
        duplicates,
        standard_tags,
        trade_capture_filters,
        resends_in_both_directions,
    ],
)
