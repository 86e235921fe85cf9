import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The gateway's timers visit only the accounts that have work.
@Suite(.takesTurns, .endsIfItHangs) struct IdleAccountTests {
  @Test func ticksSkipIdleSessionsAndStillCloseThem() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      try await cluster.withOwnGateway(at: "n1") { gateway, http in
        let order = "symbol=\(TestCluster.symbol)&side=BUY&type=LIMIT&price=5&quantity=1&timeInForce="
        let tomorrow = NodeClock.machineMilliseconds + 86_400_000
        for account in 1...20 {
          let terms = account.isMultiple(of: 2) ? "GTC" : "GTD&goodTillDate=\(tomorrow)"
          let reply = try await http.ask("POST", "order", order + terms, as: account)
          #expect(reply["status"] == "NEW")
        }
        let idle = await gateway.tickSessions(after: 0)
        #expect(idle.visits == 0 && idle.sessions == 20)
        let late = await gateway.tickSessions(after: SessionMonitor.idleMillisecondsMax + 1)
        #expect(late.visits == 20 && late.sessions == 0)
      }
    }
  }
}

extension Gateway {
  /// - Returns: the visits of one tick, and the sessions that it leaves open.
  fileprivate func tickSessions(after milliseconds: Int64) -> (visits: Int, sessions: Int) {
    // This one notices that the last orders are answered.
    sessions.monitor.tick()
    let before = sessions.monitor.visits
    sessions.monitor.tick(now: Uptime.milliseconds + milliseconds)
    return (sessions.monitor.visits - before, sessions.all.count)
  }
}
