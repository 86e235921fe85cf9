import NIOCore
import Primitives
import Replica
import RialtoClient
import Transport
import Wire

/// Where a node stands between its start and its end.
struct NodePhase {
  var isStopping = false
  var hasStopped = false
  /// Nothing may be written or sent any more.
  var hasFailed = false
  /// Nothing is written any more nor said to other nodes; clients may read.
  var isDiskFull = false
  /// The same, because another program has held the write lock for too long.
  var isLockedOut = false
  /// The replica is done: another one starts from what is on disk.
  var isStartingAnew = false
}

/// When a node's next turn and tick are.
struct NodeTicks {
  var isTurnScheduled = false
  var next: Scheduled<Void>?
  var number: UInt64 = 0
  /// Nothing goes on for which a few milliseconds matter.
  var isEasy = false
}

/// Connections to members and clients, by what becomes of them.
struct NodeNetwork {
  let listeners: Listeners
  /// What everybody is told to dial, if it was given.
  let advertised: Address?
  var dials = DialHistory()
  let places = ConnectionLimits()
  /// By peer index.
  var links: [Connection?] = []
  var connections: [ObjectIdentifier: Connection] = [:]
  /// When it was last said that there are too many connections.
  var lastCrowd: NIODeadline?
  /// Since when nobody lets this process in for a reason that will not pass.
  var refusedSince: NIODeadline?

  // What was written to and not flushed yet. Peers come first: orders become final by them.
  var touchedLinks: [Connection] = []
  var touched: [Connection] = []
  /// The frame of the batch that was sent last: it goes to several peers.
  var batchFrame: (signature: Signature, buffer: ByteBuffer)?

  // Injected faults: looked up only.
  var cutLinks: [NodeID: CutLink.Direction] = [:]
  /// Since when nothing that those say is heard.
  var cutSince = NIODeadline.now()
}

/// Clients, and what they wait for.
struct NodeClients {
  var sessions: [SessionID: ClientSession] = [:]
  var nextSession: UInt64 = 1
  var lastSweep = NIODeadline.now()
  var orders = WaitingOrders()
  var market = MarketSubscriptions()
  var followers = FinalSubscriptions()
  var reads = WaitingReads()
  /// Questions that other members are being asked.
  var questions = 0
  var inspections = BookCaptures()
  let backgroundReader: BackgroundReader
  var leaveRequest: LeaveRequest?
}

/// What a node watches of itself.
struct NodeWatch {
  var health = Health.sound
  /// A time that should become final soon, while no majority of the members is heard: see `watchFinality`.
  var probe: Stamp?
  /// Such a time has become final: other nodes pass on what the silent members say.
  var isRelayed = false
  var isFinalityStopped = false
  /// Since when it is between two views.
  var wedgedSince: NIODeadline?
  var isClockLogged = false
  /// What the last damage on purpose was.
  var injected = ""
  /// Its log was empty when it started, and it has not been a member since.
  var isNew = false
}
