import Foundation
import OrderBook
import Primitives
import RialtoClient
import Testing
import Wire

extension RialtoProcess {
  /// Where a node listens, once it does.
  func address() async throws -> Address {
    try await eventually("the process listens") {
      if !isRunning { throw TimedOut(description: "it has ended: \(errors)") }
      return (try? output.jsonLines().first?["address"] as? String).flatMap { Address($0) }
    }
  }

  /// A client of it, as soon as it listens.
  func connect(clusterID: Hash256? = nil) async throws -> RialtoClient {
    let address = try await address()
    return try await eventually("a connection to \(address)") {
      do {
        return try await RialtoClient.connect(
          to: address, account: AccountID(1), clusterID: clusterID, timeoutMilliseconds: Patience.milliseconds,
          requestTimeoutMilliseconds: Patience.milliseconds)
      } catch ClientError.connectionLost {
        // The node gives up a client that does not finish the handshake in time.
        return nil
      }
    }
  }

  /// A connection that has named an account.
  func rawClient() async throws -> RawConnection {
    let address = try await address()
    return try await eventually("a handshake with \(address)") {
      do {
        let raw = try RawConnection(to: address)
        try await raw.shake(
          Handshake.client(
            clusterID: nil, account: 7, name: "raw", nonce: Hello.newNonce(),
            signatures: Ed25519(seed: Array(repeating: 1, count: 32))!))
        return raw
      } catch let refusal as Refusal where refusal == RawConnection.closedUnrefused {
        // As above.
        return nil
      }
    }
  }

  /// Memory that is in use now, in bytes.
  func residentBytes() throws -> Int {
    let status = try String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)
    let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("VmRSS:") })
    return (Int(line.split(whereSeparator: { !$0.isNumber }).first ?? "0") ?? 0) * 1_024
  }
}

extension TestCluster {
  /// Starts a member as a process.
  func launch(
    _ name: String, peers: [Address] = [], data: String? = nil, more: [String] = [], after shell: String? = nil
  ) throws -> RialtoProcess {
    var arguments = [
      "--data", data ?? directory(name), "--genesis", path + "/genesis.json", "--key", directory(name) + "/key",
      "--json", "--drop-after", "1m",
    ]
    for peer in peers { arguments += ["--peer", peer.description] }
    return try RialtoProcess(node: arguments + more, after: shell)
  }
}
