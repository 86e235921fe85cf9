import EventLog
import Foundation
import Gossip
import Membership
import OrderBook
import Primitives
import Wire

@testable import RialtoClient
@testable import TestSupport

/// The fuzzer's seed inputs: the output of our own encoders, and the bytes of the golden vectors.
struct Seeds {
  /// Canonical bytes of batches, those that no decoder accepts included.
  private let golden: [[UInt8]]
  /// Of the golden batches, each as one run.
  private let commands: [[EngineCommand]]
  private static let hash = Hash256(word0: 1, word1: 2, word2: 3, word3: 4)
  private static let signature = Signature(bytes: Array(repeating: 1, count: Signature.byteCount))!
  private static let randomMessagesPerFrame: UInt64 = 12

  init(goldenFolder: String) throws {
    let names = try FileManager.default.contentsOfDirectory(atPath: goldenFolder)
    golden = try names.filter { $0.hasSuffix(".txt") }.sorted().flatMap { name in
      Self.vectors(try String(contentsOfFile: "\(goldenFolder)/\(name)", encoding: .utf8))
    }
    commands = golden.compactMap { bytes in
      let sealed = SealedBatch(bytes: bytes, view: 0, signature: Self.signature)
      guard let batch = try? Batch.decode(sealed, previous: .zero, SHA256()) else { return nil }
      let commands = batch.entries.compactMap { entry -> EngineCommand? in
        if case .command(let command) = entry.payload { command } else { nil }
      }
      return commands.isEmpty ? nil : commands
    }
  }

  /// The digits on the indented lines below each line `bytes`.
  private static func vectors(_ text: String) -> [[UInt8]] {
    var found: [[UInt8]] = []
    var digits: String?
    for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
      if let open = digits, line.hasPrefix("  ") {
        digits = open + line.dropFirst(2)
      } else {
        if let digits, let bytes = [UInt8](hex: digits) { found.append(bytes) }
        digits = line == "bytes" ? "" : nil
      }
    }
    return found
  }

  func inputs(of target: FuzzTarget) -> [[UInt8]] {
    switch target.name {
    case "batch": golden
    case "command": commands.map(Self.encode)
    case "ledger": (commands + [Self.trading, Self.protecting, Self.queueing, Self.replacing]).map(Self.encode)
    case "peer": (peerMessages + writerMessages).map { [$0.frameType] + $0.body } + archiveFrames
    case "snapshot": snapshotParts
    // A batch of one byte, the end of a log, and a record.
    case "journal": [[1, 0, 1, 1, 0] + [UInt8](repeating: 3, count: 112) + [1, 9, 1, 2, 5, 1, 1, 97, 1, 98, 0]]
    case "vector": [[0, 0], [1, 7, 0], [3, 1, 0, 0x80, 1, 2, 5, 6]]
    case "fix": FIXChecks.seeds
    case "frame": frameStreams
    case "hello": handshakeMessages
    case "handshake": handshakes
    case "request": requests.map(Self.frame)
    case "message": messages.map(Self.frame)
    case "money": moneyMessages
    case "question": RandomInspections.seeds { $0.query().bytes }
    case "inspection": RandomInspections.seeds { $0.answer().bytes }
    case "session": sessions
    case "flow": flows
    case "recording": TextChecks.recordings.map { Array($0.utf8) }
    case "decimal": decimals
    case "text": texts
    case "genesis": genesisFiles
    default: []
    }
  }
}

// MARK: - Members

extension Seeds {
  private static func encode(_ commands: [EngineCommand]) -> [UInt8] {
    var writer = ByteWriter()
    var context = CommandContext()
    for command in commands { writer.write(command: command, &context) }
    return writer.bytes
  }

