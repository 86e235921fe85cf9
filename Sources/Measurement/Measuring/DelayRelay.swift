import DequeModule
import Foundation
import Synchronization

/// A TCP relay that adds network delay between the members of a cluster on this machine, without privileges or a kernel
/// module.
///
/// Each member gets a second port on loopback, to which its peers connect. One thread forwards the bytes, and delays
/// them by the same time in each direction. Clients connect to the member's own port.
package final class DelayRelay: Sendable {
  private let delayMicroseconds: UInt64
  private let listeners: [(descriptor: Int32, port: UInt16)]
  private let isStopped = Atomic(false)

  package init(members: Int, delayMicroseconds: UInt64) throws {
    self.delayMicroseconds = delayMicroseconds
    listeners = try (0..<members).map { _ in try Sockets.listening(backlog: SOMAXCONN) }
  }

  deinit { for listener in listeners { close(listener.descriptor) } }

  /// Relays until `stop`. Call it once.
  /// - Parameter ports: where each member listens, or soon will.
  /// - Returns: the port that leads to each of them.
  package func start(to ports: [UInt16]) throws -> [UInt16] {
    let links = try RelayLinks(Array(zip(listeners.map(\.descriptor), ports)), delayMicroseconds)
    Thread.detachNewThread { [self] in
      while !isStopped.load(ordering: .relaxed) { links.turn() }
    }
    return listeners.map(\.port)
  }

  package func stop() { isStopped.store(true, ordering: .relaxed) }
}

/// The connections of a `DelayRelay`. Only its thread uses them.
private final class RelayLinks: @unchecked Sendable {
  /// The relay stops reading while this many bytes are in flight.
  private static let heldBytesMax = 64 << 20
  private static let readBytes = 1 << 18
  private static let idleMicroseconds: UInt64 = 100_000
  private static let retryMicroseconds: UInt64 = 1_000

  private let routes: [(listener: Int32, port: UInt16)]
  private let delayMicroseconds: UInt64
  private let poller: Poller
  /// By tag. The tags of a link's two sockets differ in the last bit; a listener's tag is its index.
  private var sockets: [Int: Int32] = [:]
  private var nextTag: Int
  /// In the order of their times. An element without bytes closes its socket.
  private var held: Deque<(due: UInt64, tag: Int, bytes: [UInt8])> = []
  /// By tag, the bytes that are due but did not fit into their socket. A paused member must not block other links.
  private var unsent: [Int: [UInt8]] = [:]
  private var heldBytes = 0
  private var chunk = [UInt8](repeating: 0, count: readBytes)

  init(_ routes: [(listener: Int32, port: UInt16)], _ delayMicroseconds: UInt64) throws {
    self.routes = routes
    self.delayMicroseconds = delayMicroseconds
    nextTag = 2 * routes.count
    poller = try Poller()
    for (tag, route) in routes.enumerated() { try poller.add(route.listener, tag: tag) }
  }

  deinit { for socket in sockets.values { close(socket) } }

  func turn() {
    for tag in Array(unsent.keys) { write([], to: tag) }
    while let next = held.first, next.due <= Timing.microseconds() {
      held.removeFirst()
      if next.bytes.isEmpty { end(next.tag) } else { write(next.bytes, to: next.tag) }
    }
    let due = held.first.map { $0.due - min($0.due, Timing.microseconds()) } ?? Self.idleMicroseconds
    let wait = unsent.isEmpty ? due : min(due, Self.retryMicroseconds)
    guard heldBytes < Self.heldBytesMax else { return Thread.sleep(forTimeInterval: Double(wait) / 1e6) }
    for tag in poller.readable(waitMicroseconds: wait) {
      if tag < routes.count { link(routes[tag].listener, to: routes[tag].port) } else { read(tag) }
    }
  }

  private func link(_ listener: Int32, to port: UInt16) {
    guard let caller = try? Sockets.accepted(from: listener) else { return }
    let tag = nextTag
    nextTag += 2
    sockets[tag] = caller
    do {
      let member = try Sockets.connected(port: port)
      sockets[tag ^ 1] = member
      try poller.add(caller, tag: tag)
      try poller.add(member, tag: tag ^ 1)
    } catch {
      // The member does not listen yet, and its peer will dial again.
      end(tag)
    }
  }

  private func read(_ tag: Int) {
    guard let socket = sockets[tag] else { return }
    let count = recv(socket, &chunk, Self.readBytes, Int32(MSG_DONTWAIT))
    if count > 0 {
      hold(Array(chunk[..<count]), for: tag ^ 1)
    } else if count == 0 || errno != EAGAIN && errno != EINTR {
      end(tag)
    }
  }

  private func write(_ bytes: [UInt8], to tag: Int) {
    guard let socket = sockets[tag] else {
      heldBytes -= bytes.count
      return
    }
    var all = unsent.removeValue(forKey: tag) ?? []
    all += bytes
    let count = send(socket, all, all.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL))
    let isLost = count < 0 && errno != EAGAIN && errno != EINTR
    if count > 0 {
      all.removeFirst(count)
      heldBytes -= count
    }
    if !all.isEmpty { unsent[tag] = all }
    if isLost { end(tag) }
  }

  private func hold(_ bytes: [UInt8], for tag: Int) {
    held.append((Timing.microseconds() + delayMicroseconds, tag, bytes))
    heldBytes += bytes.count
  }

  private func end(_ tag: Int) {
    guard let socket = sockets.removeValue(forKey: tag) else { return }
    close(socket)
    heldBytes -= unsent.removeValue(forKey: tag)?.count ?? 0
    hold([], for: tag ^ 1)
  }
}
