/// The account keys and limits that the members of a secure cluster replicate.
///
/// The keys are a two-phase set: a removal leaves a tombstone, the key's name, which is kept for ever. Each limit is a
/// last-writer-wins register. So copies that have merged the same records are equal, whatever the order of merging.
/// Each change gets a serial number, which a follower uses as a cursor to request the changes that it is missing.
/// - Source: Shapiro et al., "A comprehensive study of Convergent and Commutative Replicated Data Types", 2011.
package struct SharedKeys: Sendable {
  /// A node refuses to add a key beyond this many valid ones. Members that add keys concurrently may exceed it.
  package static let keysMax = 50_000

  private typealias Change = (serial: UInt64, record: KeyRecord?)

  /// The valid keys and the limits. Tombstones are kept apart, so that they are small and a listing need not read them.
  private var records: [KeyRecord.Subject: (record: KeyRecord, serial: UInt64)] = [:]
  /// By ascending serial number. An entry loses its record when the subject changes again.
  private var history: [Change] = []
  /// The serial numbers of each account's `records`, ascending.
  private var serials: [AccountID: [UInt64]] = [:]
  private var removedKeys: Set<String> = []
  /// By ascending serial number.
  private var removals: [(serial: UInt64, key: String)] = []
  /// The number of the latest change.
  package private(set) var serial: UInt64 = 0
  package private(set) var validKeyCount = 0
  package private(set) var keyedAccounts = KeyedAccounts()

  package init() {}

  /// Valid keys, removed keys and limits.
  package var count: Int { records.count + removals.count }

  /// All records but the removals, in the order of their latest change.
  package var inForce: [KeyRecord] { history.compactMap(\.record) }

  package var unconfirmed: [AccountKey] {
    inForce.compactMap { if case .unconfirmed(let key, _, _) = $0 { key } else { nil } }
  }

  /// The valid and the unconfirmed keys, ascending by account and name.
  package var listed: [ListedKey] {
    inForce.compactMap { record in ListedKey(record) { limits(of: $0) } }
      .sorted { ($0.account, $0.key) < ($1.account, $1.key) }
  }

  package subscript(subject: KeyRecord.Subject) -> KeyRecord? {
    if let held = records[subject] { return held.record }
    guard case .key(let name) = subject, removedKeys.contains(name) else { return nil }
    return .removal(key: name)
  }

  // MARK: Changes

  /// - Returns: the records that have changed something.
  @discardableResult
  package mutating func merge(_ incoming: [KeyRecord]) -> [KeyRecord] {
    var news: [KeyRecord] = []
    for record in incoming where self[record.subject].map(record.beats) ?? true {
      serial += 1
      if let old = records.removeValue(forKey: record.subject) {
        let index = history.leadingCount { $0.serial < old.serial }
        history[index].record = nil
        if let account = old.record.owner, let place = serials[account]?.leadingCount(where: { $0 < old.serial }) {
          serials[account]?.remove(at: place)
          if serials[account]?.isEmpty == true { serials[account] = nil }
        }
        if old.record.isKey { validKeyCount -= 1 }
        if case .key(let key, _, _) = old.record { keyedAccounts.remove(key) }
      }
      if case .removal(let name) = record {
        removedKeys.insert(name)
        removals.append((serial, name))
      } else {
        records[record.subject] = (record, serial)
        history.append((serial, record))
        if let account = record.owner { serials[account, default: []].append(serial) }
        if record.isKey { validKeyCount += 1 }
        if case .key(let key, _, _) = record { keyedAccounts.add(key) }
      }
      news.append(record)
    }
    if history.count > 2 * records.count { history.removeAll { $0.record == nil } }
    return news
  }

  /// Records that change limits. They override the known records even if those came from a clock that is ahead.
  package func records(changing limits: [LimitChange], of account: AccountID, now: UInt64) -> [KeyRecord] {
    limits.map { change in
      let known = self[.limit(account, change.kind)]?.version ?? 0
      return .limit(account, change, version: max(now, known < .max ? known + 1 : known))
    }
  }

  // MARK: Reading changes

  /// All records that have changed since a serial number, in the order of their latest change.
  package func changes(after start: UInt64) -> [KeyRecord] {
    var page = self.page(after: start)
    var changes = page.records
    while !page.isLast {
      page = self.page(after: page.through)
      changes += page.records
    }
    return changes
  }

  package func page(after start: UInt64) -> KeyPage {
    let tombstones = removals[removals.leadingCount { $0.serial <= start }...].prefix(KeyPage.recordsMax)
    var changes: [Change] = tombstones.map { ($0.serial, .removal(key: $0.key)) }
    changes += history(after: start).prefix(KeyPage.recordsMax)
    changes.sort { $0.serial < $1.serial }
    let entries = changes.prefix(KeyPage.recordsMax)
    let through = entries.last?.serial ?? serial
    return KeyPage(through: through, isLast: through == serial, records: entries.compactMap(\.record))
  }

  /// A page without unconfirmed keys, which a gateway of 0.7.0 could not read.
  package func pageForGateways(after start: UInt64) -> KeyPage {
    let page = self.page(after: start)
    return KeyPage(through: page.through, isLast: page.isLast, records: page.records.filter { !$0.isUnconfirmed })
  }

  /// A page without removals. It serves a listing; a follower would keep the keys that were removed.
  package func pageInForce(after start: UInt64, of account: AccountID? = nil) -> KeyPage {
    var rest = history(after: start)
    if let account {
      let own = serials[account] ?? []
      let next = own[own.leadingCount { $0 <= start }...].prefix(KeyPage.recordsMax + 1)
      rest = ArraySlice(next.compactMap { history(after: $0 - 1).first })
    }
    let entries = rest.prefix(KeyPage.recordsMax)
    return KeyPage(
      through: entries.last?.serial ?? start, isLast: entries.count == rest.count,
      records: entries.compactMap(\.record))
  }

  private func history(after start: UInt64) -> ArraySlice<Change> {
    history[history.leadingCount { $0.serial <= start }...]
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
    let shared: [AccountKey] = inForce.compactMap { if case .key(let key, _, _) = $0 { key } else { nil } }
    return (shared + file.filter { self[.key($0.key)] == nil }).map { key in
      var key = key
      key.limits = limits(of: key.account, andOfFile: fileLimits[key.account])
      return key
    }
  }
}

extension KeyRecord {
  fileprivate var owner: AccountID? {
    switch self {
    case .key(let key, _, _), .unconfirmed(let key, _, _): key.account
    case .limit(let account, _, _): account
    case .removal: nil
    }
  }
}