  private var peerMessages: [PeerMessage] {
    let head = Head(sequence: 300, hash: Self.hash)
    let range = LogRange(origin: OriginIndex(1), from: 1, through: 200)
    let address = AddressRecord(
      origin: OriginIndex(1), bootMilliseconds: 5, address: "127.0.0.1:80", signature: Self.signature)
    let digest = Digest(
      view: 1, finalStamp: Stamp(99), checkpointNumber: 2, checkpointHash: Self.hash, appliedHash: Self.hash,
      bookHash: Self.hash, isAnswer: true)
    let batch = SealedBatch(bytes: golden.first ?? [], view: 1, signature: Self.signature)
    return golden.prefix(40).map { .batch(SealedBatch(bytes: $0, view: 1, signature: Self.signature)) } + [
      .proof(
        Equivocation(origin: OriginIndex(1), sequence: 3, before: Self.hash, batch, batch, SHA256())),
      .heartbeat(Heartbeat(view: 0, speaker: nil, beat: nil, acks: [])),
      .heartbeat(
        Heartbeat(
          view: 300, speaker: OriginIndex(1), beat: Beat(promise: Stamp(1 << 40), head: head),
          acks: [Ack(origin: OriginIndex(2), head: head)])),
      .heartbeat(
        Heartbeat(
          view: 3, speaker: OriginIndex(1), beat: nil, acks: [],
          clock: ClockReading(wallMilliseconds: 1_700_000_000_000),
          unheard: [OriginIndex(0), OriginIndex(300)], wantsSignature: true, awaited: Stamp(1 << 40))),
      .word(
        SignedHeartbeat(
          heartbeat: Heartbeat(
            view: 300, speaker: OriginIndex(1), beat: Beat(promise: Stamp(1 << 40), head: head),
            acks: [Ack(origin: OriginIndex(2), head: head)], clock: ClockReading(wallMilliseconds: 1_700_000_000_000)),
          signature: Self.signature)),
      .announce(Announcement([range, range], number: 300, losesFrames: true)), .request(range),
      .digest(digest), .vector(VersionVector([1, 0, 300])),
      .addresses([address, address]), .served(origin: OriginIndex(65_535), through: 1 << 63),
      .prune([OriginIndex(0), OriginIndex(300)]), .archive(.request(first: 300)), .archive(.pages(first: 300, [])),
      .graft([OriginIndex(0), OriginIndex(300)]), .release,
      .logs(ActiveLogs(originCount: 301, ends: [Dot(origin: OriginIndex(300), sequence: 5)])),
      .tally(
        Tally(
          view: 3, turn: 300, heard: MemberSet(first: 128), awaited: Stamp(900),
          beats: [WriterBeat(writer: OriginIndex(300), promise: Stamp(800), sequence: 5)],
          acks: [
            SharedAck(
              Ack(origin: OriginIndex(300), head: Head(sequence: 5, hash: Self.hash)), by: MemberSet(position: 70))
          ])),
      .snapshot(.query), .snapshot(.request(hash: Self.hash, offset: UInt64(Limits.snapshotPieceBytes))),
      .snapshot(.piece(hash: Self.hash, offset: 0, bytes: [1, 2, 3])),
      .snapshot(.compacted(origin: OriginIndex(2), through: 300)),
      .snapshot(
        .offer([SnapshotInfo(number: 9, checkpointHash: Self.hash, entries: 5, byteCount: 7, hash: Self.hash)])),
    ]
  }

  private var writerMessages: [PeerMessage] {
    let acked = Dot(origin: OriginIndex(4), sequence: 300)
    var order = Order(
      instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(1), side: .buy, priceTicks: 100,
      quantityLots: 5)
    order.firstDot = Dot(origin: OriginIndex(9), sequence: 5)
    let cancel = Cancel(account: AccountID(1), target: .dot(order.firstDot))
    let voids = VoidCommands([
      VoidCommands.Item(stamp: Stamp(1 << 40), command: .cancel(cancel)),
      VoidCommands.Item(stamp: Stamp(1 << 40), command: .order(order)),
    ])
    return [
      .version(.writers), .recall(Recall(rules: .writers, view: 7, acks: [acked])),
      .offer(OfferToWrite(view: 7, token: StoreToken(5), probationMicroseconds: 1_000_000)), .voids(voids),
    ]
  }

