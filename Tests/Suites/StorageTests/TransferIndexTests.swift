import EventLog
import Foundation
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Storage

/// The index by account finds the same transfers as a scan, and a part that it has lost hides none.
@Suite(.takesTurns) struct TransferIndexTests {
  private enum Event: CaseIterable {
    case kill, skip, fetch, rewind, loseRows, loseChunk, salvage, restore
  }

  /// Random transfers of a few accounts, with their outcomes from a real engine that soon forgets them.
  private struct Flow: ~Copyable {
    private var engine = MatchingEngine()
    private var generator: SeededGenerator
    private var sequences: [UInt64] = [0, 0, 0]
    private var stamp = Stamp(milliseconds: 1_700_000_000_000)

    init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    func seed(_ counts: HistoryCounts) -> HistorySeed {
      let bases = sequences.map { LogBase(head: Head(sequence: $0, hash: .zero), stamp: stamp) }
      return HistorySeed(bases: bases, counts: counts, book: engine)
    }

    mutating func run(_ entries: Int) -> AppliedRun {
      var run = AppliedRun()
      if sequences[0] == 0 {
        apply(.adoptRules(.version6(StepBudget(slicedSteps: 100, stepsMax: 1_000))), at: 0, &run)
        apply(.rememberTransfers(seconds: 10), at: 0, &run)
      }
      for _ in 0..<entries { apply(.transfer(transfer()), at: Int(generator.below(3)), &run) }
      return run
    }

    private mutating func apply(_ command: EngineCommand, at origin: Int, _ run: inout AppliedRun) {
      sequences[origin] += 1
      stamp = Stamp(milliseconds: stamp.milliseconds + generator.below(2_000) + 1)
      let dot = Dot(origin: OriginIndex(UInt32(origin)), sequence: sequences[origin])
      var tape = EventTape()
      engine.apply(command, at: dot, stamp: stamp, into: &tape)
      run.append(dot: dot, entry: Entry(stamp: stamp, payload: .command(command)), events: tape.all)
    }

    private mutating func transfer() -> Transfer {
      let accounts = [AccountID(.max), AccountID(.max), AccountID(0), AccountID(1), AccountID(2)]
      let (account, payee) = (accounts[Int(generator.below(5))], accounts[Int(generator.below(5))])
      let kinds: [Transfer.Kind] = [.deposit, .withdrawal, .payment(to: payee), .payment(to: payee)]
      let name = generator.below(30) + 1
      let ids = [TransferID(name), TransferID(.max - name), TransferID("00\(name)")!, TransferID("payment-\(name)")!]
      return Transfer(
        kinds[Int(generator.below(4))], Amount(units: generator.chance(1, of: 8) ? 1_000 : 1),
        Asset(generator.chance(1, of: 4) ? "BTC" : "USD")!, account: account, id: ids[Int(generator.below(4))])
    }
  }

  /// A store with tiny chunks, and a peer that has every transfer.
  private final class Tables {
    private let peerDirectory: TemporaryDirectory
    private let peer: Store
    private(set) var directory: TemporaryDirectory
    private(set) var store: Store
    private var flow: Flow
    var generator: SeededGenerator

    init(seed: UInt64) throws {
      (directory, peerDirectory) = (try TemporaryDirectory(), try TemporaryDirectory())
      (store, peer) = (try directory.open(), try peerDirectory.open())
      flow = Flow(seed: seed)
      generator = SeededGenerator(seed: seed)
      store.history.index.sizes = .tiny
    }

    @discardableResult func write(_ entries: Int) throws -> AppliedRun {
      let run = flow.run(entries)
      for store in [store, peer] { try store.history.writeHistory(run) }
      return run
    }

    func check(_ note: Comment) throws {
      try Store.openReadOnly(directory: directory.path).checkTransferReads(&generator, note)
    }

    func flaws() throws -> [String] {
      let held = try Store.openReadOnly(directory: directory.path, holdingStill: true)
      return try held.indexFlaw(comparingTransfers: true).map { [$0.name] } ?? []
    }

    func undergo(_ event: Event) throws {
      let database = store.file.database
      switch event {
      case .kill: try open(directory.copyLive())
      case .skip:
        try peer.history.writeHistory(flow.run(Int(generator.below(200))))
        let seed = flow.seed(peer.reader.counts())
        try store.file.write { try store.history.skipHistory(to: seed, CheckpointList(), isBookWrong: false) }
        store.reader.restartHistory(at: seed.state)
      case .fetch:
        while let gap = try store.history.findTransferGaps().first {
          let rows = try peer.reader.transfers(downFrom: gap.upperBound, count: min(gap.count, 40))
          try #require(try store.history.adopt(rows))
          try store.history.extendIndex()
        }
      case .rewind:
        let seed = flow.seed(peer.reader.counts())
        let run = try write(20)
        _ = try store.history.rewindHistory(to: seed)
        try check("rolled back")
        try store.history.writeHistory(run)
      case .loseRows:
        try database.run("DELETE FROM transfers WHERE number % 17 = 3 AND number < (SELECT max(number) FROM transfers)")
        _ = try store.history.findTransferGaps()
      case .loseChunk:
        try database.run("DELETE FROM index_chunks WHERE list = 3 AND id % 2 = 0")
        try check("a lost chunk")
        try store.history.completeIndex()
        _ = try store.history.findTransferGaps()
      case .salvage:
        store.close()
        _ = try Salvager.salvage(directory: directory.path, identity: .ours) { _, _ in }
        try open(directory)
      case .restore:
        let (target, dump) = (try TemporaryDirectory(), try TableDump(store.reader, logThrough: nil))
        let loader = try TableLoader(directory: target.path, identity: .ours, mark: try store.reader.mark())
        while let part = try dump.next() { try loader.add(part) }
        try loader.finish(isSecure: false) { _, _ in }
        try open(target)
      }
    }

