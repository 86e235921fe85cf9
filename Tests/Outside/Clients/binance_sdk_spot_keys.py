"""binance-sdk-spot signs with Ed25519 and RSA, at a gateway whose key file has only the public keys."""

import asyncio
import base64
import json
import subprocess
import time
from pathlib import Path

import aiohttp
from binance_common.configuration import ConfigurationRestAPI, ConfigurationWebSocketAPI
from binance_common.signature import Signers
from binance_sdk_spot import Spot
from support import accounts, rialto, run
from waiting import eventually

SYMBOL = "ETHUSD"
ORDER = {"symbol": SYMBOL, "side": "BUY", "type": "LIMIT", "time_in_force": "GTC", "quantity": 0.5, "price": 700}


def make_pair(algorithm):
    """Writes public.pem, and returns the private half."""
    private = subprocess.check_output(["openssl", "genpkey", "-quiet", "-algorithm", algorithm])
    Path("public.pem").write_bytes(subprocess.check_output(["openssl", "pkey", "-pubout"], input=private))
    return private


async def add_key(algorithm):
    """The key, and its private half in PEM."""
    private = await asyncio.to_thread(make_pair, algorithm)
    options = (f"--account={next(accounts)}", "--scopes=read,orders", "--public-key=public.pem", "--keys=public-keys")
    return json.loads(await rialto("account", "add", "bot", *options, "--json"))["key"], private.decode()


async def trade(gateway, key, private):
    client = Spot(
        config_rest_api=ConfigurationRestAPI(key, private_key=private, base_path=f"http://{gateway}", timeout=10_000),
        config_ws_api=ConfigurationWebSocketAPI(key, private_key=private, stream_url=f"ws://{gateway}/ws-api/v3"),
    )
    assert client.rest_api.new_order(**ORDER).data().status == "NEW"
    requests = await client.websocket_api.create_connection()
    assert (await requests.order_place(**ORDER)).data().result.status == "NEW"
    await requests.session_logon()
    # From here on, the library sends no signatures.
    assert all(connection.is_session_log_on for connection in requests.connections)
    assert (await requests.order_place(**ORDER)).data().result.status == "NEW"
    await requests.close_connection()
    assert len(client.rest_api.delete_open_orders(symbol=SYMBOL).data()) == 3


async def pipeline(web, gateway, key, private):
    """A request waits for the logon before it, even while signatures queue."""
    times = {"recvWindow": 60_000, "timestamp": time.time_ns() // 10**6}
    text = f"apiKey={key}&recvWindow=60000&timestamp={times['timestamp']}"
    signature = base64.b64encode(Signers.get_signer(private).sign(text.encode())).decode()
    logon = {**times, "apiKey": key, "signature": signature}
    calls = [("session.logon", {**logon, "recvWindow": 1}, -1022)] * 20 + [
        ("session.logon", logon, None),
        ("account.rateLimits.orders", times, None),
        ("rialto.transfer", times, -2015),
        ("session.logon", logon, -1022),
    ]
    async with web.ws_connect(f"ws://{gateway}/ws-api/v3") as socket:
        for number, (method, parameters, _) in enumerate(calls):
            await socket.send_json({"id": number, "method": method, "params": parameters})
        for _ in calls:
            answer = await socket.receive_json()
            assert answer.get("error", {}).get("code") == calls[answer["id"]][2], answer


async def public_keys(_):
    """binance-sdk-spot: orders with Ed25519 and RSA keys, over HTTP, by socket and after session.logon"""
    keys = [await add_key(algorithm) for algorithm in ("ed25519", "rsa")]
    node = json.loads(await rialto("cluster", "status", "--json"))["nodes"][0]["address"]
    command = ["rialto", "gateway", "--insecure", "--http=127.0.0.1:0", f"--to={node}", "--keys=public-keys", "--json"]
    process = await asyncio.create_subprocess_exec(*command, stdout=subprocess.PIPE)
    try:
        gateway = json.loads(await process.stdout.readline())["http"]
        async with aiohttp.ClientSession() as web:

            async def is_ready():
                async with web.get(f"http://{gateway}/rialto/v1/ready") as answer:
                    return answer.ok

            await eventually("the gateway is ready", is_ready)
            await pipeline(web, gateway, *keys[0])
        for key in keys:
            await trade(gateway, *key)
    finally:
        process.terminate()
        await process.wait()


run(public_keys)
