import Primitives
import Transport

/// Connections with writes that are not flushed yet.
final class Outbox {
  private var links: [Connection] = []
  private var clients: [ClientLink] = []
  /// Clients whose writes wait for `release`, or leave with a later write to them.
  private var held: [ClientLink] = []
  private var isHolding = false
  private var spare = Spare<ClientLink>()

  /// Notes a write to a peer.
  func add(peer link: Connection) { links.append(link) }

  /// Notes a write to a client.
  func add(_ client: ClientLink) {
    guard client !== (isHolding ? held.last : clients.last) else { return }
    if isHolding { held.append(client) } else { clients.append(client) }
  }

  /// Holds what `body` writes to clients. In a round, an order's final report follows its first answers so closely that
  /// one packet for all of them arrives about as soon.
  func hold(_ body: () -> Void) {
    isHolding = true
    defer { isHolding = false }
    body()
  }

  func release() {
    guard !held.isEmpty else { return }
    clients += held
    held.removeAll(keepingCapacity: true)
  }

  func flushPeers() {
    // A flush can call back into the node, which may then write more.
    let linkCount = links.count
    guard linkCount > 0 else { return }
    for index in 0..<linkCount { links[index].flush() }
    links.removeFirst(linkCount)
  }

  /// Flushes peers first, because finality depends on them.
  func flush() {
    flushPeers()
    guard !clients.isEmpty else { return }
    var due = exchange(&clients, with: spare.take())
    for client in due { client.connection.flush() }
    spare.keep(&due)
  }
}
