import ArgumentParser
import CommandSupport
import Foundation
import Provisioning
import RialtoClient
import RialtoPeer

/// The options with which peers on several machines form one cluster.
struct SharingOptions: ParsableArguments {
  private static let lineBytesMax = 4_096

  @Flag(help: "Let peers on other machines join, and print the line that they need. The cluster becomes secure.")
  var share = false
  @Option(
    defaultAsFlag: "-", parsing: .next,
    help: ArgumentHelp(
      "Join a shared cluster: its line, a file with the line, or - to read it from stdin. Needed only once.",
      valueName: "line"))
  var join: String? = nil

  /// Takes the line out of the process list, so call it early.
  func entry() throws -> PeerEntry {
    guard let join else { return share ? .share : .local }
    if join == "-" { return .join(try JoinLine(Self.readLine())) }
    guard !join.contains(JoinLine.prefix), FileManager.default.fileExists(atPath: join) else {
      InvitationSetup.hideArgument(join)
      guard join.contains(JoinLine.prefix) || join.contains(Invitation.prefix) else {
        // It may be a part of the secret, so the message does not repeat it.
        throw CommandError(
          "--join names no file, and as a line it is incomplete",
          advice: "Check the path, or copy the line that `rialto peer --share` prints, from \(JoinLine.prefix) on.")
      }
      return .join(try JoinLine(join))
    }
    try SecretFile.requirePrivate(join, holding: "the cluster secret")
    return .join(try JoinLine(Files.readText(join)))
  }

  /// Prints the line, if `--share` asks for it.
  func showLine(of directory: ClusterDirectory) throws {
    guard share else { return }
    let line = try directory.joinLine()
    if line.addresses.allSatisfy({ HostReach(host: $0.host) != .network }) {
      Output.warning("this machine has no IPv4 address on a network, so the line works only here")
    }
    Output.result("on each other machine, run:")
    Output.result("rialto peer --join \(line.text)")
    Output.result("anyone who has this line is an admin, until you rotate \(directory.secretPath)")
  }

  /// Reads single bytes, because the following lines belong to the prompt.
  private static func readLine() -> String {
    if isatty(STDIN_FILENO) == 1 { Output.note("paste the line that `rialto peer --share` has printed:") }
    var bytes: [UInt8] = []
    var byte: UInt8 = 0
    while bytes.count < lineBytesMax, read(STDIN_FILENO, &byte, 1) == 1, byte != UInt8(ascii: "\n") {
      bytes.append(byte)
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
