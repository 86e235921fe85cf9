// Serves nodes, gateways and commands of 0.3.0 to 0.5.0. Their copy of the keys has a fixed size, and removed keys and
// limits take room in it. A full copy still applies a record about a key that it holds, and ignores all others for the
// rest of its life. So it misses new keys, but it never accepts a removed one, provided that it is sent every removal.

extension SharedKeys {
  /// The size of a released copy.
  package static let releasedRecordsMax = 60_000
  /// A released reader's cursor has the number of its pass above this many bits of serial number.
  private static let passShift: UInt64 = 56

  package func overflowsCopy(ofReaderWith features: Features) -> Bool {
    count > Self.releasedRecordsMax && !features.contains(.version6)
  }

  /// The next page for a client. If its copy is too small, it gets the valid keys, then the limits, then all records.
  package func page(after cursor: UInt64, for features: Features) -> KeyPage {
    if overflowsCopy(ofReaderWith: features), cursor == 0 || cursor >> Self.passShift > 0 {
      var start = cursor & (1 << Self.passShift - 1)
      for pass in [1, 2] as [UInt64] where pass >= cursor >> Self.passShift {
        let next = pageInForce(after: start)
        if next.through > start {
          let records = next.records.filter { $0.isKey == (pass == 1) }
          return KeyPage(through: pass << Self.passShift | next.through, isLast: false, records: records)
            .known(to: features)
        }
        start = 0
      }
      return page(after: 0).known(to: features)
    }
    return page(after: cursor).known(to: features)
  }
}

extension KeyRequest {
  /// A released node cannot leave out the removals.
  static func listing(after serial: UInt64, knownTo features: Features) -> KeyRequest {
    features.contains(.version6) ? .inForce(after: serial) : .changes(after: serial, waits: false)
  }
}
