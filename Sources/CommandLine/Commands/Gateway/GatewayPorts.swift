import ArgumentParser
import CommandSupport
import Gateway
import RialtoClient

/// The addresses on which a gateway listens: `--http`, `--fix`, or both.
struct GatewayPorts {
  let http: Address?
  let fix: Address?

  /// - Throws: `CommandError` for a malformed or repeated address, and for FIX that others could reach without TLS.
  init(http: String?, fix: String?, hasTLS: Bool) throws {
    self.http = try http.map { try .listening($0, option: "--http") }
    self.fix = try fix.map { try .listening($0, option: "--fix") }
    guard let fix = self.fix else { return }
    guard hasTLS || fix.listensOnLoopback else {
      throw CommandError(
        "--fix \(fix) would serve other hosts without TLS, and a Logon carries the key's secret",
        advice: "Give --tls-cert and --tls-key, or listen on 127.0.0.1 behind a proxy.")
    }
    guard fix.port == 0 || fix != self.http else {
      throw CommandError("--fix and --http are both \(fix)", advice: "Give --fix a port of its own.")
    }
  }

  var isEmpty: Bool { http == nil && fix == nil }

  /// Whether only this host can connect.
  var isLocal: Bool { [http, fix].compactMap(\.self).allSatisfy(\.listensOnLoopback) }
}

extension ArgumentHelp {
  static var fixPort: ArgumentHelp {
    ArgumentHelp(
      "Serve FIX 4.4 here; port 0 means any free port. An address other than loopback requires --tls-cert.",
      valueName: "host:port")
  }
}

extension Address {
  /// Where a client on this host reaches a listener with this address.
  var fromThisHost: Address { IPAddress(host)?.isWildcard == true ? Address(host: "127.0.0.1", port: port) : self }
}
