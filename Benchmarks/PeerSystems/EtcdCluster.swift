import Measuring

/// Three etcd members, and a client that puts values through the leader.
///
/// The client speaks gRPC over one blocking socket, as etcd's own does; the JSON gateway would cost another hop.
public final class EtcdCluster: PeerServers, SteadyPeer, @unchecked Sendable {
  private var connections: [GRPCConnection] = []
  private var clientPorts: [UInt16] = []
  /// The index of the member that led at the start.
  public private(set) var leader = 0
  private var puts: UInt64 = 0
  /// The numbers of a steady load's writes, by the connection and stream of their call.
  private var calls = [[UInt32: Range<Int>]](repeating: [:], count: memberCount)
  /// As many as a transaction takes by default.
  private static let putsPerTransaction = 128

  public init(programs: PeerPrograms, directory: String) throws {
    try super.init("etcd", programs, directory: directory)
  }

  public var title: String { "etcd \(version), three members" }
  public var clientTitle: String { "gRPC over one blocking socket to the leader" }

  public func start(through route: ([UInt16]) throws -> [UInt16]) async throws {
    let ports = try PeerPrograms.freePorts(2 * Self.memberCount)
    let names = (1...Self.memberCount).map { "n\($0)" }
    clientPorts = Array(ports.prefix(Self.memberCount))
    let clients = clientPorts.map { "http://127.0.0.1:\($0)" }
    let peers = ports.suffix(Self.memberCount).map { "http://127.0.0.1:\($0)" }
    let dialled = try route(ports.suffix(Self.memberCount)).map { "http://127.0.0.1:\($0)" }
    let initial = zip(names, dialled).map { "\($0)=\($1)" }.joined(separator: ",")
    try launch { index, place in
      [
        program, "--name", names[index], "--data-dir", place + "/data", "--listen-client-urls", clients[index],
        "--advertise-client-urls", clients[index], "--listen-peer-urls", peers[index],
        "--initial-advertise-peer-urls", dialled[index], "--initial-cluster", initial, "--initial-cluster-state", "new",
        "--initial-cluster-token", "rialto-bench", "--logger", "zap", "--log-level", "warn",
      ]
    }
    connections = try await retry("etcd has no leader") {
      for (index, port) in clientPorts.enumerated() {
        let connection = try GRPCConnection(port: port)
        let status = try connection.status()
        version = status.version
        guard status.leader != 0, status.leader == status.member else { continue }
        leader = index
        return [connection]
      }
      throw BenchError("none of the members leads")
    }
    try await retry("etcd takes no writes") { try write(Self.value) }
  }

  private func connected() throws -> GRPCConnection {
    guard let connection = connections.first else { throw BenchError("etcd is not connected") }
    return connection
  }

  private func request(_ value: [UInt8]) -> [UInt8] {
    puts += 1
    return Protobuf.put("o\(puts)", value)
  }

  private func transaction(_ value: [UInt8], puts: Int) -> [UInt8] {
    var transaction = Protobuf()
    for _ in 0..<puts {
      // `success` holds operations, of which a put is the second kind; without conditions they are all done.
      var operation = Protobuf()
      operation.write(2, request(value))
      transaction.write(2, operation.bytes)
    }
    return transaction.bytes
  }

  public func write(_ value: [UInt8]) throws {
    _ = try connected().call("/etcdserverpb.KV/Put", request(value))
  }

  /// In transactions that put many values: it takes three times as many as one by one.
  public func write(_ value: [UInt8], window: Int, while shouldContinue: () -> Bool) throws -> Int {
    let connection = try connected()
    let puts = min(Self.putsPerTransaction, window)
    var count = 0
    var inFlight = 0
    while true {
      while inFlight + puts <= window, shouldContinue() {
        try connection.begin("/etcdserverpb.KV/Txn", transaction(value, puts: puts))
        inFlight += puts
        count += puts
      }
      guard inFlight > 0 else { return count }
      let answer = Protobuf(bytes: try connection.awaitAnswer())
      guard answer.field(2)?.number == 1 else { throw BenchError("etcd has refused a transaction") }
      inFlight -= puts
    }
  }