  /// A page of the archive of origins, and an `accept` of a view that names writers and an archive.
  private var archiveFrames: [[UInt8]] {
    let hash = [UInt8](repeating: 3, count: 32)
    // Key, incarnation, name, base.
    let origin: [UInt8] = hash + [0, 1, 97, 0]
    let page: [[UInt8]] = [[0x36, 0, 1], [0], origin, [1], origin, [2], origin, [3], origin]
    let accept: [[UInt8]] = [
      // Type, sender, signature, view, ballot.
      [0x23, 0, 4], hash, hash, [1], [1, 0],
      // Number, one member with its token, one listed origin, floor, flags.
      [2], [1, 4], [1, 0, 0, 0, 0, 0, 0, 0], [1], origin, [0], [6],
      // Rules, one writer, one page with its hash, the place of the listed origin.
      [2], [1, 4], [1], hash, [4],
    ]
    return [Array(page.joined()), Array(accept.joined())]
  }
}

extension Seeds {
  /// Books of the golden entries, one after another, where they are commands; a list of checkpoints; a name.
  private var snapshotParts: [[UInt8]] {
    var parts: [[UInt8]] = []
    for (seed, run) in commands.enumerated() {
      var engine = MatchingEngine()
      var tape = EventTape()
      let symbol = Symbol("BTC-USD")
      let first = symbol.map { [EngineCommand.instrument(Instrument(symbol: $0))] } ?? []
      for (index, command) in (first + run + resting(seed)).enumerated() {
        engine.apply(
          command, at: Dot(origin: OriginIndex(0), sequence: UInt64(index) + 1),
          stamp: Stamp(milliseconds: 1_700_000_000_000 + UInt64(index)), into: &tape)
      }
      var out = PieceWriter(pieceBytes: 4_096)
      engine.write(to: &out)
      parts.append([0] + out.finish().flatMap { $0 })
    }
    for run in [Self.trading, Self.protecting, Self.queueing, Self.replacing] {
      parts.append([0] + LedgerChecks.bytes(of: LedgerChecks.engine(after: run)))
    }
    var list = CheckpointList()
    for number in [UInt64(3), 4, 9, 200] {
      list.append(
        Checkpoint(
          number: number, previous: Self.hash, bookHash: Self.hash, logHash: Self.hash, fillsHash: Self.hash,
          fills: number, SHA256()))
      var writer = ByteWriter()
      list.write(to: &writer)
      parts.append([1] + writer.bytes)
    }
    var writer = ByteWriter()
    SnapshotInfo(number: 60, checkpointHash: Self.hash, entries: 1_000, byteCount: 99, hash: Self.hash)
      .write(to: &writer)
    return parts + [[2] + writer.bytes]
  }

  /// After the opening of `LedgerChecks`: fills with fees, locks, a payment, a deadline and a halt.
  private static var trading: [EngineCommand] {
    let (instrument, account) = (Dot(origin: OriginIndex(0), sequence: 1), AccountID(7))
    return [
      .order(Order(instrument: instrument, account: .fees, side: .sell, priceTicks: 100, quantityLots: 40)),
      .order(Order(instrument: instrument, account: account, side: .buy, priceTicks: 90, quantityLots: 5)),
      .order(
        Order(
          instrument: instrument, account: account, side: .buy, type: .stop, priceTicks: 0, quantityLots: 5,
          stopPriceTicks: 100)),
      .order(Order(instrument: instrument, account: account, side: .buy, quoteValue: 750)),
      .transfer(Transfer(.payment(to: AccountID(8)), Amount(units: 9), Asset("USD")!, account: account, id: .init(1))),
      .cancelAfter(CancelAfter(account: account, milliseconds: 600)), .tick,
      .change(InstrumentChange(instrument: instrument, status: .cancelOnly, minNotional: Amount(units: 5))),
    ]
  }

