"""What the programs in this folder share: addresses and accounts.

Each of them takes the HTTP addresses of three nodes that know ETH-USD, with a tick of 0.01 and a lot of 0.0001.
"""

import asyncio
import itertools
import os
import subprocess
import sys
import time

from manual import follow, recipe

# Accounts that nobody has used: a program can run again on the same nodes.
accounts = itertools.count(time.time_ns() // 1000)
exchanges = []


def addresses():
    """The three addresses of the command line, as HOST:PORT."""
    if len(sys.argv) != 4:
        sys.exit(f"usage: {sys.argv[0]} HOST:PORT HOST:PORT HOST:PORT")
    return sys.argv[1:]


def new_key():
    """A demo key, which is its own secret, for an account of its own."""
    return f"demo-{next(accounts)}"


def binance(address, key=None):
    """ccxt as it comes. Only its addresses are changed."""
    # Here, since it takes seconds: it brings all of its exchanges.
    import ccxt.pro

    code = recipe("ccxt", address, key or new_key())
    exchange = follow(code.replace("ccxt.binance", "ccxt.pro.binance"))["exchange"]
    exchanges.append(exchange)
    return exchange


async def refused(error, request):
    """Expects that a request fails with this error of the library."""
    try:
        answer = await request
    except error:
        return
    raise AssertionError(f"no {error.__name__}, but {answer}")


async def rialto(*arguments):
    """Runs a command of the cluster in the working directory, and returns what it prints."""
    command = [os.environ.get("RIALTO", "rialto"), *arguments]
    done = await asyncio.to_thread(subprocess.run, command, check=True, stdout=subprocess.PIPE, text=True)
    return done.stdout


def run(program):
    """Runs a program with the addresses, and says that all went well."""

    async def closing():
        try:
            await asyncio.wait_for(program(addresses()), timeout=300)
        finally:
            for exchange in exchanges:
                await exchange.close()

    asyncio.run(closing())
    print(f"good: {program.__doc__}")
