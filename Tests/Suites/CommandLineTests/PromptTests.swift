import Foundation
import TestSupport
import Testing

/// The prompt of `rialto peer`, through pipes and at a terminal.
@Suite(.takesTurns, .endsIfItHangs) struct PromptTests {
  /// Starts a peer whose whole input is there before its node is.
  private func peer(in terminals: Terminals, reading input: String) throws -> RialtoProcess {
    let file = UUID().uuidString
    try input.write(toFile: terminals.path + "/" + file, atomically: true, encoding: .utf8)
    return try terminals.start("rialto peer --every off < <(cat \(file))")
  }

  @Test func linesFromAPipeTradeAndTheirEndStopsNothing() async throws {
    let terminals = try Terminals()
    let buyer = try peer(
      in: terminals, reading: "\u{feff}# bids\n\n> buy 0.5 @ 60000\r\n  BUY  2@50000 id Low\ncancel Low\nBook\nhelp")
    try await buyer.prints("Ctrl-C leaves the cluster")
    #expect(buyer.output.contains(/bid +60000\.00 +0\.50* +1\nBTC-USD at n1/), "\(buyer.printed)")
    let seller = try peer(in: terminals, reading: "sell 0.2 market\nsell 1 @ 70000 until 60s\norders\npeers\n")
    try await seller.prints("peer  state\nn1    connected\nn2    this peer\n")
    #expect(seller.output.contains(/sell 0\.2 at market +0\.2 +filled/), "\(seller.printed)")
    #expect(seller.output.contains(/sell 1 at 70000\.00, gtd +0 +open/), "\(seller.printed)")
    try await buyer.prints("bought 0.2 at 60000.00 from n2, 0.3 left")
    // With `--every off` there are no other orders.
    let book = try await terminals.run("rialto book").output
    #expect(book.split(separator: "\n").count == 3 && book.contains(/bid +60000\.00 +0\.30* +1\n/), "\(book)")
    #expect(buyer.errors + seller.errors == "" && !buyer.output.contains("> "))
  }

  @Test func aRepeatedOrderIsExplainedAndListedOnce() async throws {
    let terminals = try Terminals()
    let peer = try peer(in: terminals, reading: "buy 1 @ 5 id x\nbuy 1 @ 5 id x\nsell 1 @ 5 post-only\norders\n")
    for text in ["an earlier order has the same name", "would have traded", "filled  status"] {
      try await peer.prints(text)
    }
    #expect(peer.output.matches(of: /buy 1 at 5\.00 +0 +open/).count == 1, "\(peer.printed)")
  }

  @Test func anOrderShowsItsTriggerOrWhyItIsInvalid() async throws {
    let terminals = try Terminals()
    let peer = try peer(in: terminals, reading: "sell 1 trail 150\nbuy 1 take-profit 50\nbuy 1 market post-only\n")
    for text in ["sell 1 at market, trail 1.5%", "buy 1 at market, take-profit 50.00", "do not go together"] {
      try await peer.prints(text)
    }
  }

