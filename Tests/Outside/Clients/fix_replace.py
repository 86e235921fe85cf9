"""QuickFIX replaces orders, and every node and API knows them by their new ClOrdID."""

from fix_client import timestamp
from fix_cluster import Market, order_id, run
from fix_initiator import Initiator
from fix_socket import Socket


def the_new_id_is_known_everywhere(cluster):
    market = Market(cluster)
    key = market.customer()
    with Initiator(market, key) as client, Initiator(market, key, at=1) as elsewhere:
        order = client.place("11=old 38=3 44=100")[37]
        market.order("SELL", 1, 100)
        client.expect("8 11=old 150=F")
        replaced = f"8 11=new 41=old 37={order} 150=5 39=1 38=5 44=101 14=1 151=4 6=100"
        execution = client.ask("G 11=new 41=old 38=5 44=101", replaced)[17]
        elsewhere.expect("8 11=old 150=0", "8 11=old 150=F", f"{replaced} 17={execution}")
        elsewhere.ask("H 11=new", f"8 11=new 37={order} 150=I 38=5 44=101")
        assert elsewhere.open_orders() == ["new"]
        found = market.call("GET", "order", key, origClientOrderId="new")
        assert (str(found["orderId"]), found["clientOrderId"], float(found["origQty"])) == (order, "new", 5), found
        assert [each["clientOrderId"] for each in market.call("GET", "openOrders", key)] == ["new"]
        market.order("SELL", 1, 101)
        for each in (client, elsewhere):
            each.expect("8 11=new 150=F 14=2 6=100.5")
        elsewhere.ask("F 11=cancel 41=new", f"8 11=cancel 41=new 37={order} 150=4")
        client.expect("8 11=new 150=4")
        client.ask("H 11=new", f"8 11=new 37={order} 150=I 39=4")
    for at in range(3):
        row = market.exported_order("new", at)
        assert (order_id(row["id"]), float(row["quantity"]), float(row["filled"])) == (order, 5, 2), row


def pipelined(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer(), at=1) as client:
        for n in range(10):
            client.request(f"D 11=a{n} 38=1 44=100")
            client.request(f"G 11=b{n} 41=a{n} 38=2 44=100")
            client.request(f"G 11=c{n} 41=b{n} 38=2 44=99")
            client.request(f"F 11=d{n} 41=c{n}")
        for n in range(10):
            report = f"8 37={client.expect(f'8 11=a{n} 150=0 38=1')[37]}"
            client.expect(f"{report} 11=b{n} 41=a{n} 150=5 38=2 44=100")
            client.expect(f"{report} 11=c{n} 41=b{n} 150=5 38=2 44=99")
            client.expect(f"{report} 11=d{n} 41=c{n} 150=4")


def repeats(cluster):
    market = Market(cluster)
    key = market.customer()
    requests = ("D 11=a 38=1 44=100", "G 11=b 41=a 38=2 44=100", "G 11=c 41=b 38=3 44=100")
    place, first, second = (f"{request} 60={timestamp()}" for request in requests)
    with Initiator(market, key) as client:
        order = client.ask(place, "8 150=0")[37]
        client.request(first)
        client.ask(first, "8 11=b 150=5", "8 11=b 150=I 38=2")
        client.ask(second, "8 11=c 150=5")
    with Initiator(market, key, at=2) as client:
        for request in (place, first, second):
            client.ask(request, f"8 150=I 39=0 37={order} 38=3")
        client.ask("D 11=c 38=7 44=100", "8 150=8 103=6")
        assert client.open_orders() == ["c"]
        client.ask("F 11=d 41=c", "8 150=4")
        client.ask(second, f"8 150=I 39=4 37={order}")


def priority_trades_and_ends(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer(), at=2) as client:
        client.place("11=first 38=5 44=100")
        client.place("11=second 38=1 44=100")
        client.ask("G 11=renamed 41=first 38=5 44=100", "8 11=renamed 150=5")
        client.ask("G 11=smaller 41=renamed 38=4 44=100", "8 11=smaller 150=5")
        market.order("SELL", 1, 100)
        client.expect("8 11=smaller 150=F")
        client.ask("G 11=larger 41=smaller 38=6 44=100", "8 11=larger 150=5")
        market.order("SELL", 1, 100)
        client.expect("8 11=second 150=F 39=2")
        market.order("SELL", 1, 105)
        client.ask("G 11=crosses 41=larger 38=6 44=105", "8 11=crosses 150=5 14=1", "8 11=crosses 150=F 851=2 14=2")
        client.ask("G 11=ends 41=crosses 38=2 44=105", "8 11=ends 41=crosses 150=5 39=2 38=2 14=2 58=requested")


def refusals(cluster):
    market = Market(cluster)
    with Initiator(market, market.customer()) as client:
        order = client.place("11=a 38=1 44=100")[37]
        client.place("11=taken 38=1 44=100")
        refused = f"9 41=a 37={order} 39=0 434=2 58=~"
        client.ask("G 11=taken 41=a 38=2 44=100", f"{refused} 11=taken 102=6")
        changes = ("38=99999 44=100", "38=1 44=1.001", "38=1 44=100 54=2", "38=1 44=100 59=3", "38=1 40=1")
        for number, terms in enumerate(changes):
            client.ask(f"G 11=bad{number} 41=a {terms}", f"{refused} 11=bad{number} 102=99")
        client.ask("G 11=lost 41=unknown 38=1 44=1", "9 11=lost 41=unknown 37=NONE 39=8 434=2 102=1")
        market.order("SELL", 1, 100)
        client.expect("8 11=a 150=F 39=2 38=1 44=100")
        client.ask("G 11=late 41=a 38=2 44=100", f"9 11=late 41=a 37={order} 39=2 434=2 102=0")


