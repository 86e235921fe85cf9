/// A connection to one member of etcd that puts values without waiting for answers. One thread uses it at a time.
public final class EtcdClient: @unchecked Sendable {
  public typealias Call = UInt32

  private let connection: GRPCConnection
  private let port: UInt16
  private var puts = 0

  init(port: UInt16) throws {
    self.port = port
    connection = try GRPCConnection(port: port)
  }

  /// Sends a value under a new key.
  public func put(_ value: [UInt8]) throws -> Call {
    puts += 1
    return try connection.begin("/etcdserverpb.KV/Put", Protobuf.put("o\(port)-\(puts)", value))
  }

  /// The calls that have ended, and whether each has succeeded. Returns as soon as the member has sent anything.
  public func answers(waitMilliseconds: Int32) throws -> [(call: Call, isDone: Bool)] {
    try connection.takeEnded(waitMilliseconds: waitMilliseconds).map { ($0.stream, $0.message != nil) }
  }
}
