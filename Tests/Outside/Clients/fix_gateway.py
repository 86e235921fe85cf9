"""A separate gateway applies its options to FIX. Gateways and nodes answer what is under way before they stop."""

import os
import signal

from fix_cluster import Market, run
from fix_socket import Socket


def checked_funds(cluster):
    market, key = Market(cluster, is_funded=False), cluster.new_key()
    gateway = cluster.gateway("checks", "--check-funds", "--credit=100")
    client = Socket(gateway, market.symbol).log_on(key)
    client.request("D 11=a 38=1 44=60")
    client.request("D 11=b 38=1 44=60")
    client.expect_in_any_order("8 11=a 150=0", "8 11=b 150=8 37=NONE 103=3")
    client.ask("D 11=a 38=1 44=60", "8 11=a 150=I 39=0")
    order = {"symbol": market.symbol, "side": "BUY", "type": "LIMIT_MAKER", "quantity": 1, "price": 60}
    assert gateway.attempt("POST", "order", key, **order)[1]["code"] == -2010
    client.ask("G 11=c 41=a 38=2 44=60", "9 11=c 434=2 102=99")
    client.ask("G 11=d 41=a 38=1 44=90", "8 11=d 150=5")
    client.ask("F 11=e 41=d", "8 150=4")
    client.place("11=f 38=1 44=100")
    market.order("SELL", 1, 100)
    client.expect("8 11=f 150=F 39=2")
    client.ask("D 11=g 38=1 44=1", "8 150=8 103=3")


def limited_rates(cluster):
    market = Market(cluster)
    for option in ("orders-per-ten-seconds=5", "requests-per-minute=100"):
        client = Socket(cluster.gateway(option, f"--{option}"), market.symbol).log_on(market.customer())
        answers = (client.ask(f"D 11=order{number} 38=1 44=1", "8") for number in range(500))
        assert any(answer.matches("8 150=8 37=NONE 103=99") for answer in answers), option
        client.ask("F 11=cancel 41=order0", "8 150=4")


def stop_under_orders(cluster, node, pid):
    market = Market(cluster)
    node.wait_until_it_serves("depth", symbol=market.symbol)
    key = market.customer()
    guarded = Socket(node, market.symbol).log_on(market.other, "8013=Y")
    guarded.place("11=guarded 38=1 44=1")
    copy = Socket(cluster.nodes[1]).log_on(market.other)
    client = Socket(node, market.symbol).log_on(key)
    for number in range(200):
        client.request(f"D 11=order{number} 38=1 44=1")
    first = client.expect("8 150=0")
    os.kill(pid, signal.SIGTERM)
    accepted = [answer[11] for answer in (first, *client.until("5 58=~")) if answer.matches("8 150=0")]
    client.close()
    guarded.until("5 58=~")
    guarded.close()
    copy.expect("8 11=guarded 150=4")
    assert Socket(cluster.nodes[1]).log_on(key).open_orders() == sorted(accepted)


def a_gateway_stops(cluster):
    gateway = cluster.gateway("stops")
    stop_under_orders(cluster, gateway, cluster.processes["stops"].pid)
    assert cluster.processes["stops"].wait() == 0


def a_node_stops(cluster):
    stop_under_orders(cluster, cluster.nodes[0], cluster.pids[0])


run(__doc__, [checked_funds, limited_rates, a_gateway_stops], [a_node_stops])