    private func open(_ other: TemporaryDirectory) throws {
      store.close()
      (store, directory) = (try other.open(), other)
      store.history.index.sizes = .tiny
    }
  }

  @Test(arguments: (1...6).inDebugOnly(2)) func answersAreThoseOfAScan(seed: Int) throws {
    let tables = try Tables(seed: UInt64(seed))
    try tables.write(150)
    for event in (Event.allCases + [.skip, .fetch]).shuffled(using: &tables.generator) + [.fetch] {
      try tables.undergo(event)
      try tables.check("seed \(seed), after \(event)")
      for entries in [1, 1, 20] {
        try tables.write(entries)
        try tables.store.history.extendIndex()
      }
      if tables.generator.chance(1, of: 2) { try tables.store.history.completeIndex() }
      guard !tables.store.history.index.isIndexing else { continue }
      #expect(try tables.store.reader.findsTransfersInChunks && tables.flaws() == [], "seed \(seed), after \(event)")
    }
    try tables.store.history.completeIndex()
    #expect(try tables.store.reader.findsTransfersInChunks && tables.flaws() == [])
    try tables.store.reader.checkTransferReads(&tables.generator, "seed \(seed)", queries: 40)
  }

  @Test func aNewFileHasNoSQLIndexByAccountOrID() throws {
    let tables = try Tables(seed: 1)
    let sql = "SELECT name FROM sqlite_master WHERE type = 'index' AND tbl_name = 'transfers' ORDER BY name"
    #expect(try tables.store.file.database.rows(sql) { $0.string(0) } == ["transfers_by_number", "transfers_by_stamp"])
  }

  @Test func aLostChunkHidesNoTransferAndIsRebuiltAtTheNextStart() throws {
    let tables = try Tables(seed: 2)
    try tables.write(150)
    try tables.store.file.database.run("DELETE FROM index_chunks WHERE id = (SELECT min(id) FROM index_chunks)")
    #expect(try !tables.store.reader.findsTransfersInChunks && tables.flaws() == ["the list of transfers"])
    for row in try tables.store.reader.transfers(from: 1, count: .max) {
      let transfer = row.record.transfer
      #expect(try tables.store.reader.transfer(transfer.id, owner: transfer.idOwner, through: row.number) == row)
    }
    _ = try tables.store.history.findTransferGaps()
    try tables.store.history.completeIndex()
    #expect(try tables.store.reader.findsTransfersInChunks && tables.flaws() == [])
  }

  @Test(arguments: ["id = 'other'", "to_account = 77", "reason = 21", "stamp = stamp + 1"])
  func aCheckFindsATransferThatLacksItsPostings(change: String) throws {
    let tables = try Tables(seed: 3)
    try tables.write(150)
    #expect(try tables.flaws() == [])
    try tables.store.file.database.run(
      "UPDATE transfers SET \(change) WHERE dot = (SELECT min(dot) FROM transfers WHERE reason = 0 AND to_account > 0)")
    #expect(try tables.flaws() == ["the list of transfers"])
  }

  @Test func thePostingsOf070AreReplaced() throws {
    let tables = try Tables(seed: 4)
    try tables.write(150)
    let database = tables.store.file.database
    let state = try #require(try database.first("SELECT state FROM index_state") { Array($0.raw(0).dropLast(16)) })
    try database.statement("UPDATE index_state SET state = ?").run([], blob: IndexChecksum.appended(to: state))
    try tables.undergo(.kill)
    #expect(try tables.store.reader.answersFromChunks && !tables.store.reader.findsTransfersInChunks)
    try tables.store.history.completeIndex()
    #expect(try tables.store.reader.findsTransfersInChunks && tables.flaws() == [])
  }

