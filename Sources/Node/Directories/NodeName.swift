import Glibc
import Primitives

/// Derives a node name from a host or directory name, shortened to the length limit.
package enum NodeName {
  package static var ofHost: String { shortened(host) }

  /// The host name, up to its first period.
  package static var host: String {
    var bytes = [CChar](repeating: 0, count: 256)
    gethostname(&bytes, bytes.count - 1)
    let short = bytes.map { UInt8(truncatingIfNeeded: $0) }.prefix { $0 != 0 && $0 != UInt8(ascii: ".") }
    return String(decoding: short, as: UTF8.self)
  }

  /// systemd and Kubernetes pass the host's name as `--name`, and cannot shorten it. Any other name stays as it is.
  package static func given(_ name: String, host: String = NodeName.host) -> String {
    name == host ? shortened(name) : name
  }

  /// A long name loses its beginning, because numbered hosts differ at the end.
  package static func shortened(_ name: String) -> String {
    String(decoding: name.utf8.suffix(Limits.nameBytesMax).drop(while: UTF8.isContinuation), as: UTF8.self)
  }
}
