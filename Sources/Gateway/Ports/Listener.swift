import Glibc
import NIOCore
import NIOHTTP1
import Resources
import RialtoClient

/// Whose share a connection uses: that of the account whose key it has shown, or else that of its address.
package enum ConnectionHolder: Hashable, Sendable {
  case account(AccountID)
  case address(ClientAddress)

  /// Time for a new connection to show its key.
  private static let grace = TimeAmount.seconds(2)

  /// The lowest rank is closed first. Behind a proxy strangers share an address, so there the oldest sockets stay.
  func rank(age: TimeAmount, isIdle: Bool) -> (Int, Int64) {
    guard case .address = self, age >= Self.grace else { return (2, -age.nanoseconds) }
    return isIdle ? (0, -age.nanoseconds) : (1, age.nanoseconds)
  }
}

/// A connection of any protocol, as the listener sees it.
protocol ListenerConnection: AnyObject {
  var holder: ConnectionHolder { get }
  /// Whether closing it costs the client no answer and no event.
  var isIdle: Bool { get }
  /// Once a second: ends what has been silent for too long.
  func check(_ now: NIODeadline)
  /// Bytes queued for a slow client, in addition to those in its channel.
  var waitingBytes: Int { get }
  /// The gateway stops: says so if the protocol can, finishes what is under way, and closes.
  func stop()
}

