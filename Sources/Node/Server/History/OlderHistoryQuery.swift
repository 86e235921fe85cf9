import RialtoClient
import Storage

/// A member's request for older history that it does not have. A node that cannot supply it refuses with `notFound`.
enum OlderHistoryQuery: Equatable, Sendable {
  /// The answer is a `HistoryPage`.
  case rows(HistoryRequest)
  /// The answer is a `TradesHashState` that is further than `after`, unless that has reached the fill `through`.
  case tradesHash(after: TradesHashState?, through: UInt64)
  /// The answer is `MoneyAnswer.transfers` with the member's newest consecutive rows up to this number. Its `next` is
  /// the number below them.
  case transfers(downFrom: UInt64, count: Int)

  var bytes: [UInt8] {
    var writer = ByteWriter()
    switch self {
    case .rows(let request):
      writer.write(0)
      writer.writePrefixed(request.bytes)
    case .tradesHash(let after, let through):
      writer.write(1)
      writer.writePrefixed(after?.bytes ?? [])
      writer.writeVarint(through)
    case .transfers(let last, let count): writer.writeKind(2, last, count)
    }
    return writer.bytes
  }

  init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      let kind = try reader.readVarint("query", max: 2)
      if kind == 2 {
        return try .transfers(
          downFrom: reader.readField(), count: reader.readVarint("count", in: 1...TransferPage.countMax))
      }
      let body = try reader.readPrefixed("query", max: ClientLimits.questionBytesMax)
      if kind == 0 { return .rows(try HistoryRequest(bytes: body)) }
      return .tradesHash(
        after: body.isEmpty ? nil : try TradesHashState(bytes: body), through: try reader.readVarint("last fill"))
    }
  }
}