  /// Likewise: a trade triggers more stops than a budget of one step lets in, and a tick serves one of them in part.
  private static var queueing: [EngineCommand] {
    func order(_ side: Side, lots: Int64, stop: Int64 = 0) -> EngineCommand {
      .order(
        Order(
          instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(7), side: side,
          type: stop == 0 ? .limit : .stopLimit, priceTicks: 100, quantityLots: lots, stopPriceTicks: stop))
    }
    let (bid, stop) = (order(.buy, lots: 5), order(.sell, lots: 10, stop: 100))
    let budget = StepBudget(slicedSteps: 1, stepsMax: 1)
    return [.adoptRules(.budgets(budget)), bid, bid, bid, stop, stop, order(.sell, lots: 5), .tick]
  }

  /// Likewise: replacements that succeed, are rejected and are void, and the first entry of one more.
  private static var replacing: [EngineCommand] {
    func dot(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(0), sequence: sequence) }
    func bid(lots: Int64) -> Order {
      Order(instrument: dot(1), account: AccountID(7), side: .buy, priceTicks: 100, quantityLots: lots)
    }
    func replacement(of sequence: UInt64) -> Replacement {
      Replacement(Cancel(account: AccountID(7), target: .dot(dot(sequence))))
    }
    var (void, copy) = (replacement(of: 9), bid(lots: 7))
    (void.firstDot, copy.firstDot) = (
      Dot(origin: OriginIndex(9), sequence: 5), Dot(origin: OriginIndex(9), sequence: 6)
    )
    let groups: [[EngineCommand]] = [
      [.adoptRules(.newest), .order(bid(lots: 5))], replacement(of: 7).commands(placing: bid(lots: 6)),
      replacement(of: 9).commands(placing: bid(lots: 0)), void.commands(placing: copy), [.replace(replacement(of: 9))],
    ]
    return Array(groups.joined())
  }

  /// Likewise: a trailing stop, a list of each kind, trades that move and release them, and half of one more list.
  private static var protecting: [EngineCommand] {
    func order(_ side: Side, limit: Int64 = 0, stop: Int64? = nil, _ protection: Protection = Protection()) -> Order {
      var order = Order(
        instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(7), side: side,
        type: stop == nil ? .limit : .stop, priceTicks: limit, quantityLots: 5, stopPriceTicks: stop ?? 0)
      order.protection = protection
      return order
    }
    let trailing = order(.sell, stop: 0, Protection(trailingBasisPoints: 500))
    let takeProfit = order(.sell, stop: 120, Protection(isTakeProfit: true))
    var oco = OrderList.oco(takeProfit, order(.sell, stop: 80))
    (oco.clientID, oco.clientTimeMilliseconds) = (ClientOrderID(1), 1_700_000_000_000)
    let lists = [
      oco, .oto(order(.buy, limit: 90), then: trailing),
      .otoco(order(.buy, limit: 100), then: takeProfit, or: trailing),
    ]
    let trades = [order(.sell, limit: 100), order(.sell, limit: 103), order(.buy, limit: 103)]
    return [.adoptRules(.shares), .order(trailing)] + lists.flatMap(\.commands) + trades.map { .order($0) }
      + lists[2].commands.prefix(2)
  }

  /// Orders of the kinds that stay.
  private func resting(_ seed: Int) -> [EngineCommand] {
    let instrument = Dot(origin: OriginIndex(0), sequence: 1)
    func order(_ change: (inout Order) -> Void) -> EngineCommand {
      var order = Order(
        instrument: instrument, account: AccountID(UInt64(seed % 3)), side: .buy, priceTicks: 100, quantityLots: 5)
      change(&order)
      return .order(order)
    }
    return [
      order { _ in },
      order {
        $0.quantityLots = 40
        $0.displayLots = 4
        $0.clientOrderID = ClientOrderID(UInt64(seed))
        $0.clientTimeMilliseconds = 1_700_000_000_000
      },
      order {
        $0.side = .sell
        $0.priceTicks = 120
        $0.timeInForce = .goodTillDate
        $0.expiry = Stamp(milliseconds: 1_800_000_000_000)
      },
      order {
        $0.type = .stopLimit
        $0.stopPriceTicks = 150
      },
      order { $0.firstDot = Dot(origin: OriginIndex(9), sequence: 5) },
      order {
        $0.quantityLots = 40
        $0.displayLots = 4
        $0.clientOrderID = ClientOrderID(UInt64(seed))
        $0.clientTimeMilliseconds = 1_700_000_000_000
        $0.firstDot = Dot(origin: OriginIndex(9), sequence: 6)
      },
      .cancel(Cancel(account: AccountID(3), target: .client(ClientOrderID("later") ?? .none))),
    ]
  }
}

