import Foundation
import Measuring

/// Three NATS servers with one JetStream stream of three replicas, and a publisher that waits for its acknowledgements.
///
/// The client speaks the text protocol over one blocking socket to the stream's leader: a `PUB` with a reply subject,
/// and a `MSG` with the acknowledgement.
public final class NatsCluster: PeerServers, SteadyPeer, @unchecked Sendable {
  public enum Sync: String, Sendable {
    /// A write is synced before it is acknowledged.
    case always
    /// As it comes: synced every two minutes.
    case interval
  }

  private static let stream = "orders"
  private static let subject = "orders.new"
  private static let inbox = "_INBOX.rialto"

  private let sync: Sync
  private var connections: [NatsConnection] = []
  private var clientPorts: [UInt16] = []

  public init(programs: PeerPrograms, directory: String, sync: Sync) throws {
    self.sync = sync
    try super.init("nats-server", programs, directory: directory)
  }

  public var title: String {
    "NATS JetStream \(version), R3, "
      + (sync == .always ? "sync_interval: always" : "sync_interval at its default (2m)")
  }
  public var clientTitle: String { "text protocol over one blocking socket to the stream's leader" }

  public func start(through route: ([UInt16]) throws -> [UInt16]) async throws {
    let ports = try PeerPrograms.freePorts(2 * Self.memberCount)
    clientPorts = Array(ports.prefix(Self.memberCount))
    let routePorts = Array(ports.suffix(Self.memberCount))
    let dialled = try route(routePorts)
    let routes = dialled.map { "nats://127.0.0.1:\($0)" }.joined(separator: ", ")
    try launch { index, position in
      let configuration = """
        server_name: n\(index + 1)
        listen: "127.0.0.1:\(clientPorts[index])"
        jetstream {
          store_dir: "\(position)"
          \(sync == .always ? "sync_interval: always" : "")
        }
        cluster {
          name: bench
          listen: "127.0.0.1:\(routePorts[index])"
          advertise: "127.0.0.1:\(dialled[index])"
          routes: [\(routes)]
        }

        """
      let path = position + "/nats.conf"
      try configuration.write(toFile: path, atomically: true, encoding: .utf8)
      return [program, "-c", path]
    }
    let leader = try await retry("NATS JetStream takes no writes") {
      let any = try NatsConnection(port: clientPorts[0], inbox: Self.inbox)
      return try any.createStream(Self.stream, subject: Self.subject, replicas: Self.memberCount)
    }
    guard let position = Int(leader.dropFirst()), (1...Self.memberCount).contains(position) else {
      throw BenchError("the stream's leader is '\(leader)', which is not one of the servers")
    }
    let leading = try NatsConnection(port: clientPorts[position - 1], inbox: Self.inbox)
    version = leading.version
    connections = [leading]
    try await retry("NATS JetStream takes no writes") { try write(Self.value) }
  }

  private func connected() throws -> NatsConnection {
    guard let connection = connections.first else { throw BenchError("NATS is not connected") }
    return connection
  }

  public func write(_ value: [UInt8]) throws {
    let connection = try connected()
    try connection.publish(value, to: Self.subject)
    try connection.awaitAcknowledgement()
  }

  public func write(_ value: [UInt8], window: Int, while shouldContinue: () -> Bool) throws -> Int {
    try connected().publishBatch(of: value, to: Self.subject, window: window, while: shouldContinue)
  }

  public func connectToAll() async throws {
    connections = try await retry("a server of NATS JetStream takes no writes") {
      try clientPorts.map { port in
        // With a shared inbox, every connection would get all acknowledgements.
        let connection = try NatsConnection(port: port, inbox: "\(Self.inbox)\(port)")
        try connection.publish(Self.value, to: Self.subject)
        try connection.awaitAcknowledgement()
        return connection
      }
    }
  }

  public var descriptors: [Int32] { connections.map(\.descriptor) }

