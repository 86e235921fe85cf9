import Foundation
import NIOCore
import NIOPosix
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Replica
@testable import Server

/// When an account fills a shared queue, only that account is affected. `.ci/hostile` shows the same on real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct SharedQueueTests {
  private let hostile = AccountID(66)
  private let honest = AccountID(7)

  private func allPlain(_ runs: [ArraySlice<EngineCommand>], room: Int) -> Load { (runs.joined().count, 0) }

  @Test func aFullTableKeepsABoundedReserveForSmallHolders() {
    var places = SharedLimit<Int>(10, quota: 2, reserve: 3)
    func fill(_ holder: Int) -> Int { (0..<20).count { _ in places.acquire(for: holder) } }
    let taken = [1, 2, 3, 4].map(fill)
    #expect(taken == [10, 2, 1, 0])
    places.release(2)
    let again = [1, 2].map(fill)
    #expect(again == [0, 1])
  }

  @Test func aPingWaitsOnlyBehindASubscription() {
    #expect(!Request.ping(nonce: 1).takesSlice(isConfined: true, awaitsSubscription: false))
    #expect(Request.ping(nonce: 1).takesSlice(isConfined: true, awaitsSubscription: true))
  }

  @Test func aFullTailTakesAShareOfEachAccountAndOfItsCancels() {
    var reserve = TailReserve()
    func fill(_ command: EngineCommand, _ account: AccountID, room: Int = 0) -> Int {
      let submission = Submission(session: SessionID(1), firstRequest: 1, commands: [command], wantsReports: false)
      return (0..<1_000).count { _ in reserve.grants(submission, of: account, room: room) }
    }
    let (order, cancel) = (EngineCommand.limit(.none, .buy, 1, 1), EngineCommand.cancelAll(CancelAll(account: hostile)))
    let taken = [
      fill(order, hostile), fill(order, hostile), fill(cancel, hostile), fill(order, honest),
      fill(order, hostile, room: 10_000), fill(order, hostile),
    ]
    #expect(taken == [256, 0, 256, 256, 0, 256])
  }

  @Test(arguments: [true, false])
  func onlyTheExcessOfWaitingCommandsIsRefused(isHeld: Bool) async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let clients = [try await cluster.connect("n1", account: 66), try await cluster.connect("n1", account: 7)]
      let server = try cluster.server("n1")
      let (refused, kept) = try await server.loop.submit { () -> ([UInt64], [UInt64]) in
        let intake = OrderIntake { server.sessions[$0]?.holder }
        func add(_ commands: [EngineCommand], as number: UInt64, _ account: AccountID) {
          for session in server.sessions.all where session.account == account {
            intake.add(commands.indices, of: SubmitRequest(firstRequest: number, commands: commands), from: session)
          }
        }
        let order = EngineCommand.limit(.none, .buy, 1, 1)
        add(Array(repeating: order, count: OrderIntake.heldCommandsMax), as: 1, hostile)
        add([order], as: 20_000, hostile)
        add([.cancelAll(CancelAll(account: hostile))], as: 20_001, hostile)
        add([order], as: 2, honest)
        let refused = isHeld ? intake.takeUnheld(now: .now()) { _ in true } : intake.takeExcess()
        return (refused.map(\.firstRequest), intake.takeAll().map(\.firstRequest))
      }.get()
      #expect(refused == [20_000] && kept == [1, 20_001, 2])
      withExtendedLifetime(clients) {}
    }
  }

  @Test func accountsShareTheWindowAndKeepTheirOrder() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let clients = [try await cluster.connect("n1", account: 66), try await cluster.connect("n1", account: 7)]
      let server = try cluster.server("n1")
      let batches = try await server.loop.submit { () -> [[Range<UInt64>]] in
        // As if the sessions had closed.
        let intake = OrderIntake { _ in nil }
        let batcher = server.makeBatcher(of: intake)
        for (account, first, count) in [(hostile, 0, 1_000), (hostile, 1_000, 1), (honest, 5_000, 28)] {
          let commands = Array(repeating: EngineCommand.limit(.none, .buy, 1, 1), count: count)
          for session in server.sessions.all where session.account == account {
            intake.add(0..<count, of: SubmitRequest(firstRequest: UInt64(first), commands: commands), from: session)
          }
        }
        var round = RoundState()
        round.gossipingWriters = 48
        batcher.note(round, AccountActivity(), at: .now())
        return [
          batcher.takeBatch(at: .now(), dryRun: allPlain), batcher.takeDelayed(of: [honest]),
          batcher.takeDelayed(of: [hostile]),
        ]
        .map { batch in
          batch.map { $0.firstRequest..<$0.firstRequest + UInt64($0.commands.count) }
        }
      }.get()
      let expected: [[Range<UInt64>]] = [[0..<100, 5_000..<5_028], [], [100..<1_000, 1_000..<1_001]]
      #expect(batches == expected)
      withExtendedLifetime(clients) {}
    }
  }

  @Test func aFullQueuePausesItsConnectionUntilThereIsRoom() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (client, server) = (try await cluster.connect("n1"), try cluster.server("n1"))
      let states = try await server.loop.submit { () -> [Bool] in
        let intake = OrderIntake { _ in nil }
        let batcher = server.makeBatcher(of: intake)
        guard let session = server.sessions.all.first(where: { $0.account == client.account }) else { return [] }
        let filling = [OrderIntake.unpausedCommandsMax, 1].map { count in
          let commands = Array(repeating: EngineCommand.limit(.none, .buy, 1, 1), count: count)
          intake.add(commands.indices, of: SubmitRequest(firstRequest: 1, commands: commands), from: session)
          return session.connection.isPaused
        }
        _ = batcher.takeBatch(at: .now(), dryRun: allPlain)
        batcher.note(RoundState(), AccountActivity(), at: .now())
        return filling + [session.connection.isPaused]
      }.get()
      #expect(states == [false, true, false])
      _ = try await client.status()
    }
  }

  @Test func theWindowCutsNoList() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let (client, server) = (try await cluster.connect("n1"), try cluster.server("n1"))
      let counts = try await server.loop.submit { () -> [Int] in
        let intake = OrderIntake { _ in nil }
        let batcher = server.makeBatcher(of: intake)
        let commands = (0..<100).flatMap { _ in OrderList.protecting(.none).commands }
        for session in server.sessions.all where session.account == client.account {
          intake.add(commands.indices, of: SubmitRequest(firstRequest: 1, commands: commands), from: session)
        }
        var round = RoundState()
        round.gossipingWriters = 48
        batcher.note(round, AccountActivity(), at: .now())
        return (batcher.takeBatch(at: .now(), dryRun: allPlain) + intake.takeAll()).map(\.commands.count)
      }.get()
      #expect(counts == [129, 171], "the window has room for 128")
    }
  }

  /// The admin's connection acts for the account that it freezes, so the freeze would join the flood's queue.
  /// - Parameter isOwnFlood: one connection sends both, and its commands keep their order.
  @Test(arguments: [false, true]) func aFreezeOvertakesTheFloodOfAnotherConnection(isOwnFlood: Bool) async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let clients = [try await cluster.connect("n1", account: 66), try await cluster.connect("n1", account: 66)]
      let server = try cluster.server("n1")
      let freeze = EngineCommand.account(AccountChange(account: hostile, isFrozen: true))
      let flood = Array(
        repeating: EngineCommand.limit(.none, .buy, 1, 1, account: 66), count: FairQueue.loneQuantum + 1)
      let (first, rest) = try await server.loop.submit { () -> ([EngineCommand], [EngineCommand]) in
        let intake = OrderIntake { server.sessions[$0]?.holder }
        let batcher = server.makeBatcher(of: intake)
        let sessions = Array(server.sessions.all.filter { $0.account == hostile })
        guard sessions.count == 2 else { return ([], []) }
        intake.add(flood.indices, of: SubmitRequest(firstRequest: 1, commands: flood), from: sessions[0])
        intake.add(
          0..<1, of: SubmitRequest(firstRequest: 100_000, commands: [freeze]), from: sessions[isOwnFlood ? 0 : 1])
        return (
          batcher.takeBatch(at: .now(), dryRun: allPlain).flatMap(\.commands), intake.takeAll().flatMap(\.commands)
        )
      }.get()
      let isInFirstBatch = first.contains(freeze)
      #expect(isInFirstBatch == !isOwnFlood)
      #expect(rest == (isOwnFlood ? [flood[0], freeze] : [flood[0]]))
      withExtendedLifetime(clients) {}
    }
  }

  @Test func anOrderThatWasQueuedWhenItsCancelAfterFiredIsRefused() async throws {
    try await withCluster(1) { cluster in
      let order = EngineCommand.limit(try await cluster.startMarket(), .buy, 5, 1, account: honest.value)
      let (raw, server) = (try await cluster.rawClient(to: "n1", account: honest.value), try cluster.server("n1"))
      try await eventually("the order is queued") {
        try await server.loop.submit { () -> Bool in
          let session = server.sessions.all.first { $0.account == honest && $0.features == .client }
          guard let session, server.replica.isReady else { return false }
          server.commands.receive(SubmitRequest(firstRequest: 1, commands: [order]), session)
          // The timer bypasses the queue, as if it had come through another node, and is due before the next turn.
          let timer = EngineCommand.cancelAfter(CancelAfter(account: honest, milliseconds: 10))
          let submission = Submission(session: SessionID(.max), firstRequest: 1, commands: [timer], wantsReports: false)
          server.runtime.input(.submit(submission))
          server.runtime.endTurn()
          usleep(50_000)
          server.runtime.input(.tick)
          server.driver.turn()
          return true
        }.get()
      }
      func refusal() async throws -> [RefusalCause]? {
        try await raw.find("an outcome") { frame -> [RefusalCause]? in
          let message = try? Response.decode(frame)
          if case .refused(let run)? = message { return [run.refusal.cause] }
          if case .accepted? = message { return [] }
          return nil
        }
      }
      #expect(try await refusal() == [.cancelAfterFired])
      var request: UInt64 = 1
      try await eventually("a later order is accepted") {
        request += 1
        raw.send(.submit(SubmitRequest(firstRequest: request, commands: [order])))
        return try await refusal() == []
      }
    }
  }

  @Test func readsOfOneAccountKeepTheirOrderAndAccountsTakeTurns() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let done = loop.makePromise(of: String.self)
    loop.execute {
      let slicer = TimeSlicer(on: loop, slice: .zero)
      var steps = ""
      for (name, account, count) in [("a", hostile, 3), ("b", hostile, 2), ("X", honest, 1), ("Y", honest, 1)] {
        var left = count
        _ = slicer.run(for: account) {
          (steps, left) = (steps + name, left - 1)
          if steps.count == 7 { done.succeed(steps) }
          return left == 0
        }
      }
    }
    #expect(try await done.futureResult.get() == "aXaYabb")
  }

  @Test func aFullQueueOfReadsRefusesOnlyItsFiller() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let taken = try await loop.submit {
      let slicer = TimeSlicer(on: loop, slice: .zero)
      defer { slicer.stop() }
      return [(hostile, 66_000), (honest, 300)].map { account, count in
        (0..<count).count { _ in slicer.run(for: account) { true } }
      }
    }.get()
    #expect(taken == [65_536, 256])
  }
}

extension NodeServer {
  /// For commands that must stay out of the node's own queue.
  fileprivate func makeBatcher(of intake: OrderIntake) -> Batcher {
    Batcher(driver, life, disk, outbox, intake, commands)
  }
}
