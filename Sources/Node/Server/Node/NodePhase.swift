/// Why a node cannot write to its disk. During the outage the node accepts no orders and has no links to peers, but it
/// still answers reads.
enum DiskOutage {
  /// Lasts until the node is restarted.
  case full
  /// Another program has held the write lock for too long. Ends when the lock is released.
  case locked
  /// The journal has reached its limit, whether or not the file is locked. Ends when the file has caught up.
  case journalFull

  /// Whether the node resumes without a restart.
  var isTemporary: Bool { self != .full }

  var text: String {
    switch self {
    case .full:
      "this node's disk is full: it takes no orders and serves only final data; free space, then restart it"
    case .locked:
      "another program has locked this node's file for too long: the node takes no orders, serves only final data, "
        + "and resumes by itself when the lock is released"
    case .journalFull:
      "this node's journal is full: the node takes no orders, serves only final data, and resumes by itself when its "
        + "file has caught up; `rialto status` shows whether another program has locked the file"
    }
  }
}

/// The life cycle of a node.
///
/// A disk outage can begin during a reload or a stop, and persists beyond both. So these two phases store the outage.
enum NodePhase: Equatable {
  /// Can transition to: `readOnly`, `reloading`, `stopping`, `halted`, `stopped` (if the start fails).
  case running
  /// The replica stands still. To its peers the node looks as if it had crashed.
  ///
  /// Can transition to: `running`, `reloading`, `stopping`, `halted`, `stopped` (if the start fails).
  case readOnly(DiskOutage)
  /// The replica is obsolete, and a new one is about to be loaded from disk.
  ///
  /// Can transition to: `running`, `readOnly`, `halted`, `stopped` (if the start fails).
  case reloading(DiskOutage?)
  /// The node accepts no more input, but finishes its last turns.
  ///
  /// Can transition to: `halted`, `stopped`.
  case stopping(DiskOutage?)
  /// The node is stopping and runs no more turns, because it has failed or its replica is obsolete.
  ///
  /// Can transition to: `stopped`.
  case halted(DiskOutage?)
  /// The files are closed.
  ///
  /// Can transition to: nothing.
  case stopped

  var outage: DiskOutage? {
    switch self {
    case .running, .stopped: nil
    case .readOnly(let outage): outage
    case .reloading(let outage), .stopping(let outage), .halted(let outage): outage
    }
  }

  /// Whether the replica may take inputs, write and send.
  var isActive: Bool {
    switch self {
    case .running, .stopping(nil): true
    case .readOnly, .reloading, .stopping(.some), .halted, .stopped: false
    }
  }

  var isStopping: Bool {
    switch self {
    case .running, .readOnly, .reloading: false
    case .stopping, .halted, .stopped: true
    }
  }

  var isReloading: Bool { if case .reloading = self { true } else { false } }

  /// Whether the node is neither reloading nor stopping.
  var isServing: Bool { !isReloading && !isStopping }

  // MARK: Transitions

  /// - Parameter outage: nil ends the current one.
  mutating func setOutage(_ outage: DiskOutage?) {
    switch self {
    case .running, .readOnly: self = outage.map(Self.readOnly) ?? .running
    case .reloading: self = .reloading(outage)
    case .stopping: self = .stopping(outage)
    case .halted: self = .halted(outage)
    case .stopped: break
    }
  }

  mutating func beginReload() {
    switch self {
    case .running, .readOnly: self = .reloading(outage)
    case .stopping: self = .halted(outage)
    case .reloading, .halted, .stopped: break
    }
  }

  mutating func endReload() {
    if case .reloading(let outage) = self { self = outage.map(Self.readOnly) ?? .running }
  }

  /// - Returns: false if the node was already stopping.
  mutating func beginStop(hasFailed: Bool) -> Bool {
    let isFirst = !isStopping
    switch self {
    case .running, .readOnly, .stopping: self = hasFailed ? .halted(outage) : .stopping(outage)
    case .reloading: self = .halted(outage)
    case .halted, .stopped: break
    }
    return isFirst
  }

  /// - Returns: false if the node had already stopped.
  mutating func endStop() -> Bool { exchange(&self, with: .stopped) != .stopped }
}