/// Accepts and supervises the connections of all ports, which share their limits.
///
/// Belongs to the gateway's event loop.
package final class Listener: @unchecked Sendable {
  /// A node beside the gateway needs files, too.
  private let connectionsMax = min(
    ControlGroup.own.fit(16_384, unitBytes: 16_384, parts: 2),
    Listener.filesMax - min(Listener.filesMax / 2, 4_096))
  /// At the limit, a holder with more connections gives way.
  private static let share = 64
  /// The search for that holder passes over all connections, so it makes room for several.
  private static let displacedAtOnce = 32
  /// The limit on bytes queued for all slow clients together. Beyond it the connections with the most are closed.
  static let waitingBytesMax = ControlGroup.own.fit(512 * 1024 * 1024, parts: 8)
  /// The same near the memory limit.
  private static let waitingBytesMaxIfShort = 1024 * 1024
  /// How long answers that are under way may take when the gateway stops.
  package static let stoppingSeconds: Int64 = 3

  private typealias Entry = (channel: any Channel, connection: any ListenerConnection, since: NIODeadline)

  private let router: Router
  package private(set) lazy var fix = FIXLogons(router.trading) { [weak self] (holder) throws(APIError) in
    try self?.makeRoomToListen(for: holder)
  }
  private var connections: [ObjectIdentifier: Entry] = [:]
  /// By the count that was asked for: the newcomers for which a search has found no room in this second.
  private var turnedAway: [Int: Set<ConnectionHolder?>] = [:]
  /// The answers of this turn of the event loop; at most one for each connection.
  private var finished: [(connection: HTTPConnection, response: HTTPResponse)] = []
  private var spare = Spare<(connection: HTTPConnection, response: HTTPResponse)>()
  private var clock: RepeatedTask?
  /// How many HTTP requests were answered, by status code.
  package private(set) var answers: [Int: UInt64] = [:]
  package private(set) var isClosing = false
  var date = HTTPDate.Clock()
  var buffers = ReusedBuffer()

  package var connectionCount: Int { connections.count }

  /// The last eighth of the connections is kept for requests, so that a customer can always cancel.
  /// - Parameter newcomer: nil if it is not known yet.
  package func makeRoomToListen(for newcomer: ConnectionHolder?) throws(APIError) {
    guard shrink(to: connectionsMax / 8 * 7, for: newcomer) else {
      throw .unavailable("This gateway has too many sockets.")
    }
  }

  /// Closes connections of the largest holder, unless that is the newcomer.
  /// - Returns: whether at most `count` are left.
  private func shrink(to count: Int, for newcomer: ConnectionHolder?) -> Bool {
    let needed = connections.count - count
    if needed <= 0 { return true }
    guard turnedAway[count]?.contains(newcomer) != true,
      let (holder, own) = SharedLimit<ConnectionHolder>.largest(
        of: connections.values, share: Self.share, by: { $0.connection.holder }),
      holder != newcomer, own.count - needed >= Self.share
    else {
      turnedAway[count, default: []].insert(newcomer)
      return false
    }
    let now = NIODeadline.now()
    let ranked = own.map { (entry: $0, rank: holder.rank(age: now - $0.since, isIdle: $0.connection.isIdle)) }
      .sorted { $0.rank < $1.rank }
    for (entry, _) in ranked.dropLast(Self.share).prefix(needed + Self.displacedAtOnce) {
      connections[ObjectIdentifier(entry.channel)] = nil
      entry.channel.close(promise: nil)
    }
    return true
  }

  func count(_ status: Int) { answers[status, default: 0] += 1 }

  /// Writes an answer at the end of this turn. System calls in a row cost less than those between other work, and
  /// the connection's next request does not begin in the middle of the caller's work.
  func queue(_ response: HTTPResponse, for connection: HTTPConnection) {
    finished.append((connection, response))
    guard finished.count == 1 else { return }
    router.executor.loop.execute { [self] in
      var due = exchange(&finished, with: spare.take())
      for (connection, response) in due { connection.send(response) }
      spare.keep(&due)
    }
  }

  package init(_ router: Router) { self.router = router }

  /// How many files this process may have open.
  private static var filesMax: Int {
    var limit = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    return Int(clamping: limit.rlim_cur)
  }

  package func start(isLoopback: Bool) {
    router.access.restrictDemoKeys(isLoopback: isLoopback)
    router.access.checkCertificate()
    clock = router.executor.loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in self.check()
    }
  }

  private func check() {
    let now = NIODeadline.now()
    router.access.tick(now)
    fix.tick()
    turnedAway = [:]
    let bytesMax = router.access.memoryShortage == nil ? Self.waitingBytesMax : Self.waitingBytesMaxIfShort
    var slow: [(bytes: Int, channel: any Channel)] = []
    for (channel, connection, _) in connections.values {
      connection.check(now)
      if !channel.isWritable { slow.append((channel.waitingBytes + connection.waitingBytes, channel)) }
    }
    var total = slow.reduce(0) { $0 + $1.bytes }
    guard total > bytesMax else { return }
    for (bytes, channel) in slow.sorted(by: { $0.bytes > $1.bytes }) where total > bytesMax {
      channel.close(promise: nil)
      total -= bytes
    }
  }

  package func take(_ channel: any Channel, speaksFIX: Bool) throws {
    guard shrink(to: connectionsMax - 1, for: nil) else { throw GatewayError("too many connections") }
    let (pipeline, address) = (channel.pipeline.syncOperations, ClientAddress(channel.remoteAddress))
    if let tls = router.access.tls { try pipeline.addHandler(TLSHandler(tls)) }
    if speaksFIX {
      let connection = FIXConnection(fix, address)
      try pipeline.addHandler(connection)
      watch(channel, connection)
    } else {
      let connection = HTTPConnection(router, self, address)
      try pipeline.addHandlers([connection.decoder, connection])
      watch(channel, connection)
    }
    let id = ObjectIdentifier(channel)
    channel.closeFuture.whenComplete { _ in self.connections[id] = nil }
  }

  /// Makes `connection` the owner of the channel.
  func watch(_ channel: any Channel, _ connection: any ListenerConnection) {
    connections[ObjectIdentifier(channel)] = (channel, connection, .now())
  }

  /// Ends all connections.
  package func close() async {
    try? await router.executor.loop.flatSubmit {
      self.isClosing = true
      for (_, connection, _) in self.connections.values { connection.stop() }
      let channels = self.connections.values.map(\.channel)
      let rest = self.router.executor.loop.scheduleTask(in: .seconds(Self.stoppingSeconds)) {
        for channel in channels { channel.close(promise: nil) }
      }
      return EventLoopFuture.andAllComplete(channels.map(\.closeFuture), on: self.router.executor.loop).map {
        rest.cancel()
        self.clock?.cancel()
      }
    }.get()
  }
}

extension Channel {
  /// Bytes that were written and not yet sent.
  var waitingBytes: Int { (try? syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }
}
