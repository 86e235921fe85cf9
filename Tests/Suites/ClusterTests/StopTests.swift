import Foundation
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

/// How a node handles signals, and how it notifies a service manager.
@Suite(.takesTurns, .endsIfItHangs) struct StopTests {
  @Test(arguments: [SIGTERM, SIGINT, SIGHUP])
  func aStopKeepsTheMembership(_ signal: Int32) async throws {
    try await withCluster(2) { cluster in
      let first = try cluster.launch("n1")
      let second = try cluster.launch("n2", peers: [try await first.address()])
      let client = try await first.connect()
      try await eventually("both are connected") { try await client.peers().allSatisfy(\.connected) }
      // It has links before it handles signals; it does when it says where it listens.
      _ = try await second.address()
      second.signal(signal)
      #expect(try await second.exitCode() == 0)
      try await eventually("the link is gone") { try await client.peers().allSatisfy { !$0.connected } }
      #expect(try await client.status().members == ["n1", "n2"])
    }
  }

  @Test func whoWasStartedToIgnoreHangupsDoes() async throws {
    try await withCluster(1) { cluster in
      let process = try cluster.launch("n1", after: "trap '' HUP")
      let client = try await process.connect()
      process.signal(SIGHUP)
      process.signal(SIGHUP)
      // Whatever it did with them, it has done before it answers that.
      try await client.ping()
      try await Task.sleep(for: .milliseconds(200))
      try await client.ping()
      #expect(process.isRunning)
      process.signal(SIGTERM)
      #expect(try await process.exitCode() == 0)
    }
  }

  /// By a socket in a directory, and by one that has a name only.
  @Test(arguments: [false, true])
  func aServiceManagerIsTold(isAbstract: Bool) async throws {
    try await withCluster(1) { cluster in
      let name = isAbstract ? "@rialto-\(UUID().uuidString)" : cluster.path + "/notify"
      let manager = try NotifySocket(name)
      let process = try cluster.launch("n1", after: "export NOTIFY_SOCKET='\(name)'")
      try await eventually("it is ready") { manager.received().contains { $0.hasPrefix("READY=1\nSTATUS=n1 listens") } }
      _ = try await process.address()
      #expect(!manager.received().contains { $0.contains("STOPPING=1") })
      process.signal(SIGTERM)
      #expect(try await process.exitCode() == 0)
      #expect(manager.received().contains { $0.hasPrefix("STOPPING=1") })
    }
  }
}

/// The socket on which a service manager receives status notifications.
private final class NotifySocket {
  private let descriptor: Int32
  private var messages: [String] = []

  init(_ name: String) throws {
    descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
    var place = sockaddr_un()
    place.sun_family = sa_family_t(AF_UNIX)
    var path = Array(name.utf8)
    if path[0] == UInt8(ascii: "@") { path[0] = 0 }
    try #require(path.count < MemoryLayout.size(ofValue: place.sun_path), "\(name) is too long")
    withUnsafeMutableBytes(of: &place.sun_path) { $0.copyBytes(from: path) }
    let length = socklen_t(MemoryLayout<sa_family_t>.size + path.count)
    let result = withUnsafePointer(to: place) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, length) }
    }
    try #require(result == 0, "cannot bind \(name)")
  }

  deinit { close(descriptor) }

  /// Everything so far.
  func received() -> [String] {
    var bytes = [UInt8](repeating: 0, count: 4_096)
    while true {
      let count = recv(descriptor, &bytes, bytes.count, Int32(MSG_DONTWAIT))
      guard count > 0 else { return messages }
      messages.append(String(decoding: bytes.prefix(count), as: UTF8.self))
    }
  }
}