def a_fill_overtakes_a_reduction(cluster):
    market = Market(cluster)
    client = Socket(cluster.nodes[0], market.symbol).log_on(market.customer())
    client.place("11=a 38=10 44=100")
    market.order("SELL", 8, 100)
    filled = "8 11=b 41=a 39=2 38=8 14=8"
    client.request("G 11=b 41=a 38=7 44=100")
    client.ask("G 11=c 41=b 38=9 44=100", "8 150=F", f"{filled} 150=5", "9 11=c 41=b 39=2 102=0")
    for request in ("H 11=a", "H 11=b", "G 11=b 41=a 38=7 44=100"):
        client.ask(request, f"{filled} 150=I 58=~requested")


def a_replace_cannot_end_a_list(cluster):
    market = Market(cluster)
    key = market.customer()
    entry = {"Type": "LIMIT_MAKER", "Side": "BUY", "Price": 100, "Quantity": 10, "ClientOrderId": "a"}
    stop = {"pendingType": "STOP_LOSS", "pendingSide": "SELL", "pendingQuantity": 10, "pendingStopPrice": 90}
    client = Socket(cluster.nodes[0], market.symbol).log_on(key)
    market.call("POST", "orderList/oto", key, **{f"working{name}": value for name, value in entry.items()}, **stop)
    market.order("SELL", 4, 100)
    client.expect("8 150=0", "8 150=0", "8 150=F")
    client.ask("G 11=b 41=a 38=4 44=100", "9 39=1 58=~onlyReducible")


def every_id_finds_its_order(cluster):
    market = Market(cluster)
    client = Socket(cluster.nodes[0], market.symbol).log_on(market.customer())
    order = client.place("11=a 38=1 44=100")[37]
    client.request("G 11=refused 41=a 38=99999 44=100")
    client.ask("G 11=b 41=refused 38=2 44=100", "9 11=refused 41=a 39=0", "8 11=b 41=a 150=5")
    client.ask("G 11=pegged 41=a 38=2 211=1", f"9 41=b 37={order} 39=0 58=~211")
    client.request("F 11=end 41=pegged")
    client.ask("H 11=end", "8 11=end 41=b 150=4", "8 11=end 41=b 150=I 39=4")
    client.ask("F 97=Y 11=end 41=b", "8 11=end 150=I 39=4")
    for name in ("a", "refused", "b", "end"):
        client.ask(f"H 11={name}", f"8 37={order} 39=4")
        for kind in "FG":
            client.ask(f"{kind} 11=late 41={name} 38=3", f"9 37={order} 41=b 39=4 102=0")
    newer = client.place("11=end 38=1 44=1 59=3")[37]
    client.ask("H 11=end", "8 150=4", f"8 150=I 37={newer}")


def newer_steps(cluster):
    market = Market(cluster)
    client = Socket(cluster.nodes[0], market.symbol).log_on(market.customer())
    client.place("11=a 38=3 44=100.01")
    client.place("11=stop 40=4 38=1.5 44=120.01 99=110.01")
    market.call("PUT", "/rialto/v1/instruments", cluster.admin, priceStep=1, quantityStep=1)
    for answer in "5I":
        client.ask("G 11=b 41=a 38=2 44=100.01", f"8 11=b 150={answer} 38=2 44=100.01")
    client.ask("G 11=c 41=b 38=2 44=100.02", "9 39=0 58=~offPriceStep")
    client.ask("G 11=d 41=b 38=1.5 44=100.01", "9 39=0 58=~offQuantityStep")
    client.ask("G 11=e 41=stop 40=4 38=1.5 44=121 99=110.01", "8 150=5 38=1.5 44=121")


def a_stop_at_the_edge_keeps_its_own_terms(cluster):
    market = Market(cluster)
    client = Socket(cluster.nodes[0], market.symbol).log_on(market.customer())
    client.place("11=stop 40=4 38=2 44=130 99=100")
    for price in (100, 120):
        market.order("SELL", 1, price)
    market.call("PUT", "/rialto/v1/instruments", cluster.admin, priceBand=0.05)
    market.order("BUY", 1, 100)
    client.expect("8 11=stop 150=D 58=triggered", "8 11=stop 150=D 378=3 44=105 38=2")
    client.ask("F 11=end 41=stop 40=4 38=2 44=130 99=100", "8 11=end 150=4")


run(
    __doc__,
    [
        the_new_id_is_known_everywhere,
        pipelined,
        repeats,
        priority_trades_and_ends,
        refusals,
        a_fill_overtakes_a_reduction,
        a_replace_cannot_end_a_list,
        every_id_finds_its_order,
        newer_steps,
        a_stop_at_the_edge_keeps_its_own_terms,
    ],
)
