import CommandSupport
import Provisioning

extension NodeCommand {
  /// Decides whether this start is secure. It changes no file.
  ///
  /// A node is secure unless `--insecure` is given. But the clients of an open cluster have no keys, so a directory of
  /// such a cluster becomes secure only on request.
  /// - Throws: `CommandError` if the options contradict each other or the directory, or leave the choice open.
  func isSecure(invitedBy introduction: Introduction?) throws -> Bool {
    let file = SecureFile(in: data)
    let hasCredential = founding.clusterSecret != nil || introduction?.isSecure == true
    if access.insecure {
      guard !hasCredential else {
        let credential = founding.clusterSecret == nil ? "an invitation to a secure cluster" : "--cluster-secret"
        throw CommandError("--insecure contradicts \(credential)", advice: AccessOptions.leaveOutInsecure)
      }
      guard !file.isRemembered else {
        throw CommandError(
          "--insecure is refused, because the node in \(data) has been secure",
          advice: AccessOptions.leaveOutInsecure
            + " To open the whole cluster instead, stop all its nodes, and delete \(file.path) on each.")
      }
      return false
    }
    if access.secure || hasCredential || file.isRemembered { return true }
    guard introduction == nil else {
      throw CommandError(
        "the invitation is to a cluster that is not secure", advice: "To join it anyway, give --insecure.")
    }
    guard !file.isOfOpenNode else {
      throw CommandError(
        "\(data) belongs to a cluster that is not secure, and a node runs that way only on request",
        advice: "Give --insecure (RIALTO_INSECURE=true) to keep it open to anybody who reaches its port. Or give "
          + "--secure or --cluster-secret to make it secure; its clients then need keys.")
    }
    return true
  }
}
