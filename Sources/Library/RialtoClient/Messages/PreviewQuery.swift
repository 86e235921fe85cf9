/// A query for what the tentative book would do with an order: `order, as in a submit frame · id of an order to cancel
/// first, or none`.
package struct PreviewQuery: Equatable, Sendable, ByteCodable {
  package let order: Order
  package let replaced: Dot

  package init(_ order: Order, replacing replaced: Dot = .none) { (self.order, self.replaced) = (order, replaced) }

  package func write(to writer: inout ByteWriter) {
    var context = CommandContext()
    writer.write(command: .order(order), &context)
    replaced.write(to: &writer)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    var context = CommandContext()
    let head = try reader.readByte("command")
    guard case .order(let order)? = try reader.readCommand(head: head, &context)?.canonical, order.firstDot.isNone,
      order.protection.role == nil
    else { throw .invalid(field: "previewed order") }
    self.init(order, replacing: try reader.readEntry("order id"))
  }
}

extension RialtoClient {
  package func preview(_ query: PreviewQuery) async throws(ClientError) -> OrderVerdict {
    try await OrderVerdict(received: record(.preview(query)))
  }
}