  @Test func aFileOf060MigratesAlsoIfKilledAfterEveryStep() throws {
    var (directory, generator) = (try TemporaryDirectory(), SeededGenerator(seed: 1))
    let archive = Repository.fixture("Released").path + "/ff8001dc-three/cluster.tar.xz"
    let tar = try Process.run(
      URL(fileURLWithPath: "/usr/bin/env"),
      arguments: [
        "tar", "-xJf", archive, "-C", directory.path, "--wildcards", "--transform", "s,.*/,,", "*n1/node.sql*",
      ])
    tar.waitUntilExit()
    try #require(tar.terminationStatus == 0)
    let identity = try Store.identity(of: directory.path)
    var store = try directory.open(identity)
    let rows = try store.historyDump()
    try #require(try store.reader.newestTransferNumber() == 5 && store.file.database.hasOlderIndexes())
    var steps = 0
    while store.history.index.isIndexing {
      #expect(try store.reader.answersFromChunks, "orders keep their index")
      try store.reader.checkTransferReads(&generator, "step \(steps)")
      store.history.index.sizes = IndexSizes(chunk: 8, block: 4, stepRows: 2)
      try store.history.extendIndex()
      let copy = try directory.copyLive()
      (store, directory) = (try copy.open(identity), copy)
      steps += 1
    }
    try store.reader.checkTransferReads(&generator, "migrated", queries: 40)
    #expect(try steps == 9 && store.reader.findsTransfersInChunks && !store.reader.hasWrongTransferPostings())
    #expect(try !store.file.database.hasOlderIndexes() && store.historyDump() == rows)
  }
}

extension StoreReader {
  fileprivate var findsTransfersInChunks: Bool {
    get throws { try indexedTransfers({ _ in PostingSearch(key: 1 << 20) }, count: 1) { $0 } != nil }
  }

  /// Sends random queries for transfers, and compares the answers with a filter of all rows.
  fileprivate func checkTransferReads(_ generator: inout SeededGenerator, _ note: Comment, queries: Int = 6) throws {
    let all = try transfers(from: 1, count: .max)
    for _ in 0..<queries {
      let one = try #require(all.randomElement(using: &generator))
      let other = try #require(all.randomElement(using: &generator))
      let (transfer, account) = (one.record.transfer, one.record.transfer.account)
      let count = [1, 3, 20, 999][Int(generator.below(4))]
      func rows(in lists: [TransferList]) -> [NumberedTransfer] {
        all.filter { row in lists.contains { row.record.isListed(in: $0, of: account) } }
      }

      let maker = generator.chance(1, of: 2) ? other.record.transfer.account : nil
      let named = all.last {
        let found = $0.record.transfer
        return found.id == transfer.id && found.idOwner == transfer.idOwner && $0.number <= other.number
          && found.account == maker ?? found.account
      }
      try #require(
        try self.transfer(transfer.id, owner: transfer.idOwner, of: maker, through: other.number) == named, note)

      let older = rows(in: TransferList.allCases).filter { $0.number <= other.number }.reversed().prefix(count)
      try #require(try transfers(of: account, downFrom: other.number, count: count) == Array(older), note)

      let lists = Array(TransferList.allCases.shuffled(using: &generator).prefix(Int(generator.below(2)) + 1))
      let key = (other.record.stamp, UInt64(other.record.entry.stored))
      let end = generator.chance(1, of: 2) ? one.record.stamp : Stamp(.max)
      let later = rows(in: lists).filter { $0.number > other.number && $0.record.stamp <= end }.prefix(count)
      try #require(
        try transfers(lists, of: account, after: key, through: end, count: count) == later.map(\.record), note)

      let (first, last) = (min(one.record.stamp, other.record.stamp), max(one.record.stamp, other.record.stamp))
      let asset = generator.chance(1, of: 3) ? transfer.asset : nil
      let id = generator.chance(1, of: 4) ? transfer.id : nil
      let isDeposit = generator.chance(1, of: 2)
      let isFiat = generator.chance(1, of: 2) ? generator.chance(1, of: 2) : nil
      let ofKind = rows(in: [isDeposit ? .deposits : .withdrawals]).map(\.record).filter {
        isFiat == nil || isFiat == ($0.transfer.asset.description == "USD")
      }
      let meant = ofKind.reversed().filter {
        (first...last).contains($0.stamp) && $0.transfer.asset == asset ?? $0.transfer.asset
          && $0.transfer.id == id ?? $0.transfer.id
      }
      let offset = generator.below(UInt64(meant.count) + 3)
      let page = try externalTransfers(
        of: account, isDeposit: isDeposit, from: first, through: last, asset: asset, isStateCurrency: isFiat, id: id,
        offset: offset, count: count)
      try #require(page.total == meant.count && page.records == Array(meant.dropFirst(Int(offset)).prefix(count)), note)
    }
  }
}

extension TransferRecord {
  fileprivate func isListed(in list: TransferList, of account: AccountID) -> Bool {
    guard rejectCause == nil else { return list == .rejected && transfer.account == account }
    switch transfer.kind {
    case .deposit: return list == .deposits && transfer.account == account
    case .withdrawal: return list == .withdrawals && transfer.account == account
    case .payment(let payee):
      return list == .paymentsOut && transfer.account == account || list == .paymentsIn && payee == account
    }
  }
}
