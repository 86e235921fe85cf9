/// The decoded parameters of a request. An empty value counts as missing.
///
/// This type records which parameters are read, and the response warns about all others. So no route can silently
/// ignore a parameter, as long as it reads only those that it uses. Belongs to the one task that answers the request.
final class Parameters: @unchecked Sendable {
  /// Nothing calls out while it changes, so the checks of exclusive access are off.
  @exclusivity(unchecked) private(set) var form: Form
  /// Warnings about values that the route has assumed or left out.
  private var remarks = Warnings()
  /// Set before the request is served, if it is signed and names a public key.
  var verdict: SignatureVerifier.Verdict?

  /// Where a name comes twice, the first counts.
  init(_ form: consuming Form) {
    self.form = form
    let reason = "its value is not percent-encoded UTF-8"
    if let name = self.form.query.malformed { warn(ignoring: name, because: reason) }
    if let name = self.form.body.malformed { warn(ignoring: name, because: reason) }
  }

  convenience init(_ pairs: [(String, String)] = []) { self.init(Form(decoded: pairs)) }

  subscript(_ name: String) -> String? { form.read(name) }

  /// As the subscript, for values that are too long for a string without an allocation.
  /// - Parameter body: MUST NOT use the parameters.
  func read<Value>(_ name: String, _ body: (UnsafeRawBufferPointer) -> Value) -> Value? { form.read(name, body) }

  /// The value does not count as read.
  func peek(_ name: String) -> String? { form.place(of: name).map(form.value) }

  /// The names that came with an empty value.
  var emptyNames: [String] { form.emptyNames }
  var signature: String? { self["signature"] }
  /// The signature as an HMAC: nil if there is none, and `.some(nil)` if it is malformed.
  var code: Hash256?? { read("signature", Hash256.init(digits:)) }

  /// Reads names that came without a value, and removes them from `emptyNames`.
  func takeEmptyNames(where isMeant: (String) -> Bool) -> [String] {
    defer { form.emptyNames = emptyNames.filter { !isMeant($0) } }
    return emptyNames.filter(isMeant)
  }

  // MARK: Warnings

  /// Adds a sentence to the answer's warnings.
  func warn(_ text: String) { remarks.add(text) }
  func warn(ignoring name: String, because reason: String) { remarks.add(ignoring: name, because: reason) }

  /// - Parameter isRefused: a refusal may come before all parameters are read, so it does not name the unread ones.
  func warnings(isRefused: Bool = false) -> Warnings {
    var all = remarks
    if isRefused { return all }
    for place in form.places where !form.isRead(at: place) && !all.isFull {
      let name = form.name(at: place)
      let isRepeat = form.isRead(at: form.place(of: name) ?? place)
      all.add(
        ignoring: name,
        because: isRepeat ? "it was sent before, and the first value counts" : "this request does not use it")
    }
    for name in emptyNames { all.add(ignoring: name, because: "it has no value") }
    return all
  }

  // MARK: Values

  /// - Throws: -1102 if it is missing.
  func text(_ name: String) throws(APIError) -> String {
    guard let value = self[name] else { throw .missing(name) }
    return value
  }

  static let microsecondsMin: UInt64 = 100_000_000_000_000
  static let integerRange = "^[0-9]{1,20}$"
  static let symbolRange = "^[A-Z0-9./_-]{1,16}$"

  /// - Throws: -1100 if it is no whole number; -1108 from 2^63 on.
  func integer(_ name: String) throws(APIError) -> UInt64? {
    guard var text = self[name] else { return nil }
    guard text.withUTF8({ $0.count <= 20 && $0.allSatisfy { (48...57).contains($0) } }) else {
      throw .illegal(name, range: Self.integerRange)
    }
    guard let value = UInt64(text), value < 1 << 63 else { throw .overflow(name) }
    return value
  }

  /// Milliseconds since 1970; a value of 10^14 and more is microseconds. An unlikely time causes a warning.
  /// - Parameter roundsUp: for a lower bound. A client that pages on from the last row's time plus a microsecond must
  ///   not get that row again.
  func time(_ name: String, roundsUp: Bool = false) throws(APIError) -> UInt64? {
    guard let value = try integer(name) else { return nil }
    let isMicroseconds = value >= Self.microsecondsMin
    let time = UTCTime(milliseconds: isMicroseconds ? (value + (roundsUp ? 999 : 0)) / 1_000 : value)
    if time.isDoubtful {
      warn(
        "Parameter '\(name)' was assumed to be \(isMicroseconds ? "microseconds" : "milliseconds") since 1970, "
          + "so \(value) means \(time). Convert seconds or a date to milliseconds.")
    }
    return time.milliseconds
  }

  /// `true` or `false` in either case, since Python writes `True`.
  func flag(_ name: String) throws(APIError) -> Bool? {
    guard let text = self[name] else { return nil }
    guard let value = Bool(text.lowercased()) else { throw .invalid(name) }
    return value
  }

  /// - Throws: -1106 with the first name that is not one of these.
  func refuseOthers(than known: Set<String>) throws(APIError) { try refuse { !known.contains($0) } }

  /// - Throws: -1106 with the first name that is refused.
  func refuse(where isRefused: (String) -> Bool) throws(APIError) {
    for place in form.places where isRefused(form.name(at: place)) { throw .superfluous(form.name(at: place)) }
  }

  /// Far more than any request has.
  private static let countMax = 128

  /// - Throws: -1101 if a parameter has two values. Those that libraries add to every request may.
  func refuseContradictions() throws(APIError) {
    guard form.places.count <= Self.countMax else { throw .tooManyParameters }
    for name in form.contradictedNames where !Operation.commonParameters.contains(name) { throw .repeated(name) }
  }

  /// A value from a fixed set.
  /// - Throws: `error` for any other value; -1130 by default.
  func word<Value>(
    _ name: String, _ words: [String: Value], else error: @autoclosure () -> APIError? = nil
  ) throws(APIError) -> Value? {
    guard let text = self[name] else { return nil }
    guard let value = words[text] else { throw error() ?? .invalid(name) }
    return value
  }

  /// A new value of a term, or `NONE` in either case, which removes the term.
  func term<Value>(
    _ name: String, _ value: (_ text: String, _ name: String) throws(APIError) -> Value?
  ) throws(APIError) -> TermChange<Value> {
    guard let text = self[name] else { return .keep }
    return text.uppercased() == "NONE" ? .remove : TermChange(to: try value(text, name))
  }

  /// How many rows are wanted; more than `max` are taken as `max`, with a warning.
  /// - Throws: -1130 for 0.
  func limit(default usual: Int = 500, max: Int = HistoryWindow.countMax) throws(APIError) -> Int {
    guard let limit = try integer("limit") else { return usual }
    guard limit > 0 else { throw .invalid("limit") }
    if limit > max { warn("Parameter 'limit' was lowered to its maximum of \(max).") }
    return min(Int(limit), max)
  }

  /// Which rows of a list are wanted: `limit`, `startTime`, `endTime`, and the parameter that names the first row, if
  /// there is one.
  func window(first name: String? = nil) throws(APIError) -> HistoryWindow {
    let first = if let name { try integer(name) } else { nil as UInt64? }
    let since = try time("startTime", roundsUp: true)
    let until = try time("endTime")
    // Clients that want the very first row ask for 0, which in a window stands for none.
    return HistoryWindow(
      first: first.map { max($0, 1) } ?? 0, since: since.map { min(max($0, 1), HistoryWindow.timeMax) } ?? 0,
      until: until ?? .max, count: try limit())
  }
}
