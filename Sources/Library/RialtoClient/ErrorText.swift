import Foundation
import NIOCore
import NIOPosix

/// Formats system and library errors for people: it gives the cause, without type names.
package enum ErrorText {
  /// Our own errors say themselves what they are to say.
  package static func words(_ error: any Error) -> String {
    switch error {
    case let error as NIOConnectionError: words(error)
    case let error as IOError: system(error.errnoCode)
    case let error as SocketAddressError.UnknownHost: "the name is not known: \(error.errorDescription)"
    case ChannelError.connectTimeout: "no answer in time"
    case is ChannelError: "the connection was closed"
    case let error as DecodingError: words(error)
    default: "\(error)"
    }
  }

  /// The system's text for an error number.
  package static func system(_ code: Int32) -> String { String(cString: strerror(code)) }

  /// A name may have several addresses; most of them fail for one reason.
  private static func words(_ error: NIOConnectionError) -> String {
    var causes: [String] = []
    let attempts = error.connectionErrors.map(\.error)
    for cause in attempts.isEmpty ? [error.dnsAError, error.dnsAAAAError].compactMap({ $0 }) : attempts {
      let text = words(cause)
      if !causes.contains(text) { causes.append(text) }
    }
    return causes.isEmpty ? "the name has no address" : causes.joined(separator: "; ")
  }

  private static func words(_ error: DecodingError) -> String {
    func place(_ path: [any CodingKey]) -> String { path.map(\.stringValue).joined(separator: ".") }
    return switch error {
    case .keyNotFound(let key, let context): "'\(place(context.codingPath + [key]))' is missing"
    case .valueNotFound(_, let context): "'\(place(context.codingPath))' has no value"
    case .typeMismatch(_, let context): "'\(place(context.codingPath))' is of another type"
    case .dataCorrupted(let context):
      context.codingPath.isEmpty ? "it is not JSON" : "'\(place(context.codingPath))' has a value that is not valid"
    @unknown default: "it is not what was expected"
    }
  }
}
