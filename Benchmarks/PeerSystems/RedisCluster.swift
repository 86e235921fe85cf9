import Measuring

/// A Redis server with two replicas; a write counts when both replicas have it (`WAIT 2`).
///
/// Replicas acknowledge what is in their memory, and the append-only file is fsynced once per second, which is the
/// default.
public final class RedisCluster: PeerServers, PeerSystem, @unchecked Sendable {
  private static let waitMilliseconds = 10_000
  /// A connection that waits for the replicas takes no further write.
  private static let connectionCount = 8
  private let libraries: String
  private var sockets: [BlockingSocket] = []
  private var written: UInt64 = 0

  public init(programs: PeerPrograms, directory: String) throws {
    libraries = programs.directory + "/lib"
    try super.init("redis-server", programs, directory: directory)
  }

  public var title: String { "Redis \(version), two replicas, WAIT 2, appendfsync everysec" }
  public var clientTitle: String { "RESP over blocking sockets to the master" }

  public func start() async throws {
    let ports = try PeerPrograms.freePorts(Self.memberCount)
    try launch { index, place in
      [
        "LD_LIBRARY_PATH=\(libraries)", program, "--port", "\(ports[index])", "--bind", "127.0.0.1", "--dir", place,
        "--appendonly", "yes", "--save", "", "--repl-diskless-sync-delay", "0",
      ] + (index > 0 ? ["--replicaof", "127.0.0.1 \(ports[0])"] : [])
    }
    sockets = try await retry("Redis does not answer") {
      try (0..<Self.connectionCount).map { _ in try BlockingSocket(port: ports[0]) }
    }
    let info = try bulk(["INFO", "server"])
    version =
      info.split(separator: "\r\n").first { $0.hasPrefix("redis_version:") }.map { String($0.dropFirst(14)) } ?? "?"
    try await retry("the replicas take no writes") { try write(Self.value) }
  }

  private func connected() throws -> BlockingSocket {
    guard let socket = sockets.first else { throw BenchError("Redis is not connected") }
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
    guard line.hasPrefix("$"), let count = Int(line.dropFirst()), count >= 0 else { throw BenchError("Redis: \(line)") }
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
    // Each connection has a batch in flight: its writes, and one `WAIT` for all of them.
    let lanes = min(sockets.count, window)
    let batch = window / lanes
    var isInFlight = [Bool](repeating: false, count: lanes)
    var count = 0
    var lane = 0
    while true {
      if isInFlight[lane] {
        try awaitBatch(of: batch, on: sockets[lane])
        isInFlight[lane] = false
      }
      if shouldContinue() {
        try send(batch, of: value, on: sockets[lane])
        isInFlight[lane] = true
        count += batch
      } else if !isInFlight.contains(true) {
        return count
      }
      lane = (lane + 1) % lanes
    }
  }

  private func send(_ count: Int, of value: [UInt8], on socket: BlockingSocket) throws {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(count * (value.count + 64))
    for _ in 0..<count {
      written += 1
      Self.append([Array("SET".utf8), Array("o\(written)".utf8), value], to: &bytes)
    }
    Self.append(["WAIT", "\(Self.memberCount - 1)", "\(Self.waitMilliseconds)"].map { Array($0.utf8) }, to: &bytes)
    try socket.write(bytes)
  }

  private func awaitBatch(of count: Int, on socket: BlockingSocket) throws {
    for _ in 0..<count {
      try socket.nextLine { line in
        guard line.first == UInt8(ascii: "+") else {
          throw BenchError("Redis: \(String(decoding: line, as: UTF8.self))")
        }
      }
    }
    let line = try socket.readLine()
    guard line == ":\(Self.memberCount - 1)" else { throw BenchError("Redis: \(line) replicas have it") }
  }

  public func ping() throws {
    try connected().write(Array("PING\r\n".utf8))
    let line = try connected().readLine()
    guard line == "+PONG" else { throw BenchError("Redis: \(line)") }
  }
}