// MARK: - The wire

extension Seeds {
  private var frameStreams: [[UInt8]] {
    let stream: [UInt8] =
      .frame(type: 1, body: []) + .frame(type: 0x20, body: [1, 2, 3]) + .frame(type: 3, body: Array(0..<60))
    return [0, 1, 2, 3].map { [$0, 77] + stream } + [
      [3, 250] + stream + .frame(type: 4, body: Array(repeating: 1, count: 900))
    ]
  }

  private static let nonce = Array("rialto.2features".utf8) + Array(repeating: UInt8(9), count: 16)

  private static func memberHello(_ address: String) -> Hello {
    let key = WireChecks.GuessableSignatures(WireChecks.peerKeyByte).publicKey
    return Hello(
      clusterID: WireChecks.clusterID, nonce: nonce,
      sender: .member(publicKey: key, boot: 8, listenAddress: address))
  }

  private static func clientHello(_ cluster: Hash256) -> Hello {
    Hello(clusterID: cluster, nonce: nonce, sender: .client(account: 300, name: "desk"))
  }

  private static let welcome = Welcome(nodeName: "n1", origin: OriginIndex(300), stamp: Stamp(1 << 50))

  private var handshakeMessages: [[UInt8]] {
    let hellos = [Self.memberHello("[::1]:80"), Self.memberHello(""), Self.clientHello(.zero)]
    return hellos.map { [0] + $0.body } + [
      [1] + Self.welcome.body, [2] + Refusal(.busy, "try later").body,
      [2, 77] + Refusal(.busy, "new").body.dropFirst(),
    ]
  }

  private var handshakes: [[UInt8]] {
    func part(_ frame: HandshakeFrame, _ body: [UInt8]) -> [UInt8] { [frame.rawValue, UInt8(body.count)] + body }
    let hello = part(.hello, Self.memberHello("n1:80").body)
    let proof = part(.proof, Self.signature.bytes)
    let welcome = part(.welcome, Self.welcome.body)
    let refusal = part(.refusal, Refusal(.notReady, "starting").body)
    let (whole, refused) = (hello + proof + welcome, hello + refusal)
    let members = WireChecks.Party.allCases.flatMap { party in [[party.rawValue] + whole, [party.rawValue] + refused] }
    let features: [UInt8] = [Features.frameType, UInt8(Features.client.bytes.count)] + Features.client.bytes
    let clients = [WireChecks.Party.client, .clientOfAnyCluster].map { [$0.rawValue] + whole + features }
    return members + clients + [[WireChecks.Party.responder.rawValue] + part(.hello, Self.clientHello(.zero).body)]
  }
}

// MARK: - Clients

extension Seeds {
  /// Type and body of the first frame.
  private static func frame(_ bytes: [UInt8]) -> [UInt8] { Array(bytes.dropFirst(Frame.headerByteCount - 1)) }

  private static func bytes(_ message: Response) -> [UInt8] {
    var writer = ByteWriter()
    message.write(to: &writer)
    return writer.bytes
  }

  /// As `ShortFrame` reads it.
  private static func short(_ message: Response) -> [UInt8] {
    let (type, body) = (bytes(message)[Frame.headerByteCount - 1], bytes(message).dropFirst(Frame.headerByteCount))
    return [type, UInt8(body.count)] + body
  }

  private var requests: [[UInt8]] {
    let random = (0..<Self.randomMessagesPerFrame).flatMap { seed in
      var messages = RandomMessages(seed: seed)
      return ClientFrame.allCases.compactMap { messages.request($0) }
    }
    let submits = commands.map { Request.submit(SubmitRequest(firstRequest: 1, commands: $0)) }
    return (random + submits).map { request in
      var writer = ByteWriter()
      request.write(to: &writer)
      return writer.bytes
    }
  }