  public func send(_ value: [UInt8], numbers: Range<Int>, on connection: Int) throws {
    try connections[connection].publish(value, to: Self.subject, numbers: numbers)
  }

  public func receive(on connection: Int, _ answer: (Range<Int>, Bool) -> Void) throws {
    try connections[connection].takeAcknowledgements(answer)
  }

  public func ping() throws { try connected().ping() }
}

/// One connection of the NATS text protocol.
final class NatsConnection {
  private let socket: BlockingSocket
  private let inbox: String
  private var batches = 0
  private(set) var version = ""

  init(port: UInt16, inbox: String) throws {
    socket = try BlockingSocket(port: port)
    self.inbox = inbox
    let info = try socket.readLine()
    guard info.hasPrefix("INFO ") else { throw BenchError("this is no NATS server: \(info)") }
    version = Self.object(info.dropFirst(5))?["version"] as? String ?? "?"
    let options = #"{"verbose":false,"pedantic":false,"headers":true,"no_responders":true,"lang":"swift","protocol":1}"#
    try socket.write(Array("CONNECT \(options)\r\nSUB \(inbox).> 1\r\n".utf8))
    try ping()
  }

  private static func object(_ text: some StringProtocol) -> [String: Any]? {
    try? JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
  }

  /// The payload of the next message.
  private func nextMessage() throws -> String {
    while true {
      let line = try socket.readLine()
      if line == "PING" {
        try socket.write(Array("PONG\r\n".utf8))
      } else if line.hasPrefix("MSG ") || line.hasPrefix("HMSG ") {
        guard let count = line.split(separator: " ").last.flatMap({ Int($0) }), (0...1 << 20).contains(count) else {
          throw BenchError("NATS says '\(line)'")
        }
        let payload = String(decoding: try socket.read(count), as: UTF8.self)
        _ = try socket.read(2)
        if line.hasPrefix("HMSG ") {
          throw BenchError("NATS: \(payload.prefix(60).split(separator: "\r\n").first ?? "")")
        }
        return payload
      } else if line.hasPrefix("-ERR") {
        throw BenchError("NATS: \(line)")
      }
    }
  }

  func ping() throws {
    try socket.write(Array("PING\r\n".utf8))
    while true {
      let line = try socket.readLine()
      if line == "PONG" { return }
      if line.hasPrefix("-ERR") { throw BenchError("NATS: \(line)") }
    }
  }

  var descriptor: Int32 { socket.descriptor }

  /// Publishes a value once for each number, which ends the subject of its acknowledgement.
  func publish(_ value: [UInt8], to subject: String, numbers: Range<Int> = 0..<1) throws {
    let (start, end) = (Array("PUB \(subject) \(inbox).s.".utf8), Array(" \(value.count)\r\n".utf8) + value + [13, 10])
    var bytes: [UInt8] = []
    bytes.reserveCapacity(numbers.count * (start.count + end.count + 20))
    for number in numbers {
      bytes += start
      bytes += String(number).utf8
      bytes += end
    }
    try socket.write(bytes)
  }

