import CommandSupport
import Foundation
import Provisioning
import RialtoClient

/// Reads and stores the invitation of `rialto node --join` before the node starts.
enum InvitationSetup {
  /// Whether `--join` names a file that is missing or empty.
  static func isAbsent(_ text: String) -> Bool {
    guard text != "-", !text.contains(Invitation.prefix) else { return false }
    var status = stat()
    return stat(text, &status) != 0 ? errno == ENOENT : status.st_mode & S_IFMT == S_IFREG && status.st_size == 0
  }

  /// - Parameter text: a line, a file with one, or `-`.
  /// - Returns: nil if the node needs none. So one command line serves all its starts.
  static func read(_ text: String, for files: NodeDirectory) throws -> Invitation? {
    if isAbsent(text), FileManager.default.fileExists(atPath: files.genesisPath) { return nil }
    let invitation = try read(text)
    // A node with a cluster secret may have got a newer one by itself.
    let kept = try? AcceptedInvitation.load(from: files.path)
    return kept?.introduction.supersedes(invitation.introduction) == true ? nil : invitation
  }

  /// - Parameter text: a line, a file with one, or `-`.
  static func read(_ text: String) throws -> Invitation {
    let isLine = text != "-" && !FileManager.default.fileExists(atPath: text)
    if isLine { hideArgument(text) } else { try SecretFile.requirePrivate(text, holding: "the invitation") }
    // The message does not repeat it: most of it may be right, and a secret.
    guard let invitation = Invitation(line: isLine ? text : try Files.readText(text)) else {
      throw CommandError(
        "--join is neither a complete invitation nor a file with one",
        advice: "Copy the whole line that `rialto invite` prints, from \(Invitation.prefix) to the end.")
    }
    return invitation
  }

  /// Keeps in the data directory what later starts need, so that they need no --join.
  static func keep(_ invitation: Invitation, key: PublicKey, in files: NodeDirectory) throws {
    let genesis = invitation.introduction.genesis
    if !FileManager.default.fileExists(atPath: files.genesisPath) {
      try OutputFile.write(GenesisFile.encode(genesis), to: files.genesisPath)
    } else if try GenesisFile.load(files.genesisPath) != genesis {
      throw CommandError(
        "\(files.path) belongs to another cluster than the invitation", advice: "Choose another --data.")
    }
    try invitation.accepted(by: key).save(in: files.path)
  }

  /// Overwrites it where `ps` reads this process's arguments.
  static func hideArgument(_ secret: String) {
    // The 48th and 49th fields of /proc/PID/stat bound the arguments.
    let fields = ProcessTable.fields(getpid()).dropFirst(45).prefix(2).compactMap { UInt($0) }
    guard secret.utf8.count > Invitation.prefix.utf8.count,
      fields.count == 2, fields[1] > fields[0], let start = UnsafeMutablePointer<UInt8>(bitPattern: fields[0])
    else { return }
    let arguments = UnsafeMutableBufferPointer(start: start, count: Int(fields[1] - fields[0]))
    guard let range = arguments.firstRange(of: Array(secret.utf8)) else { return }
    for index in range.dropFirst(Invitation.prefix.utf8.count) { arguments[index] = 0 }
  }
}