  private var messages: [[UInt8]] {
    (0..<Self.randomMessagesPerFrame).flatMap { seed in
      var messages = RandomMessages(seed: seed)
      return ClientFrame.allCases.compactMap { messages.message($0).map(Self.bytes) }
    }
  }

  /// What an engine answers after `trading`.
  private var moneyMessages: [[UInt8]] {
    let engine = LedgerChecks.engine(after: Self.trading)
    let (account, stamp, balances) = (AccountID(7), Stamp(1 << 50), engine.allBalances)
    let records = (0..<engine.transferCount).compactMap { engine.transfer(number: $0) }
    let point = LedgerPoint(key: engine.newestKey, entries: 9, fills: 2)
    var page = MovementPage()
    page.movements = balances.map { AccountStatement.Movement(stamp, .fee, $0.asset, $0.free, isCredit: true) }
    let queries: [MoneyQuery] = [
      .movements(MovementRange(account: account, after: MovementPosition(stamp), before: stamp, point: point)),
      .totals(account), .externalTransfers(ExternalTransferSearch(account: account, isDeposit: true)),
      .listings(after: .none, .final), .funds(account, after: Asset("BTC"), .tentative),
      .conditions(account, instrument: .none, .final),
      .transfer(TransferID(1), owner: account), .transfers(account, before: 9, count: 5), .audit(after: nil),
      .transfer(TransferID(1), owner: nil, of: account),
    ]
    let answers: [MoneyAnswer] = [
      .totals(LedgerTotals(point: point, finalThrough: stamp, totals: balances.map { .init($0.asset, $0.free) })),
      .movements(page), .externalTransfers(records, total: 9), .historyBegins(stamp, lasting: stamp),
      .listings(engine.listings), .funds(AccountFunds(account: account, stamp: stamp, balances: balances)),
      .conditions(OrderConditions(of: account, in: engine.listings.first?.dot ?? .none, engine)),
      .transfer(records.last), .transfers(TransferPage(records: records, next: 3)),
      .audit(FundsAudit(stamp: stamp, assets: engine.auditFunds())),
    ]
    let funds: [UInt8] = [2] + FundsUpdate(stamp: stamp, balances: balances, transfers: records).bytes
    let catalog: [UInt8] =
      [3] + CatalogUpdate(listings: engine.listings, assets: engine.assets, isTruncated: true).bytes
    var change = AdminEntry(number: 1, entry: .none, stamp: stamp, action: "set-account")
    (change.author, change.terms) = (KeyName(label: "alice", fingerprint: "0123abcd"), "frozen=yes")
    let changes: [UInt8] = [4] + AdminPage(entries: [change]).bytes
    return queries.map { [0] + $0.bytes } + answers.map { [1] + $0.bytes } + [funds, catalog, changes]
  }

  /// Answers to what the session of the check has asked: see `ClientChecks`.
  private var sessions: [[UInt8]] {
    let symbol = Symbol("BTC-USD")!
    let level = MarketLevel(priceTicks: 5, quantityLots: 7, orders: 1)
    let change = MarketChange(
      subscription: 1, symbol: symbol, sequence: 8, levels: [.init(side: .buy, level: level)])
    let dot = Dot(origin: OriginIndex(1), sequence: 5)
    let refusal = RequestRefusal(.busy, "later")
    let accepted = Self.short(
      .accepted([AcceptedRun(firstRequest: 2, firstDot: dot, stamps: [Stamp(7), Stamp(8), Stamp(9)])]))
    let subscribed = Self.short(.answer(request: 1, .subscribed))
    let snapshot = Self.short(
      .marketSnapshot(
        MarketSnapshot(
          subscription: 1, symbol: symbol, sequence: 7, bookHash: .zero, sides: MarketSides(bids: [level]))))
    let update = OrderUpdate(entry: dot, state: .open, openLots: 5)
    let rest =
      Self.short(.answer(request: 5, .status(json: "{}"))) + Self.short(.pong(nonce: 1))
      + Self.short(.updates([update])) + Self.short(.goodbye("bye"))
    let refused = Self.short(.refused(RefusedRun(firstRequest: 2, count: 3, refusal: refusal)))
    return [
      subscribed + snapshot + Self.short(.marketChange(change)) + accepted + rest,
      accepted + Self.short(.refused(RefusedRun(firstRequest: 1, refusal: refusal))) + rest,
      refused + rest, subscribed + snapshot + snapshot + Self.short(.marketChange(change)) + refused,
      subscribed + Self.short(.marketChange(change)) + accepted,
      // Answers to what was never asked; numbers that long are hard to come by.
      Self.short(.answer(request: 1 << 63, .subscribed)),
      Self.short(.refused(RefusedRun(firstRequest: 1 << 63, count: 300, refusal: refusal))),
      Self.short(.accepted([AcceptedRun(firstRequest: 1 << 63, firstDot: dot, stamps: [Stamp(1 << 63)])])),
    ]
  }
}

