"""Cancel on disconnect: a lost FIX session loses its account's orders, and a Logout keeps them."""

import os
import signal
import socket

from fix_cluster import FailingCluster, Market, run
from fix_socket import Socket
from waiting import wait_for


class Customer:
    """An account with one order from FIX and one from HTTP."""

    def __init__(self, market, options="8013=Y", at=0):
        self.market, self.key = market, market.customer()
        self.client = Socket(market.cluster.nodes[at], market.symbol).log_on(self.key, options)
        self.client.place("11=fix 38=1 44=1")
        market.order("BUY", 1, 1, self.key)
        self.client.expect("8 150=0")

    def open_count(self):
        return len(self.market.call("GET", "openOrders", self.key))

    def wait_for_cancels(self):
        wait_for("the orders are cancelled", lambda: self.open_count() == 0)


def the_connection_breaks(cluster):
    customer = Customer(Market(cluster))
    copy = Socket(cluster.nodes[1]).log_on(customer.key)
    customer.client.close()
    copy.expect("8 150=4 58=~cancel", "8 150=4 58=~cancel")


def the_gateway_logs_out(cluster):
    customer = Customer(Market(cluster))
    customer.client.sent_count = 0
    customer.client.send("0")
    customer.client.expect_logout("MsgSeqNum")
    customer.wait_for_cancels()


def the_client_falls_silent(cluster):
    customer = Customer(Market(cluster), options="")
    silent = Socket(cluster.nodes[1]).send_logon(customer.key, "8013=Y", heartbeat_seconds=1)
    silent.expect("A 108=1")
    assert {message[35] for message in silent.until("5 58=~")} <= {"0", "1", "5"}
    customer.wait_for_cancels()


def a_logout_waits_behind_requests(cluster):
    customer = Customer(Market(cluster))
    client = customer.client
    client.request("D 11=last 38=1 44=1")
    client.request("F 11=cancel 41=last")
    client.send("5")
    client.socket.shutdown(socket.SHUT_WR)
    client.expect("8 150=0", "8 11=cancel 150=4", "5 58=")
    assert len(Socket(cluster.nodes[0]).log_on(customer.key).open_orders()) == 2


def a_second_gateway_refuses_the_logon(cluster):
    customer = Customer(Market(cluster))
    Socket(cluster.nodes[1]).send_logon(customer.key, "8013=Y").expect_logout("renews")
    beside = Socket(cluster.nodes[0]).log_on(customer.key, "8013=Y")
    assert customer.open_count() == 2
    customer.client.close()
    customer.wait_for_cancels()
    beside.expect("8 150=4", "8 150=4")
    beside.log_out()
    Socket(cluster.nodes[1]).log_on(customer.key, "8013=Y")


def a_foreign_renewal_ends_the_session(cluster):
    customer = Customer(Market(cluster))
    cluster.nodes[1].call("POST", "/rialto/v1/cancelAfter", customer.key, timeout=600_000)
    customer.client.expect_logout("renews")
    customer.wait_for_cancels()


def the_old_gateway_returns(cluster):
    market, gateway = Market(cluster), cluster.gateway("paused")
    key, process = market.customer(), cluster.processes["paused"]
    old = Socket(gateway).log_on(key, "8013=Y")
    process.send_signal(signal.SIGSTOP)
    try:
        old.close()
        new = Socket(cluster.nodes[1], market.symbol).log_on(key, "8013=Y")
        new.place("11=new 38=1 44=1")
    finally:
        process.send_signal(signal.SIGCONT)
    # A Logon there is answered only after the loss was dealt with.
    assert Socket(gateway).log_on(key).open_orders() == ["new"]


def the_node_dies(cluster):
    market = Market(cluster)
    kept = {"connected": Customer(market, at=1), "logged out": Customer(market, at=1)}
    kept |= {"without the option": Customer(market, options="")}
    kept["logged out"].client.log_out()
    lost, moved = Customer(market), Customer(market)
    os.kill(cluster.pids[0], signal.SIGKILL)
    moved.client = Socket(cluster.nodes[1], market.symbol).log_on(moved.key, "8013=Y")
    assert moved.open_count() == 0
    market.order("BUY", 1, 1, moved.key)
    # This timer fires after every timer that was set before the node died.
    clock = Customer(market, options="", at=2)
    cluster.nodes[2].call("POST", "/rialto/v1/cancelAfter", clock.key, timeout=10_000)
    clock.wait_for_cancels()
    assert (lost.open_count(), moved.open_count()) == (0, 1)
    for name, customer in kept.items():
        assert customer.open_count() == 2, name


def refuses_connections(node):
    try:
        Socket(node).close()
    except ConnectionError:
        return True
    return False


def is_taken(node):
    host, port = node.fix.split(":")
    try:
        socket.create_server((host, int(port))).close()
    except OSError:
        return True
    return False


def the_node_is_cut_off(cluster):
    cluster.start_nodes()
    market = Market(cluster)
    key = market.customer()
    client = Socket(cluster.nodes[1], market.symbol).log_on(key)
    cluster.rialto("cluster", "partition", "n1,n3/n2")
    client.expect_logout()
    # Some initiators try their next address only then.
    wait_for("the port refuses connections", lambda: refuses_connections(cluster.nodes[1]))
    Socket(cluster.nodes[2]).log_on(key)
    assert is_taken(cluster.nodes[1])
    cluster.rialto("cluster", "heal")
    wait_for("the port is open again", lambda: not refuses_connections(cluster.nodes[1]))


run(
    __doc__,
    [the_connection_breaks, the_gateway_logs_out, the_client_falls_silent, a_logout_waits_behind_requests],
    [a_second_gateway_refuses_the_logon, a_foreign_renewal_ends_the_session, the_old_gateway_returns],
    [the_node_dies],
    [the_node_is_cut_off],
    kind=FailingCluster,
)
