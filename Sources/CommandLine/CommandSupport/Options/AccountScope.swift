import ArgumentParser

/// Declares which accounts a command applies to, and so the help of its `--account`. Every command with `NodeOptions`
/// must choose a scope.
package protocol AccountScope: Sendable {
  static var help: ArgumentHelp { get }
}

package enum OneAccount: AccountScope {
  package static var help: ArgumentHelp {
    ArgumentHelp(
      "Account to act for. (default: the account of the key in RIALTO_KEY_FILE, else 1)", valueName: "account")
  }
}

/// The scope of a command that requires `--account`.
package enum NamedAccount: AccountScope {
  package static var help: ArgumentHelp { ArgumentHelp("The account. (required)", valueName: "account") }
}

/// The scope of a command that applies to all accounts. It still parses `--account`, to warn that the option has no
/// effect.
package enum AllAccounts: AccountScope {
  package static var help: ArgumentHelp { .private }
}

extension NodeOptions: ReviewsOptions {
  package func review(_ options: inout OptionReview) {
    options.ignores("account", if: Scope.self == AllAccounts.self, "here: this command concerns all accounts")
  }
}

extension NodeOptions<OneAccount> {
  /// Says which account was assumed; nil if one was given, or if the key can act for no other.
  package var assumption: String? {
    guard givenAccount == nil, (try? ClientKey.given())?.isAdmin != false else { return nil }
    return "no --account was given, so account \(account) is assumed"
  }
}

extension OptionReview {
  package mutating func namesAccount(of nodes: NodeOptions<OneAccount>) {
    if let assumption = nodes.assumption { warn(assumption) }
  }
}
