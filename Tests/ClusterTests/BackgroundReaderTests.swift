import Dispatch
import NIOCore
import NIOPosix
import Primitives
import RialtoClient
import Storage
import TestSupport
import Testing

@testable import Server

@Suite(.endsIfItHangs) struct BackgroundReaderTests {
  @Test func aLookupPassesBulkReadsAndAnotherAccountsQueue() async throws {
    let directory = try TemporaryDirectory()
    let store = try Store.open(directory: directory.path, identity: StoreIdentity(cluster: .zero, node: NodeID(.zero)))
    defer { withExtendedLifetime(directory) { store.close() } }
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let done = loop.makePromise(of: [UInt64].self)
    loop.execute {
      let (reader, gate) = (BackgroundReader(directory: directory.path, on: loop), DispatchSemaphore(value: 0))
      var served: [UInt64] = []
      var taken = 0
      // It lasts until all lookups are answered.
      _ = reader.read(.bulk, for: AccountID(2)) { _ in
        gate.wait()
      } then: { _ in
        reader.close()
        done.succeed(served)
      }
      for account in [UInt64](repeating: 1, count: 70) + [2] {
        let isTaken = reader.read(.list, for: AccountID(account), { _ in }) { _ in
          served.append(account)
          if served.count == taken { gate.signal() }
        }
        if isTaken { taken += 1 }
      }
    }
    let served = try await done.futureResult.get()
    #expect(served.count == 65 && served.firstIndex(of: 2) == 2)
  }
}
