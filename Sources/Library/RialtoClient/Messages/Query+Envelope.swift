/// The queries of kind 12 travel in an envelope: `12 · length · mark u8 · fields`.
///
/// The list is closed. A new query gets a kind of its own.
extension Query {
  /// The content of its envelope; nil if it has none.
  var enveloped: [UInt8]? {
    switch self {
    case .leave: [0]
    case .slowSyncs(let milliseconds): [0, 0] + Self.varint(milliseconds)
    case .paidOut: [245]
    case .olderHistory(let bytes): [246] + bytes
    case .export(let bytes): [247] + bytes
    case .backup(let slice): [248] + Self.varint(slice)
    case .keys(let bytes): [249] + bytes
    case .candidate: [250]
    case .money(let query): [251] + query.bytes
    case .briefStatus: [252]
    case .readModel(let query): [253] + query.bytes
    case .members(let bytes): [254] + bytes
    // The bytes of these public types begin with their mark.
    case .damage(let fault): fault.bytes
    case .history(let query): query.bytes
    case .comparison(let bytes), .unreadable(let bytes, _): bytes
    default: nil
    }
  }

  private static func varint(_ number: UInt64) -> [UInt8] {
    var writer = ByteWriter()
    writer.writeVarint(number)
    return writer.bytes
  }

  init(enveloped bytes: [UInt8]) {
    func number(at offset: Int, max: UInt64) throws(CodecError) -> UInt64 {
      try Array(bytes[offset...]).decode { (reader) throws(CodecError) in try reader.readVarint("number", max: max) }
    }
    let fields = Array(bytes.dropFirst())
    do throws(CodecError) {
      switch (bytes.first, fields.first) {
      case (0, nil): self = .leave
      case (0, 0): self = .slowSyncs(milliseconds: try number(at: 2, max: Self.syncDelayMillisecondsMax))
      case (0, _): self = .damage(try LogFault(bytes: bytes))
      case (245, nil): self = .paidOut
      case (246, _): self = .olderHistory(fields)
      case (247, _): self = .export(fields)
      case (248, _): self = .backup(slice: try number(at: 1, max: .max))
      case (249, _): self = .keys(fields)
      case (250, nil): self = .candidate
      case (251, _): self = .money(try MoneyQuery(bytes: fields))
      case (252, nil): self = .briefStatus
      case (253, _): self = .readModel(try ReadModelQuery(bytes: fields))
      case (254, _): self = .members(fields)
      case (255, _): self = .history(try HistoryQuery(bytes: bytes))
      default: self = .comparison(bytes)
      }
    } catch {
      self = .unreadable(bytes, error)
    }
  }
}