// MARK: - Text

extension Seeds {
  private var flows: [[UInt8]] {
    [
      """
      op,id,side,price,qty
      L,1,B,100,5
      M,2,S,,7
      I,3,S,-4611686018427387904,1
      F,4,B,101,4611686018427387904
      R,1,,99,3
      C,1,,,

      """,
      """
      \u{feff}op,id,side,price,qty,account,tif,expire,display,stop,stp,post_only\r
      L,1,B,100,5,7,GTD,1000,2,90,cancel_newest,1\r
      M,2,S,,5,,FOK,,,105,decrement,false\r
      R,1,,99,3,7,,,,,,\r
      L,3,B,100,5,,IOC,,,,none,true\r
      L,4,B,1,1,,GTC,,0,0,cancel_both,0\r
      L,5,B,1,1,,,,,,cancel_oldest,\r
      \r

      """,
      "stop,qty,price,side,id,op\n5,1,2,S,3,L",
      "op,id,side,price,qty\nL,1,B,\u{1b}[31m,5\n",
    ].map { Array($0.utf8) }
  }

  /// In units of 1 and of 25, each of them with 0 to 18 decimals.
  private var decimals: [[UInt8]] {
    ["64250.25", "0.00000001", "7", "0.5", "46116860184273879.04", "1.", "12e3", "000120.500", "100000000000000000000"]
      .flatMap { text in
        [(0, 0), (2, 0), (8, 0), (18, 0), (2, 24), (0, 24)].map { scale, mantissa -> [UInt8] in
          [scale, mantissa] + Array(repeating: 0, count: 7) + Array(0..<7) + Array(repeating: 0, count: 9)
            + Array(text.utf8)
        }
      }
  }

  private var texts: [[UInt8]] {
    let texts = [
      ["BTC-USD", "A.B_C/9"], ["2-1841", "0-1", "4294967295-18446744073709551615"],
      ["127.0.0.1:80", "[::1]:65535", "n1.example:080"], ["my-order-7", "18446744073709551615", "007", ""],
      ["00ff", "AbCd", String(repeating: "5a", count: 32)], ["a é … 𝄞 👩‍👩‍👧", "short"],
    ]
    return texts.enumerated().flatMap { which, texts in texts.map { [UInt8(which), 9] + Array($0.utf8) } }
  }

  private var genesisFiles: [[UInt8]] {
    func member(_ name: String, _ digit: String) -> String {
      "{\"name\":\"\(name)\",\"public_key\":\"\(String(repeating: digit, count: 64))\","
        + "\"token\":\"000000000000000\(digit == "0" ? "f" : digit)\"}"
    }
    return [
      "{\"members\":[\(member("n1", "a"))]}", "{\"members\":[\(member("n1", "b")),\(member("n2", "0"))]}",
      "{ \"members\" : [\n\(member("\\u00e9", "1")), \(member("n1", "1"))\n] }", "{\"members\":[]}",
    ].map { Array($0.utf8) }
  }
}
