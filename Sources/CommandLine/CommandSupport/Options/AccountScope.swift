import ArgumentParser

/// Whom a command concerns. Every user of `NodeOptions` must say so.
package protocol AccountScope: Sendable {
  static var help: ArgumentHelp { get }
}

package enum OneAccount: AccountScope {
  package static var help: ArgumentHelp {
    ArgumentHelp("Account to act for. (default: the key's with RIALTO_KEY_FILE, else 1)", valueName: "account")
  }
}

/// Such a command refuses to run without `--account`.
package enum NamedAccount: AccountScope {
  package static var help: ArgumentHelp { ArgumentHelp("The account. (required)", valueName: "account") }
}

/// Such a command still parses `--account`, to say that it has no effect.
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