  public func connectToAll() async throws { try await connect(to: Array(clientPorts.indices)) }

  /// Replaces the connection to the leader with one to each of these members.
  public func connect(to members: [Int]) async throws {
    connections = try await retry("a member of etcd takes no writes") {
      try members.map { member in
        let connection = try GRPCConnection(port: clientPorts[member])
        _ = try connection.call("/etcdserverpb.KV/Put", request(Self.value))
        return connection
      }
    }
  }

  public var descriptors: [Int32] { connections.map(\.descriptor) }

  /// Values that are sent together share a transaction.
  public func send(_ value: [UInt8], numbers: Range<Int>, on connection: Int) throws {
    for first in stride(from: numbers.lowerBound, to: numbers.upperBound, by: Self.putsPerTransaction) {
      let part = first..<min(numbers.upperBound, first + Self.putsPerTransaction)
      let (method, message) = part.count == 1 ? ("Put", request(value)) : ("Txn", transaction(value, puts: part.count))
      calls[connection][try connections[connection].begin("/etcdserverpb.KV/" + method, message)] = part
    }
  }

  public func receive(on connection: Int, _ answer: (Range<Int>, Bool) -> Void) throws {
    for (stream, message) in try connections[connection].takeEnded() {
      if let numbers = calls[connection].removeValue(forKey: stream) { answer(numbers, message != nil) }
    }
  }

  public func ping() throws { _ = try connected().status() }
}

extension GRPCConnection {
  /// The status that a member reports.
  func status() throws -> (member: UInt64, leader: UInt64, version: String) {
    let answer = Protobuf(bytes: try call("/etcdserverpb.Maintenance/Status", []))
    let header = Protobuf(bytes: answer.field(1)?.bytes ?? [])
    return (
      header.field(2)?.number ?? 0, answer.field(4)?.number ?? 0,
      String(decoding: answer.field(2)?.bytes ?? [], as: UTF8.self)
    )
  }
}

/// The subset of Protocol Buffers that the calls to etcd need.
struct Protobuf {
  var bytes: [UInt8] = []

  /// A `PutRequest` of etcd.
  static func put(_ key: String, _ value: [UInt8]) -> [UInt8] {
    var message = Protobuf()
    message.write(1, Array(key.utf8))
    message.write(2, value)
    return message.bytes
  }

  mutating func write(_ field: UInt8, _ value: [UInt8]) {
    bytes.append(field << 3 | 2)
    var count = value.count
    while count >= 128 {
      bytes.append(UInt8(truncatingIfNeeded: count) | 128)
      count >>= 7
    }
    bytes.append(UInt8(count))
    bytes += value
  }

  struct Field {
    var number: UInt64 = 0
    var bytes: [UInt8] = []
  }

  /// The first field of that number; nil if there is none, or the message cannot be read that far.
  func field(_ wanted: UInt64) -> Field? {
    var rest = bytes[...]
    func varint() -> UInt64? {
      var value: UInt64 = 0
      var shift: UInt64 = 0
      while let byte = rest.popFirst(), shift < 64 {
        value |= UInt64(byte & 127) << shift
        if byte < 128 { return value }
        shift += 7
      }
      return nil
    }
    while let key = varint() {
      var field = Field()
      switch key & 7 {
      case 0:
        guard let number = varint() else { return nil }
        field.number = number
      case 1, 5:
        let width = key & 7 == 1 ? 8 : 4
        guard rest.count >= width else { return nil }
        rest = rest.dropFirst(width)
      case 2:
        guard let count = varint(), count <= UInt64(rest.count) else { return nil }
        field.bytes = Array(rest.prefix(Int(count)))
        rest = rest.dropFirst(Int(count))
      default: return nil
      }
      if key >> 3 == wanted { return field }
    }
    return nil
  }
}
