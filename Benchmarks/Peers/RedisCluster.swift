import Foundation

/// A Redis server with two replicas; a write counts when both replicas have it (`WAIT 2`).
///
/// Replicas acknowledge what is in their memory, and the append-only file is synced once a second, as it comes.
public final class RedisCluster: PeerSystem, @unchecked Sendable {
  private static let waitMilliseconds = 10_000
  /// A connection that waits for the replicas takes no further write.
  private static let connectionCount = 8
  private let program: String
  private let libraries: String
  private let directory: String
  private var version = ""
  private var processes: [PeerProcess] = []
  private var sockets: [PeerSocket] = []
  private var written: UInt64 = 0

  /// - Parameter directory: of its own; made if there is none.
  public init(programs: PeerPrograms, directory: String) throws {
    program = try programs.path(of: "redis-server")
    libraries = programs.directory + "/lib"
    self.directory = directory
  }

  public var title: String { "Redis \(version), two replicas, WAIT 2, appendfsync everysec" }
  public var clientTitle: String { "RESP over blocking sockets to the master" }
  public var pids: [Int32] { processes.map(\.pid) }

  public func start() async throws {
    let ports = try PeerPrograms.freePorts(Self.memberCount)
    for (index, port) in ports.enumerated() {
      let place = "\(directory)/n\(index + 1)"
      try FileManager.default.createDirectory(atPath: place, withIntermediateDirectories: true)
      var arguments = [
        "LD_LIBRARY_PATH=\(libraries)", program, "--port", "\(port)", "--bind", "127.0.0.1", "--dir", place,
        "--appendonly", "yes", "--save", "", "--repl-diskless-sync-delay", "0",
      ]
      if index > 0 { arguments += ["--replicaof", "127.0.0.1 \(ports[0])"] }
      processes.append(try PeerProcess("/usr/bin/env", arguments, logPath: place + "/server.log"))
    }
    sockets = try await Self.retry("Redis does not answer") {
      for process in processes where !process.isRunning { throw PeerError("a server has ended: \(process.logTail)") }
      return try (0..<Self.connectionCount).map { _ in try PeerSocket(port: ports[0]) }
    }
    let info = try bulk(["INFO", "server"])
    version =
      info.split(separator: "\r\n").first { $0.hasPrefix("redis_version:") }.map { String($0.dropFirst(14)) } ?? "?"
    try await Self.retry("the replicas take no writes") { try write([UInt8](repeating: 0, count: 100)) }
  }

  private func connected() throws -> PeerSocket {
    guard let socket = sockets.first else { throw PeerError("Redis is not connected") }
    return socket
  }

  private static func append(_ words: [[UInt8]], to bytes: inout [UInt8]) {
    bytes += Array("*\(words.count)\r\n".utf8)
    for word in words {
      bytes += Array("$\(word.count)\r\n".utf8)
      bytes += word
      bytes += [13, 10]
    }
  }

  private func bulk(_ words: [String]) throws -> String {
    var bytes: [UInt8] = []
    Self.append(words.map { Array($0.utf8) }, to: &bytes)
    try connected().write(bytes)
    let line = try connected().readLine()
    guard line.hasPrefix("$"), let count = Int(line.dropFirst()), count >= 0 else { throw PeerError("Redis: \(line)") }
    defer { _ = try? connected().read(2) }
    return String(decoding: try connected().read(count), as: UTF8.self)
  }

  public func write(_ value: [UInt8]) throws {
    let socket = try connected()
    try send(1, of: value, on: socket)
    try awaitBatch(of: 1, on: socket)
  }

  public func write(_ value: [UInt8], window: Int, while shouldContinue: () -> Bool) throws -> Int {
    _ = try connected()
    // Each connection has a batch under way: its writes, and one `WAIT` for all of them.
    let lanes = min(sockets.count, window)
    let batch = window / lanes
    var isUnderWay = [Bool](repeating: false, count: lanes)
    var count = 0
    var lane = 0
    while true {
      if isUnderWay[lane] {
        try awaitBatch(of: batch, on: sockets[lane])
        isUnderWay[lane] = false
      }
      if shouldContinue() {
        try send(batch, of: value, on: sockets[lane])
        isUnderWay[lane] = true
        count += batch
      } else if !isUnderWay.contains(true) {
        return count
      }
      lane = (lane + 1) % lanes
    }
  }

  private func send(_ count: Int, of value: [UInt8], on socket: PeerSocket) throws {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(count * (value.count + 64))
    for _ in 0..<count {
      written += 1
      Self.append([Array("SET".utf8), Array("o\(written)".utf8), value], to: &bytes)
    }
    Self.append(["WAIT", "\(Self.memberCount - 1)", "\(Self.waitMilliseconds)"].map { Array($0.utf8) }, to: &bytes)
    try socket.write(bytes)
  }

  private func awaitBatch(of count: Int, on socket: PeerSocket) throws {
    for _ in 0..<count {
      try socket.nextLine { line in
        guard line.first == UInt8(ascii: "+") else {
          throw PeerError("Redis: \(String(decoding: line, as: UTF8.self))")
        }
      }
    }
    let line = try socket.readLine()
    guard line == ":\(Self.memberCount - 1)" else { throw PeerError("Redis: \(line) replicas have it") }
  }

  public func ping() throws {
    try connected().write(Array("PING\r\n".utf8))
    let line = try connected().readLine()
    guard line == "+PONG" else { throw PeerError("Redis: \(line)") }
  }

  public func stop() {
    sockets = []
    for process in processes { process.stop() }
    processes = []
  }
}
