/// A replicated system that Rialto is compared with: three members on this machine, and a connection to one of them.
///
/// Any thread may use it, but only one at a time. A call that waits for the system blocks its thread.
public protocol PeerSystem: AnyObject, Sendable {
  /// With its version and what matters of its settings.
  var title: String { get }
  /// How it is talked to, in a few words.
  var clientTitle: String { get }

  /// Its processes, while they run.
  var pids: [Int32] { get }

  /// Starts the members, waits until they have a leader and take writes, and connects to the leader.
  /// - Throws: `BenchError`, or `CancellationError` if the task was cancelled; `stop` cleans up in any case.
  func start() async throws

  /// Writes one value and waits until a majority has it on disk.
  func write(_ value: [UInt8]) throws

  /// Writes a value again and again, with as many unanswered as `window` says, in whatever way it takes most of them.
  /// - Parameter shouldContinue: asked before more are sent.
  /// - Returns: how many, once a majority has them all.
  func write(_ value: [UInt8], window: Int, while shouldContinue: () -> Bool) throws -> Int

  /// A round trip that the other side answers by itself: what client, socket and protocol cost.
  func ping() throws

  /// Ends every process that was started. May be called again.
  func stop()
}

/// A `PeerSystem` that supports an open-loop load: it acknowledges every write, and the client sends more without
/// waiting.
public protocol SteadyPeer: PeerSystem {
  /// Starts as `start()` does, but the members dial each other at other ports.
  /// - Parameter route: gets the ports on which the members listen for each other, and returns those to dial.
  func start(through route: ([UInt16]) throws -> [UInt16]) async throws

  /// Replaces the connection to the leader with one to each member.
  func connectToAll() async throws

  /// The socket of each connection, while it runs.
  var descriptors: [Int32] { get }

  /// Sends a value once for each of these numbers, at once. The numbers of a load ascend.
  func send(_ value: [UInt8], numbers: Range<Int>, on connection: Int) throws

  /// Reads the answers that have come, without waiting for more.
  func receive(on connection: Int, _ answer: (_ numbers: Range<Int>, _ isStored: Bool) -> Void) throws
}

extension SteadyPeer {
  public func start() async throws { try await start { $0 } }
}
