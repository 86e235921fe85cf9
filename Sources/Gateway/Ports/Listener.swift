import Glibc
import NIOCore
import Resources

/// Whose quota a connection counts against: the account with whose key it has authenticated, or otherwise its IP
/// address.
enum ConnectionHolder: Hashable, Sendable {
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
  /// Ends what has been silent for too long. It is also called after a change of instruments or listen keys.
  /// - Returns: when it needs the next check. For an earlier one, it must call `Listener.checkSoon`.
  func check(_ now: NIODeadline) -> NIODeadline
  /// Bytes queued for a slow client, in addition to those in its channel.
  var waitingBytes: Int { get }
  /// The gateway stops: says so if the protocol can, finishes what is in flight, and closes.
  func stop()
}

/// Tracks the connections of all ports, and enforces the connection limits that the ports share.
///
/// Belongs to the gateway's event loop.
final class Listener: @unchecked Sendable {
  /// A node beside the gateway needs files, too.
  private let connectionsMax = min(
    ControlGroup.own.fit(16_384, unitBytes: 16_384, parts: 2),
    Listener.filesMax - min(Listener.filesMax / 2, 4_096))
  /// At the limit, a holder with more connections gives way.
  private static let quota = 64
  /// The search for that holder passes over all connections, so it makes room for several.
  private static let displacedAtOnce = 32
  /// The limit on bytes queued for all slow clients together. Beyond it the connections with the most are closed.
  static let waitingBytesMax = ControlGroup.own.fit(512 * 1024 * 1024, parts: 8)
  /// The same near the memory limit.
  private static let waitingBytesMaxIfShort = 1024 * 1024
  /// How long answers that are in flight may take when the gateway stops.
  static let stoppingSeconds: Int64 = 3

  private typealias Entry = (channel: any Channel, connection: any ListenerConnection, since: NIODeadline)

  private let loop: any EventLoop
  private let access: Access
  private let catalog: MarketCatalog
  private var connections: [ObjectIdentifier: Entry] = [:]
  private var checks = Deadlines<ObjectIdentifier, NIODeadline>()
  /// The changes of instruments and listen keys that all connections have checked.
  private var checkedChanges = 0
  /// How often a connection was checked.
  private(set) var visits = 0
  /// By the count that was asked for: the newcomers for which a search has found no room in this second.
  private var turnedAway: [Int: Set<ConnectionHolder?>] = [:]
  /// The answers of this turn of the event loop; at most one for each connection.
  private var finished: [(connection: HTTPConnection, response: HTTPResponse)] = []
  private var spare = Spare<(connection: HTTPConnection, response: HTTPResponse)>()
  /// How many HTTP requests were answered, by status code.
  private(set) var answers: [Int: UInt64] = [:]
  var hasStarted = false
  private(set) var isClosing = false
  var date = HTTPDate.Clock()
  var buffers = ReusedBuffer()

  init(_ access: Access, _ catalog: MarketCatalog, on loop: any EventLoop) {
    (self.access, self.catalog, self.loop) = (access, catalog, loop)
  }

  var connectionCount: Int { connections.count }
  var isOpen: Bool { hasStarted && !isClosing }

  /// The last eighth of the connections is kept for requests, so that a customer can always cancel.
  /// - Parameter newcomer: nil if it is not known yet.
  func makeRoomToListen(for newcomer: ConnectionHolder?) throws(APIError) {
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
        of: connections.values, quota: Self.quota, by: { $0.connection.holder }),
      holder != newcomer, own.count - needed >= Self.quota
    else {
      turnedAway[count, default: []].insert(newcomer)
      return false
    }
    let now = NIODeadline.now()
    let ranked = own.map { (entry: $0, rank: holder.rank(age: now - $0.since, isIdle: $0.connection.isIdle)) }
      .sorted { $0.rank < $1.rank }
    for (entry, _) in ranked.dropLast(Self.quota).prefix(needed + Self.displacedAtOnce) {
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
    loop.execute { [self] in
      var due = exchange(&finished, with: spare.take())
      for (connection, response) in due { connection.send(response) }
      spare.keep(&due)
    }
  }

  /// How many files this process may have open.
  private static var filesMax: Int {
    var limit = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    return Int(clamping: limit.rlim_cur)
  }

  /// Checks a connection within a second.
  func checkSoon(_ channel: (any Channel)?) {
    if let channel { scheduleCheck(ObjectIdentifier(channel), at: .distantPast) }
  }

  private func scheduleCheck(_ id: ObjectIdentifier, at time: NIODeadline) {
    if connections[id] != nil { checks.add(id, at: time) }
  }

  /// Called once a second. It visits the connections whose deadline has passed, and those whose client does not read.
  func check(_ now: NIODeadline) {
    turnedAway = [:]
    let (isShort, changes) = (access.memoryShortage != nil, catalog.revision + access.listenKeys.removals)
    let checksAll = exchange(&checkedChanges, with: changes) != changes || isShort
    let bytesMax = isShort ? Self.waitingBytesMaxIfShort : Self.waitingBytesMax
    var slow: [(bytes: Int, channel: any Channel)] = []
    for id in checks.popDue(at: checksAll ? .distantFuture : now) {
      guard let (channel, connection, _) = connections[id] else { continue }
      visits += 1
      let next = connection.check(now)
      scheduleCheck(id, at: channel.isWritable ? next : now)
      if !channel.isWritable { slow.append((channel.waitingBytes + connection.waitingBytes, channel)) }
    }
    var total = slow.reduce(0) { $0 + $1.bytes }
    guard total > bytesMax else { return }
    for (bytes, channel) in slow.sorted(by: { $0.bytes > $1.bytes }) where total > bytesMax {
      channel.close(promise: nil)
      total -= bytes
    }
  }

  /// Counts a new channel against the limit, until it closes. Call `watch` next.
  func admit(_ channel: any Channel) throws {
    guard shrink(to: connectionsMax - 1, for: nil) else { throw GatewayError("too many connections") }
    let id = ObjectIdentifier(channel)
    channel.closeFuture.whenComplete { [self] _ in
      connections[id] = nil
      checks.remove(id)
    }
  }

  /// Makes `connection` the owner of the channel.
  func watch(_ channel: any Channel, _ connection: any ListenerConnection) {
    connections[ObjectIdentifier(channel)] = (channel, connection, .now())
    checkSoon(channel)
  }

  /// Ends all connections.
  func close(isolation: isolated (any Actor)? = #isolation) async {
    isClosing = true
    for (_, connection, _) in connections.values { connection.stop() }
    let channels = connections.values.map(\.channel)
    let rest = loop.scheduleTask(in: .seconds(Self.stoppingSeconds)) {
      for channel in channels { channel.close(promise: nil) }
    }
    try? await EventLoopFuture.andAllComplete(channels.map(\.closeFuture), on: loop).get()
    rest.cancel()
  }
}

extension Channel {
  /// Bytes that were written and not yet sent.
  var waitingBytes: Int { (try? syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }
}
