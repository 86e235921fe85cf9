import Primitives

/// Identifies a credential without revealing any part of it.
public struct KeyName: Hashable, Sendable, ByteRecord, CustomStringConvertible {
  static let labelBytesMax = 64
  package static let fingerprintDigits = 8

  /// An account key's label, or else one of `(no label)`, `(cluster secret)`, `(node NAME)` and `(no key)`.
  public let label: String
  /// Tells account keys with the same label apart: `rialto account list` shows it. Nil for other credentials.
  public let fingerprint: String?

  /// - Parameter label: a byte that is not printable ASCII becomes `?`, and the text is cut to `labelBytesMax`.
  package init(label: String, fingerprint: String? = nil) {
    let bytes = label.utf8.prefix(Self.labelBytesMax).map { (32..<127).contains($0) ? $0 : UInt8(ascii: "?") }
    self.label = bytes.isEmpty ? "(no label)" : String(decoding: bytes, as: UTF8.self)
    self.fingerprint = fingerprint.flatMap {
      $0.utf8.count == Self.fingerprintDigits && $0.utf8.allSatisfy("0123456789abcdef".utf8.contains) ? $0 : nil
    }
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let text = try field.text(\.label, "label", max: Self.labelBytesMax)
    let digits = try field.text({ $0.fingerprint ?? "" }, "fingerprint", max: Self.fingerprintDigits)
    self.init(label: text, fingerprint: digits)
    try field.require(label.utf8.elementsEqual(text.utf8) && fingerprint ?? "" == digits, "key name")
  }

  public var description: String { fingerprint.map { "\(label) [\($0)]" } ?? label }
}

/// The sender of an admin entry. It is a class, so that the field takes only one word in all other entries.
package final class Author: Hashable, Sendable, CustomStringConvertible {
  package let key: KeyName
  /// Set if a connection has named `key`, as a gateway does: the credential that this connection has proved.
  package let via: KeyName?

  package init(_ key: KeyName, via: KeyName? = nil) { (self.key, self.via) = (key, via) }

  package static func == (left: Author, right: Author) -> Bool { left.key == right.key && left.via == right.via }
  package func hash(into hasher: inout Hasher) { hasher.combine(key) }
  package var description: String { via.map { "\(key) via \($0)" } ?? key.description }
}

extension EngineCommand {
  /// Whether its entry names the admin who sends it. Orders and cancels never do: gateways send all of theirs so.
  package var takesAuthor: Bool {
    switch self {
    case .instrument, .change, .transfer, .rememberIDs, .rememberTransfers, .account, .reconcile: true
    case .order, .cancel, .amend, .cancelAll, .cancelAfter, .tick, .adoptRules, .list, .replace, .lockPayouts: false
    }
  }
}
