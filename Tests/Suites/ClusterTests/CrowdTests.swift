import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

/// A node that receives more connections than its limit of open files allows.
@Suite(.takesTurns, .endsIfItHangs) struct CrowdTests {
  /// Connections that are opened and forgotten, as by a monitor.
  private func forgotten(_ count: Int, to address: Address) throws -> [RawConnection] {
    try (0..<count).map { _ in try RawConnection(to: address) }
  }

  private func softLimit(_ process: RialtoProcess) throws -> String {
    let limits = try String(contentsOfFile: "/proc/\(process.pid)/limits", encoding: .utf8)
    let line = try #require(limits.split(separator: "\n").first { $0.hasPrefix("Max open files") })
    return String(line.dropFirst("Max open files".count).split(separator: " ")[0])
  }

  @Test func aNodeTakesAllFilesThatItMayOpen() async throws {
    try await withCluster(1) { cluster in
      let process = try cluster.launch("n1", after: "ulimit -Sn 48 && ulimit -Hn 200")
      _ = try await process.address()
      #expect(try softLimit(process) == "200")
    }
  }

  @Test func whoSaysNothingGivesWay() async throws {
    try await withCluster(2) { cluster in
      let process = try cluster.launch("n1", after: "ulimit -n 64")
      let address = try await process.address()
      let before = try await process.connect()
      let silent = try forgotten(100, to: address)
      // A member comes in, and so does a client; both are served.
      try await cluster.start("n2", at: [address])
      try await eventually("the member is connected") { try await before.peers().allSatisfy(\.connected) }
      let client = try await eventually("a client is let in") {
        try? await RialtoClient.connect(to: address, account: AccountID(1), timeoutMilliseconds: 1_000)
      }
      let instrument = try await client.accepted(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      try await client.accepted(.limit(instrument, .buy, 5, 1))
      try await before.ping()
      let lines = process.errors.split(separator: "\n").filter { $0.contains("open file limit reached (64)") }
      #expect(lines.count == 1 && lines[0].contains("ulimit -n"), "\(process.errors)")
      withExtendedLifetime(silent) {}
    }
  }

  /// So many that not even one more can be accepted: it rests instead of trying without end.
  @Test func aNodeThatCanOpenNothingRests() async throws {
    try await withCluster(1) { cluster in
      let process = try cluster.launch("n1", after: "ulimit -n 64")
      let address = try await process.address()
      let clients = try await withThrowingTaskGroup(of: RialtoClient?.self) { group in
        for _ in 0..<100 {
          group.addTask {
            try? await RialtoClient.connect(to: address, account: AccountID(1), timeoutMilliseconds: 2_000)
          }
        }
        return try await group.reduce(into: []) { $0.append($1) }.compactMap { $0 }
      }
      #expect(!clients.isEmpty && clients.count < 64)
      for client in clients { try await client.ping() }
      let before = try process.processorTicks()
      try await Task.sleep(for: .seconds(2))
      // Two seconds have two hundred of them.
      #expect(try process.processorTicks() - before < 100)
    }
  }
}

extension RialtoProcess {
  /// Processor time that it has used, in hundredths of a second.
  func processorTicks() throws -> Int {
    let text = try String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8)
    let fields = text[(text.lastIndex(of: ")") ?? text.startIndex)...].split(separator: " ")
    return (Int(fields[12]) ?? 0) + (Int(fields[13]) ?? 0)
  }
}
