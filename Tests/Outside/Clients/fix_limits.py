"""FIX sessions keep to their stated limits, and a slow reader delays nobody."""

from concurrent.futures import ThreadPoolExecutor

from fix_client import Message, timestamp
from fix_cluster import FIXCluster, Market, run
from fix_socket import Socket
from raw import KIB
from waiting import wait_for


class OneNode(FIXCluster):
    options = ("--nodes=1",)


def bad_logons(cluster):
    node, key = cluster.nodes[0], cluster.new_key()
    silent, unfinished = Socket(node), Socket(node)
    unfinished.socket.sendall(b"8=FIX.4.4\x019=100\x0135=A\x01")
    for seconds in (0, 3601):
        Socket(node).send_logon(key, heartbeat_seconds=seconds).expect_logout("HeartBtInt")
    Socket(node).send_logon(key, "8013=maybe").expect_logout("8013")
    ahead = Socket(node)
    ahead.sent_count = 1
    ahead.send_logon(key).expect_logout("MsgSeqNum")
    Socket(node, name="x" * 128).log_on(key).log_out()
    Socket(node, name="x" * 129).send_logon(key).expect_close()
    early = Socket(node)
    early.send("0")
    for client in (early, silent, unfinished):
        client.expect_close()


def a_session_survives_damage(cluster):
    client = Socket(cluster.nodes[0]).log_on(cluster.new_key())
    client.socket.sendall(client.next_bytes("1 112=intact").replace(b"intact", b"broken"))
    client.ask("1 112=waits", "2 7=2")
    client.sent_count = 1
    client.ask(f"4 43=Y 122={timestamp(-1)} 123=Y 36=3", "0 112=waits")
    client.sent_count = 3
    client.ask("AF 585=7", "3 45=4 371=584 373=1")
    for byte in client.next_bytes("1 112=slowly"):
        client.socket.sendall(bytes([byte]))
    client.expect("0 112=slowly")
    client.log_out()


def silence_gets_a_test_request(cluster):
    client = Socket(cluster.nodes[0]).send_logon(cluster.new_key(), heartbeat_seconds=2)
    client.until("1 112=~")
    client.until("5 58=~")


def sizes(cluster):
    client = Socket(cluster.nodes[0], "NO-SUCH").log_on(cluster.new_key())
    client.ask(f"AF 584={'x' * 128} 585=7", "8 911=0")
    requests = {584: "AF 585=7", 568: "AD 569=0", 790: "H 11=a", 262: "V 263=0 264=0 267=1 269=0 146=1 55=A"}
    for tag, request in requests.items():
        client.ask(f"{request} {tag}={'x' * 129}", f"3 371={tag}")
    padded = "AF 584=large 585=7 58=x"
    room = 16 * KIB - int(Message(client.next_bytes(padded).decode())[9])
    client.sent_count -= 1
    client.ask(padded + "x" * room, "8 584=large")
    client.send(padded + "x" * (room + 1))
    client.expect_logout()


def messages_behind_a_gap(cluster):
    client = Socket(cluster.nodes[0]).log_on(cluster.new_key())
    client.sent_count += 1
    for _ in range(256 // 15 + 1):
        client.send(f"AF 584=waits 585=7 58={'x' * 15 * KIB}")
    client.expect("2 7=2")
    client.expect_logout()


def sessions_of_an_account(cluster):
    node, key = cluster.nodes[0], cluster.new_key()
    clients = [Socket(node).log_on(key) for _ in range(32)]
    Socket(node).send_logon(key).expect_logout("32")
    Socket(node).log_on(cluster.new_key()).log_out()
    clients.pop().close()
    wait_for("a place is free", lambda: Socket(node).send_logon(key).receive().matches("A"))


def subscribed_symbols(cluster):
    node, symbols = cluster.nodes[0], [f"MANY{number}" for number in range(257)]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda symbol: cluster.administer("POST", "instruments", symbol=symbol, tick=1, lot=1), symbols))
    client, request = Socket(node).log_on(cluster.new_key()), "V 263=1 264=1 267=1 269=0"
    for name in "abcd":
        client.ask(f"{request} 262={name} 146=256 55={' 55='.join(symbols[:256])}", *[f"W 262={name}"] * 256)
    client.ask(f"{request} 262=e 146=1 55={symbols[256]}", "Y 262=e 281=2")


def a_burst_and_its_resend(cluster):
    """The burst exceeds the unanswered requests of a session, and its reports exceed those that are kept."""
    market, count = Market(cluster), 1500
    client = Socket(cluster.nodes[0], market.symbol).log_on(market.customer())
    for number in range(count):
        client.request(f"D 11={number:x>36} 38=1 44=1")
    last = client.expect(*(f"8 11={number:x>36} 150=0 34={number + 2}" for number in range(count)))
    client.ask(f"2 7={last[34]} 16=0", f"8 34={last[34]} 43=Y 17={last[17]}")
    assert len(client.open_orders()) == count
    client.send("2 7=2 16=0")
    client.expect_logout()


def a_slow_reader(cluster):
    market, calm, node = Market(cluster), Market(cluster), cluster.nodes[0]
    slow = Socket(node, name="s" * 128).log_on(market.other)
    for name in "abcd":
        slow.ask(f"V 262={name * 128} 263=1 264=0 267=1 269=2 146=1 55={market.symbol}", "W")
    neighbour = Socket(node, calm.symbol).log_on(calm.customer())
    # A round makes a thousand trades, and over 1 MiB for the slow reader. Its name is free once it is logged out.
    rounds = 0
    while not Socket(node, name=slow.name).send_logon(market.other).receive():
        rounds += 1
        assert rounds < 64, "the slow reader is still logged on"
        market.order("SELL", 1, 100, icebergQty="0.001")
        market.order("BUY", 1, 100, newOrderRespType="ACK")
        neighbour.place(f"11=order{rounds} 38=1 44=1")
    assert rounds > 8, "the slow reader was logged out far below the limit"
    *_, last = iter(slow.receive_text, None)
    assert Message(last).matches("5 58=~slow"), last
    assert len(neighbour.open_orders()) == rounds


run(
    __doc__,
    [
        bad_logons,
        a_session_survives_damage,
        silence_gets_a_test_request,
        sizes,
        messages_behind_a_gap,
        sessions_of_an_account,
        a_burst_and_its_resend,
    ],
    [a_slow_reader],
    [subscribed_symbols],
    kind=OneNode,
)
