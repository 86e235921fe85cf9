/// The account keys and limits that the members of a secure cluster replicate.
///
/// For each subject it keeps the one record that takes precedence over all others. So copies that have merged the same
/// records are equal, whatever the order of merging. Each change gets a serial number, which a follower uses as a
/// cursor to request the changes that it is missing.
package struct SharedKeys: Sendable {
  /// Keys, removed keys and limits from which a node refuses to add more.
  package static let recordsMax = 50_000
  /// Members that add keys at the same time may pass `recordsMax` together. No copy grows beyond this.
  package static let mergedRecordsMax = 60_000

  private var records: [KeyRecord.Subject: (record: KeyRecord, serial: UInt64)] = [:]
  /// By ascending serial number. An entry loses its record when the subject changes again.
  private var history: [(serial: UInt64, record: KeyRecord?)] = []
  /// The number of the latest change.
  package private(set) var serial: UInt64 = 0

  package init() {}

  package var count: Int { records.count }

  /// In the order of their latest change.
  package var all: [KeyRecord] { history.compactMap(\.record) }

  /// The valid keys, ascending by account and name.
  package var listed: [ListedKey] {
    all.compactMap { record in ListedKey(record) { limits(of: $0) } }
      .sorted { ($0.account, $0.key) < ($1.account, $1.key) }
  }

  package subscript(subject: KeyRecord.Subject) -> KeyRecord? { records[subject]?.record }

  // MARK: Changes

  /// - Returns: the records that have changed something.
  @discardableResult
  package mutating func merge(_ incoming: [KeyRecord]) -> [KeyRecord] {
    var news: [KeyRecord] = []
    for record in incoming {
      let subject = record.subject
      guard self[subject].map(record.beats) ?? (count < Self.mergedRecordsMax) else { continue }
      serial += 1
      if let old = records.updateValue((record, serial), forKey: subject) {
        let place = history.leadingCount { $0.serial < old.serial }
        history[place].record = nil
      }
      history.append((serial, record))
      news.append(record)
    }
    if history.count > 2 * count { history.removeAll { $0.record == nil } }
    return news
  }

  /// Records that change limits. They override the known records even if those came from a clock that is ahead.
  package func records(changing limits: [LimitChange], of account: AccountID, now: UInt64) -> [KeyRecord] {
    limits.map { change in
      let known = self[.limit(account, change.kind)]?.version ?? 0
      return .limit(account, change, version: max(now, known < .max ? known + 1 : known))
    }
  }

  package func page(after start: UInt64) -> KeyPage {
    let entries = history[history.leadingCount { $0.serial <= start }...].prefix(KeyPage.recordsMax)
    let through = entries.last?.serial ?? serial
    return KeyPage(through: through, isLast: through == serial, records: entries.compactMap(\.record))
  }

  // MARK: Together with a key file

  /// The key of this name. A shared record decides, also a removal; a key file only adds other names.
  package func key(_ name: String, orOfFile file: [String: AccountKey]?) -> AccountKey? {
    guard let record = self[.key(name)] else { return file?[name] }
    return if case .key(let key, _, _) = record { key } else { nil }
  }

  /// An account's limits: the lower of the shared one and that of a key file.
  package func limits(of account: AccountID, andOfFile file: AccountLimits? = nil) -> AccountLimits {
    var limits = file ?? AccountLimits()
    for kind in LimitChange.Kind.allCases {
      guard case .limit(_, let change, _)? = self[.limit(account, kind)], let value = change.value else { continue }
      limits[keyPath: kind.path] = min(value, limits[keyPath: kind.path] ?? value)
    }
    return limits
  }

  /// All valid keys, each with the limits of its account.
  package func keys(andOfFile file: [AccountKey]) -> [AccountKey] {
    let fileLimits = AccountLimits.of(file)
    let shared = all.compactMap { record -> AccountKey? in if case .key(let key, _, _) = record { key } else { nil } }
    return (shared + file.filter { self[.key($0.key)] == nil }).map { key in
      var key = key
      key.limits = limits(of: key.account, andOfFile: fileLimits[key.account])
      return key
    }
  }
}
