import Membership
import RialtoClient

/// Decides whom an admin entry names.
extension AccessControl {
  /// - Parameter caller: the admin whom the connection names. The node cannot check that, so it keeps both names.
  /// - Returns: nil if the connection has proved nothing and names nobody.
  func author(of session: ClientSession, naming caller: KeyName?) -> Author? {
    let proved = keyName(of: session)
    guard let caller else { return proved.map { Author($0) } }
    return Author(caller, via: proved ?? KeyName(label: "(no key)"))
  }

  /// Nil if no command is an admin's. A gateway may do everything, but its customers' payments are their own.
  func author(of submit: SubmitRequest, _ session: ClientSession) -> Author? {
    guard session.confinement == nil, submit.engineCommands.contains(where: \.takesAuthor) else { return nil }
    let isForCustomer = submit.caller == nil && session.lane != 0
    if isForCustomer, !submit.engineCommands.contains(where: { $0.needsAdmin(for: session.account) }) { return nil }
    return author(of: session, naming: submit.caller)
  }

  private func keyName(of session: ClientSession) -> KeyName? {
    switch session.connection.authenticator?.principal {
    case .account(let key): return key.name
    case .clusterSecret: return KeyName(label: "(cluster secret)")
    case .node(let node), .memberKey(let node), .openNode(let node), .invitee(let node, _):
      let register = replica.viewValue.register
      return KeyName(label: "(node \(register.index(of: node).flatMap { register[$0]?.name } ?? "unknown"))")
    case .anonymous, nil: return nil
    }
  }
}