  /// Reads the acknowledgements of numbered messages that have come. It builds no texts, to leave the processors to
  /// the servers.
  func takeAcknowledgements(_ answer: (Range<Int>, Bool) -> Void) throws {
    func lastNumber(_ bytes: some BidirectionalCollection<UInt8>) -> Int {
      bytes.suffix(bytes.reversed().prefix { (48...57).contains($0) }.count).reduce(0) { $0 * 10 + Int($1 - 48) }
    }
    while socket.hasInput(waitMilliseconds: 0) {
      var isPing = false
      // MSG subject subscription length
      let message = try socket.nextLine { line -> (number: Int, length: Int)? in
        if line.starts(with: "INFO ".utf8) { return nil }
        isPing = line.starts(with: "PING".utf8)
        if isPing { return nil }
        guard line.starts(with: "MSG ".utf8) || line.starts(with: "HMSG ".utf8) else {
          throw BenchError("NATS says '\(String(decoding: line, as: UTF8.self))'")
        }
        return (lastNumber(line.drop { $0 != 32 }.dropFirst().prefix { $0 != 32 }), lastNumber(line))
      }
      guard let (number, length) = message else {
        if isPing { try socket.write(Array("PONG\r\n".utf8)) }
        continue
      }
      // An error comes first in its answer, or is a header.
      answer(number..<number + 1, try socket.read(length + 2).starts(with: #"{"stream""#.utf8))
    }
  }

  /// - Throws: `BenchError` if the message was not stored.
  func awaitAcknowledgement() throws {
    let message = try nextMessage()
    // {"stream":"orders","seq":17}; an error has no sequence that counts.
    guard !message.contains("\"error\""), message.contains("\"seq\"") else { throw BenchError("NATS: \(message)") }
  }

  /// Publishes one batch while `shouldContinue` is true: each message is stored as it comes, and one in many is
  /// acknowledged. The server asks for fewer between two acknowledgements if it has too much to do.
  ///
  /// Source: NATS, ADR-50, "fast ingest"; from version 2.14 on.
  /// - Returns: how many messages.
  func publishBatch(
    of value: [UInt8], to subject: String, window: Int, while shouldContinue: () -> Bool
  ) throws -> Int {
    enum Operation: Int { case start, append, commit }
    batches += 1
    let start = Array("PUB \(subject) \(inbox).b\(batches).\(min(max(1, window / 4), Int(UInt16.max))).fail.".utf8)
    let ends = [Operation.start, .append, .commit].map { Array(".\($0.rawValue).$FI \(value.count)\r\n".utf8) }
    var sent = 0
    func send(_ count: Int, _ operation: Operation) throws {
      var bytes: [UInt8] = []
      bytes.reserveCapacity(count * (start.count + value.count + 32))
      for _ in 0..<count {
        sent += 1
        bytes += start
        bytes += Array(String(sent).utf8)
        bytes += ends[operation.rawValue]
        bytes += value
        bytes += [13, 10]
      }
      try socket.write(bytes)
    }
    try send(1, .start)
    var acknowledged = try nextProgress()
    while shouldContinue() {
      let room = window - (sent - acknowledged)
      // Half a window at once, so that many share a system call.
      if room >= max(1, window / 2) { try send(room, .append) } else { acknowledged = try nextProgress() }
    }
    try send(1, .commit)
    while true {
      let message = try nextMessage()
      if message.contains("\"type\":\"ack\"") { continue }
      guard Self.object(message)?["count"] as? Int == sent else { throw BenchError("NATS: \(message)") }
      return sent
    }
  }

  /// How far the batch is stored.
  private func nextProgress() throws -> Int {
    let message = try nextMessage()
    guard let answer = Self.object(message), answer["type"] as? String == "ack", let stored = answer["seq"] as? Int
    else { throw BenchError("NATS takes no batches (it must be 2.14 or newer): \(message)") }
    return stored
  }

  /// - Returns: the name of the server that leads it.
  func createStream(_ name: String, subject: String, replicas: Int) throws -> String {
    let settings = #""num_replicas":\#(replicas),"storage":"file","allow_batched":true"#
    let request = #"{"name":"\#(name)","subjects":["\#(subject)"],\#(settings)}"#
    try publish(Array(request.utf8), to: "$JS.API.STREAM.CREATE.\(name)")
    let answer = try nextMessage()
    guard let object = Self.object(answer), object["error"] == nil else { throw BenchError("NATS: \(answer)") }
    try publish([], to: "$JS.API.STREAM.INFO.\(name)")
    let info = try nextMessage()
    guard let cluster = Self.object(info)?["cluster"] as? [String: Any], let leader = cluster["leader"] as? String,
      (cluster["replicas"] as? [[String: Any]])?.count == replicas - 1
    else { throw BenchError("NATS: the stream has no leader yet") }
    return leader
  }
}
