import ClusterCommands
import CommandSupport
import Formats
import Foundation
import RialtoClient

/// The text that a demo prints once it is running: its addresses, and commands to try.
struct DemoWelcome {
  private static let systemFolders = ["/bin", "/usr/bin", "/usr/local/bin"]

  let directory: ClusterDirectory
  let nodes: Int
  let http: Address
  let fix: Address
  let initiator: InitiatorSettings
  let bank: DemoBank
  let playback: Playback?
  let hasFaults: Bool

  /// The suggestions trade in this market.
  private var first: DemoMarket { bank.markets[0] }
  private var symbol: String { "\(first.base)\(first.quote)" }
  private var symbols: [String] { bank.markets.map(\.instrument.symbol.description) }

  var botPath: String { directory.path + "/bot.py" }

  /// The line that prepares a second terminal; nil if that needs none.
  private var setup: String? {
    var settings: [String] = []
    let folder = (try? Program.rialto.path()).map { URL(fileURLWithPath: $0).deletingLastPathComponent().path }
    // This terminal's PATH and TMPDIR say nothing about the next one's.
    if let folder, !Self.systemFolders.contains(folder) { settings.append("PATH=\(folder.quotedForShell):\"$PATH\"") }
    if (try? ClusterDirectory.local.path) != directory.path || ProcessInfo.processInfo.environment["TMPDIR"] != nil {
      settings.append("\(ClusterDirectory.variable)=\(directory.path.quotedForShell)")
    }
    return settings.isEmpty ? nil : "export " + settings.joined(separator: " ")
  }

  /// The smallest majority, and the rest.
  private var partition: String {
    let (names, majority) = (ClusterDirectory.names(nodes), nodes / 2 + 1)
    return names[..<majority].joined(separator: ",") + "/" + names[majority...].joined(separator: ",")
  }

  private var suggestions: [(name: String, title: String, commands: [String])] {
    let order = """
      q="symbol=\(symbol)&side=BUY&type=MARKET&quoteOrderQty=100&timestamp=$(date +%s)000"; \
      curl -sSw '\\n' -H 'X-MBX-APIKEY: demo-7' http://\(http)/api/v3/order \
      -d "$q&signature=$(printf %s "$q" | openssl dgst -sha256 -hmac demo-7 -r | cut -c-64)"
      """
    let depth = "curl -sSw '\\n' 'http://\(http)/api/v3/depth?symbol=\(symbol)&limit=3'"
    return (setup.map { [("setup", "In a second terminal, first", [$0])] } ?? []) + [
      ("http", "Read the book, and buy \(first.base) for 100 \(first.quote) with a signed order", [depth, order]),
      ("funds", "Follow the money", ["rialto funds show --account 7", "rialto funds audit"]),
      ("bot", "Run a small trading bot that you can copy and edit", ["python3 \(botPath.quotedForShell)"]),
      (
        "faults", "Break a node while the markets keep trading",
        [
          "rialto cluster kill n2; sleep 8; rialto cluster restart n2",
          "rialto cluster partition \(partition); sleep 8; rialto cluster heal",
          "rialto cluster corrupt n1 --kind bitflip-book",
        ]
      ),
    ]
  }

  private var terms: [[StyledText]] {
    let allowance = bank.allowance.map { amount, asset in
      "\(UInt128(amount.description)?.grouped ?? amount.description) \(asset)"
    }
    var rows: [[StyledText]] = [
      [
        "Markets",
        "\(symbols.joined(separator: ", ")); fees \(DemoMarket.makerFee) maker, \(DemoMarket.takerFee) taker",
      ]
    ]
    if let playback {
      let speed = playback.speed == 1 ? "" : ", \(playback.speed.grouped) times as fast"
      rows.append(["Trading", "begins at \(playback.beginningText)"])
      rows.append(["Start", "\(playback.from.timeText) plays at \(playback.start.timeText)\(speed)"])
      rows.append(["End", "\(playback.end.timeText); then the demo prints your results"])
    }
    if bank.markets.contains(where: { $0.path == nil }) {
      let place = playback == nil ? "" : "in a random market, "
      rows.append(["Band", "\(place)an order fills at most \(DemoMarket.bandPercent) % worse than the last trade"])
    }
    if hasFaults {
      rows.append(["Faults", "bots get 429, 503, -1007 and closed streams; a report follows at the end"])
    }
    let accounts = "\(DemoBank.accounts.lowerBound) to \(DemoBank.accounts.upperBound)"
    return rows + [["Accounts", "\(accounts), each with \(allowance.joined(separator: ", "))"]]
  }

  var lines: [StyledText] {
    let access: [[StyledText]] = [
      ["Page", StyledText("http://\(http)/", .bold)],
      ["Cluster", "http://\(http)/#cluster to watch the nodes gossip, split and heal"],
      ["Operator", "http://\(http)/#operator to freeze accounts, set fees and bands"],
      ["API", "Binance Spot at that address; key and secret demo-7 for account 7"],
      ["FIX 4.4", "\(fix); QuickFIX settings: \(initiator.path)"],
    ]
    let remarks: [[StyledText]] = initiator.remarks.map { ["", StyledText($0)] }
    let facts = access + remarks + terms
    let end = playback == nil ? "deletes its files" : "prints your results"
    return [StyledText("An exchange on \(nodes) nodes is running.", .bold) + " Ctrl-C ends it and \(end)."]
      + StyledText.table(facts, [.left, .left]).map { "  " + $0 } + [""]
      + suggestions.flatMap { [StyledText($0.title + ":", .green)] + $0.commands.map { StyledText("  " + $0) } } + [""]
  }

