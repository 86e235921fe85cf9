import Primitives

/// Why a handshake was refused. The raw value is part of the wire format.
public enum RefusalCode: UInt8, Hashable, Sendable, CaseIterable {
  /// The two speak different formats: upgrade the older one.
  case version = 1
  /// They belong to different clusters: check cluster id and address.
  case cluster = 2
  /// The public key is not of a member of the current view.
  case notAMember = 3
  /// The signature does not fit the challenge.
  case badProof = 4
  /// Not this protocol, or not in this order.
  case malformed = 5
  /// No room for another connection: try later or elsewhere.
  case busy = 6
  /// The node has reached itself.
  case yourself = 7
  /// Another process with the same key is connected and heard: stop one of them, or give it a key of its own.
  case duplicate = 8
  /// Still recovering or shutting down: try later.
  case notReady = 9
}

/// A refused handshake, with a message that tells a person what to do.
///
/// Frame `0x04`: `code u8, text prefixed`. The sender closes the connection after this frame.
public struct Refusal: Error, Hashable, Sendable, CustomStringConvertible {
  /// The part of a text that says that the refused side's cluster was restored as another.
  package static let restoreWords = "was replaced by a restore"
  package static let oldClient = Refusal(.version, "this client is too old for the node; upgrade it to 0.7.0 or later")
  package static let oldNode = Refusal(.version, "the node is too old for this client; upgrade it to 0.7.0 or later")
  /// With this code, a node logs the text, and exits with it if it is new to the cluster. Both sides log it.
  package static let oldPeer = Refusal(
    .notAMember, "one of these two nodes is too old for the cluster; upgrade it, and start it on the same directory")

  public let code: RefusalCode
  /// At most `Limits.reasonBytesMax` bytes of UTF-8.
  public let text: String

  /// - Parameter text: cut to `Limits.reasonBytesMax` bytes.
  public init(_ code: RefusalCode, _ text: String) {
    self.code = code
    self.text = text.clipped(utf8Max: Limits.reasonBytesMax)
  }

  public var description: String { "\(text) (\(code))" }

  /// The body of the frame.
  public var body: [UInt8] {
    var writer = ByteWriter()
    writer.write(code.rawValue)
    writer.writeText(text)
    return writer.bytes
  }

  /// Reads the body of the frame. A code of a later version becomes `malformed`, with its text kept.
  public init(body: UnsafeRawBufferPointer) throws(CodecError) {
    var reader = ByteReader(body)
    let raw = try reader.readByte("refusal code")
    let text = try reader.readText("refusal text", max: Limits.reasonBytesMax)
    try reader.expectEnd()
    guard let code = RefusalCode(rawValue: raw) else {
      self.init(.malformed, "refused with the unknown code \(raw): \(text)")
      return
    }
    self.init(code, text)
  }
}
