/// A connection between two processes. Each end has its own state, so one end may consider the connection open after
/// the other has closed it.
final class SimulatedConnection {

  /// One end of the connection: its process, and the messages that are in flight to that process.
  struct End {
    let node: Int
    var isOpen = true
    /// Last arrival: a stream keeps the order.
    var lastArrival: UInt64 = 0
    /// Messages that wait while the path is cut: a stream retransmits them.
    var stalled: [WorldEvent] = []
  }

  let number: Int
  var dialler: End
  var listener: End

  init(number: Int, dialler: Int, listener: Int) {
    self.number = number
    self.dialler = End(node: dialler)
    self.listener = End(node: listener)
  }

  /// The end at `node`.
  subscript(_ node: Int) -> End {
    @inline(__always) _read { if dialler.node == node { yield dialler } else { yield listener } }
    @inline(__always) _modify { if dialler.node == node { yield &dialler } else { yield &listener } }
  }

  func peer(of node: Int) -> Int { dialler.node == node ? listener.node : dialler.node }
}

/// The simulated network: its connections, and which machines can currently reach each other.
package struct SimulatedNetwork {
  let count: Int
  private(set) var connections: [SimulatedConnection] = []
  /// How many faults cut the direction from the row to the column now.
  private var cuts: [[Int]]

  init(count: Int) {
    self.count = count
    cuts = Array(repeating: Array(repeating: 0, count: count), count: count)
  }

  func hears(from: Int, to: Int) -> Bool { cuts[from][to] == 0 }

  package mutating func cut(from: Int, to: Int) { cuts[from][to] += 1 }
  package mutating func restore(from: Int, to: Int) { cuts[from][to] = max(0, cuts[from][to] - 1) }
  mutating func restoreAll() { cuts = Array(repeating: Array(repeating: 0, count: count), count: count) }

  mutating func connect(dialler: Int, listener: Int) -> SimulatedConnection {
    let connection = SimulatedConnection(number: connections.count, dialler: dialler, listener: listener)
    connections.append(connection)
    return connection
  }
}
