import NIOCore
import Transport

/// Connections with writes that are not flushed yet.
final class Outbox {
  private var links: [Connection] = []
  private var clients: [Connection] = []

  func write(_ buffer: ByteBuffer, toPeer link: Connection) {
    link.write(buffer)
    links.append(link)
  }

  func write(_ buffer: ByteBuffer, toClient connection: Connection) {
    connection.write(buffer)
    clients.append(connection)
  }

  /// Flushes peers first, because finality depends on them.
  func flush() {
    // A flush can call back into the node, which may then write more.
    let linkCount = links.count
    for index in 0..<linkCount { links[index].flush() }
    links.removeFirst(linkCount)
    let clientCount = clients.count
    for index in 0..<clientCount { clients[index].flush() }
    clients.removeFirst(clientCount)
  }
}
