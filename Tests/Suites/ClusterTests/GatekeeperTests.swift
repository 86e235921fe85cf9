import Foundation
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns, .endsIfItHangs) struct GatekeeperTests {
  @Test func aLookupPassesBulkReadsAndAnotherAccountsQueue() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let clients = [try await cluster.connect("n1", account: 1), try await cluster.connect("n1", account: 2)]
      let done = server.loop.makePromise(of: [UInt64].self)
      server.loop.execute {
        let lookupsAreDone = DispatchSemaphore(value: 0)
        let accounts = [UInt64](repeating: 1, count: 70) + [2]
        var (served, ended) = ([UInt64](), 0)
        server.reads.read(at: .bulkRows, book: .wrong, for: nil, { _ in lookupsAreDone.wait() }) { _ in
          done.succeed(served)
        }
        for account in accounts {
          let session = server.sessions.all.first { $0.account.value == account }
          server.reads.read(at: .listRows, book: .wrong, for: session, { _ in }) { result in
            if case .success = result { served.append(account) }
            ended += 1
            if ended == accounts.count { lookupsAreDone.signal() }
          }
        }
      }
      let served = try await done.futureResult.get()
      #expect(served.count == 65 && served.firstIndex(of: 2) == 2)
      withExtendedLifetime(clients) {}
    }
  }
}