  func json() throws -> JSONLine {
    var commands = JSONLine()
    for suggestion in suggestions { commands.add(suggestion.name, suggestion.commands) }
    var line = JSONLine([
      "http": http.description, "fix": fix.description, "fix_settings": initiator.path,
      "directory": directory.path, "pid": getpid(),
      "nodes": try directory.running().map(\.json), "markets": symbols,
      "accounts": Array(DemoBank.accounts), "commands": commands,
    ])
    line.add(present: ["from_ms": playback?.from, "start_ms": playback?.start, "end_ms": playback?.end])
    line.add(present: ["trading_from_ms": playback?.beginning])
    return line
  }

  /// A bot that needs nothing but Python, and knows no address but the demo's.
  var bot: String {
    let (tick, lot) = (first.instrument.tick, first.instrument.lot)
    let quantity = Amount(lots: UInt128(max(Amount(near: 300 / first.price).units / lot.units, 1)), of: lot) ?? .zero
    return #"""
      """A market maker for `rialto demo`. Copy this file before you change it: the demo deletes its own.

      The same calls work with ccxt, python-binance or freqtrade; see docs/bots.md.
      """

      import hmac
      import http.client
      import json
      import sys
      import time
      import uuid
      from decimal import Decimal
      from typing import Any
      from urllib.parse import urlencode

      ADDRESS, KEY, SYMBOL, QUANTITY = "\#(http)", "demo-8", "\#(symbol)", "\#(quantity)"


      def send(method: str, path: str, signed: bool, parameters: dict[str, object]) -> tuple[int, int, Any]:
          """Returns the HTTP status, the seconds to wait before a retry, and the body."""
          query = urlencode(parameters)
          if signed:
              query += f"&timestamp={time.time_ns() // 1_000_000}"
              query += "&signature=" + hmac.new(KEY.encode(), query.encode(), "sha256").hexdigest()
          connection = http.client.HTTPConnection(ADDRESS, timeout=15)
          connection.request(method, f"{path}?{query}", headers={"X-MBX-APIKEY": KEY})
          response = connection.getresponse()
          answer = json.load(response)
          connection.close()
          return response.status, int(response.getheader("Retry-After", "1")), answer


      def call(method: str, path: str, signed: bool = True, **parameters: object) -> Any:
          """For requests that may take effect twice without harm. Returns None if an order does not exist."""
          for _ in range(5):
              status, seconds, answer = send(method, path, signed, parameters)
              if status == 200:
                  return answer
              if answer["code"] == -2013:
                  return None
              if status != 429 and status < 500:
                  break
              print(f"{answer['msg']} Resending in {seconds} s.", flush=True)
              time.sleep(seconds)
          raise RuntimeError(answer["msg"])


      def place(**terms: str) -> None:
          """Places an order once. Its id alone cannot ensure that: Binance accepts the id of a filled order again."""
          name = uuid.uuid4().hex
          order: dict[str, object] = {"symbol": SYMBOL, "newClientOrderId": name, "recvWindow": 2_000, **terms}
          for _ in range(5):
              status, seconds, answer = send("POST", "/api/v3/order", True, order)
              if status == 200:
                  return
              if status == 429:
                  print(f"{answer['msg']} Resending in {seconds} s.", flush=True)
                  time.sleep(seconds)
              elif status >= 500:
                  # After any 5XX the order may exist, or may still arrive until its recvWindow has passed.
                  print(f"{answer['msg']} Querying the order in 2 s.", flush=True)
                  time.sleep(2)
                  if call("GET", "/api/v3/order", symbol=SYMBOL, origClientOrderId=name):
                      return
              else:
                  break
          raise RuntimeError(answer["msg"])


      def quote() -> None:
          """Replaces the bot's orders with a bid and an ask just inside the best prices."""
          # If the bot dies, the exchange cancels its orders.
          call("POST", "/rialto/v1/cancelAfter", timeout=5_000)
          if call("GET", "/api/v3/openOrders", symbol=SYMBOL):
              call("DELETE", "/api/v3/openOrders", symbol=SYMBOL)
          best = call("GET", "/api/v3/ticker/bookTicker", signed=False, symbol=SYMBOL)
          tick = Decimal("\#(tick.decimal(Int64(1)))")
          for side, price in ("BUY", Decimal(best["bidPrice"]) + tick), ("SELL", Decimal(best["askPrice"]) - tick):
              place(side=side, type="LIMIT_MAKER", price=f"{price:f}", quantity=QUANTITY)


      def main() -> None:
          print(f"Quoting {QUANTITY} on both sides of {SYMBOL} with key {KEY}. Ctrl-C stops.", flush=True)
          seen = max((fill["id"] for fill in call("GET", "/api/v3/myTrades", symbol=SYMBOL)), default=-1)
          while True:
              try:
                  for fill in call("GET", "/api/v3/myTrades", symbol=SYMBOL, fromId=seen + 1):
                      seen, verb = fill["id"], "bought" if fill["isBuyer"] else "sold  "
                      fee = f"{fill['commission']} {fill['commissionAsset']}"
                      print(f"{verb} {fill['qty']} at {fill['price']}, fee {fee}", flush=True)
                  quote()
              except (RuntimeError, TimeoutError) as error:
                  print(f"{error} Trying again.", flush=True)
              time.sleep(1)


      try:
          main()
      except KeyboardInterrupt:
          print("\nThe exchange cancels the bot's orders within five seconds.")
      except ConnectionError:
          sys.exit(f"No demo answers at {ADDRESS}.")

      """#
  }
}