  @Test func eachMistakeGetsOneLine() async throws {
    let mistakes = [
      ("bok", "did you mean `book`?"), ("\u{1b}[2J", "`help` lists them"), ("exit", "Ctrl-C leaves"),
      ("buy 1", "found the end of the line; try `buy 0.5 @ 60000`"), ("sell 1 @ 0.001", "in steps of 0.01"),
      ("buy 1 @ 5 account 7", "`rialto order place`"), ("buy 1 @ 5 of ETH-USD", "trades only BTC-USD"),
      ("buy 1 @ 5 after a", "is for scenarios"), ("cancel", "try `cancel 0-3`"), ("cancel 0-999", "0-999"),
      ("cancel nothing", "no open order has the id"), ("book ETH-USD", "try `book`"), ("random", "on or off"),
      ("b\0o\0o\0k\0", "as UTF-8"),
      ("buy 1 @ 5" + String(repeating: " ", count: 100_000) + "ioc", "at most 1,024 bytes"),
    ]
    let terminals = try Terminals()
    let peer = try peer(in: terminals, reading: mistakes.map { $0.0 + "\n" }.joined() + "orders\nrandom on\n")
    try await peer.prints("no orders yet\n")
    try await peer.trades()
    try await peer.prints("error: ", times: mistakes.count)
    let errors = peer.errors.split(separator: "\n")
    #expect(errors.count == mistakes.count && !peer.errors.contains("\u{1b}"), "\(peer.errors)")
    for (mistake, error) in zip(mistakes, errors) { #expect(error.contains(mistake.1), "\(error)") }
  }

  @Test(arguments: ["rialto peer <&-", "rialto peer 0>/dev/null", "rialto peer <."])
  func aPeerTradesWithoutAReadableInput(line: String) async throws {
    let terminals = try Terminals()
    let peer = try terminals.start(line)
    try await peer.trades()
    #expect(try await peer.interrupt().contains("n1 was the last peer") && peer.errors == "", "\(peer.printed)")
  }

  @Test func outputAppearsAboveAHalfTypedLine() async throws {
    let terminals = try Terminals()
    let terminal = try await PseudoTerminal(in: terminals)
    terminal.type("rialto peer --every 100ms --log-level debug\n")
    try await terminal.endsWith("> ")
    terminal.type("buy 7 @ 12")
    try await terminal.endsWith("> buy 7 @ 12")
    let other = try terminals.start("rialto peer --every 100ms")
    for text in ["debug: ", "order "] { try await terminal.shows(text, times: terminal.count(of: text) + 5) }
    try await terminal.endsWith("> buy 7 @ 12")
    #expect(!terminal.rows.dropLast().contains { $0.hasPrefix("> ") || $0.contains("@ 12") })
    terminal.type("4\u{7f}3\nrandom off\n\u{4}")
    for text in ["> buy 7 @ 123", ": buy 7 at 123.00", "random orders are off", "press Ctrl-C"] {
      try await terminal.shows(text)
    }
    other.signal(SIGKILL)
  }

  @Test func aPeerGivesUpTheTerminalInTheBackgroundAndResumesTheLine() async throws {
    let terminals = try Terminals()
    let terminal = try await PseudoTerminal(in: terminals)
    func tradesBesideTheShell(_ sum: Int) async throws {
      terminal.type("echo $((\(sum - 1) + 1))th\n")
      try await terminal.shows("\(sum)th")
      try await terminal.shows("order ", times: terminal.count(of: "order ") + 5)
      #expect(terminal.isCooked)
    }
    terminal.type("stty tostop; rialto peer --every 100ms &\n")
    try await terminal.shows("order ")
    try await tradesBesideTheShell(41)
    terminal.type("fg\n")
    try await terminal.endsWith("> ")
    terminal.type("pee")
    for round in 1...2 {
      try await terminal.endsWith("> pee")
      terminal.type("\u{1a}")
      try await terminal.shows("Stopped", times: round)
      #expect(terminal.isCooked)
      if round == 2 {
        terminal.type("bg\n")
        try await tradesBesideTheShell(42)
      }
      terminal.type("fg\n")
    }
    try await terminal.endsWith("> pee")
    terminal.type("rs\n")
    try await terminal.shows("this peer")
  }

  @Test(arguments: [SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGSEGV])
  func theTerminalIsRestoredAtTheEnd(signal: Int32) async throws {
    let terminals = try Terminals()
    let terminal = try await PseudoTerminal(in: terminals)
    terminal.type("ulimit -c 0; SWIFT_BACKTRACE=enable=no rialto peer --every off\n")
    try await terminal.shows("trading ")
    try await terminal.endsWith("> ")
    let pid = terminal.foreground
    try #require(pid > 1 && !terminal.isCooked)
    kill(pid, signal)
    try await eventually("the shell is back") { terminal.foreground != pid }
    #expect(terminal.isCooked)
  }
}
