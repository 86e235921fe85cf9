import ArgumentParser
import RialtoClient

/// Declares which accounts a command applies to, and so the help of its `--account`. Every command with `NodeOptions`
/// must choose a scope.
package protocol AccountScope: Sendable {
  static var help: ArgumentHelp { get }
}

package enum OneAccount: AccountScope {
  package static var help: ArgumentHelp {
    ArgumentHelp(
      """
      Account to act for. (default: the account of the key in RIALTO_KEY_FILE; else 1, but only for orders that need \
      no money in an open local cluster)
      """, valueName: "account")
  }
}

/// The scope of a command that requires `--account`.
package enum NamedAccount: AccountScope {
  package static var help: ArgumentHelp { ArgumentHelp("The account. (required)", valueName: "account") }
}

/// The scope of a command that applies to all accounts. It still parses `--account`, to say that the option has no
/// effect.
package enum AllAccounts: AccountScope {
  package static var help: ArgumentHelp { .private }
}

extension NodeOptions: ReviewsOptions {
  package func review(_ options: inout OptionReview) {
    options.ignores("account", if: Scope.self == AllAccounts.self, "here: this command concerns all accounts")
  }
}

/// Refuses a command for which Rialto would have to guess the account.
package struct AccountCheck {
  package static let unnamed = CommandError("no account was named", advice: "Name the account with --account.")

  private let isGiven: Bool

  /// - Parameter given: the value of `--account`.
  package init(given: UInt64?) { isGiven = given != nil }

  /// Whether `--account` or the key names the account.
  package var isNamed: Bool { get throws { try isGiven || ClientKey.given()?.account != nil } }

  package func requireNamed() throws {
    guard try isNamed else { throw Self.unnamed }
  }

  /// An admin moves the money of others, so the account of its key is no sensible default.
  package func requirePayer() throws {
    guard try isGiven || ClientKey.given()?.isAdmin == false else { throw Self.unnamed }
  }

  /// Only an open cluster on this host has a default account for orders.
  package func requireTrader(at client: RialtoClient) async throws {
    guard try !isNamed else { return }
    guard HostReach(host: client.address.host) != .network, try await !client.isOfSecureCluster() else {
      throw Self.unnamed
    }
  }

  /// The default account is only for orders that need no money.
  /// - Parameter isConcerned: whether the command can touch orders of an instrument.
  package func requireNamedIfFunded(
    at client: RialtoClient, where isConcerned: (Listing) -> Bool = { _ in true }
  ) async throws {
    guard try !isNamed else { return }
    let listings = try await client.listings(level: .tentative)
    if listings.contains(where: { $0.instrument.funding != nil && isConcerned($0) }) { throw Self.unnamed }
  }
}

extension NodeOptions<OneAccount> {
  package var accountCheck: AccountCheck { AccountCheck(given: givenAccount) }

  /// As `connectToAny`, for a command about the account's orders.
  package func connectToTrade() async throws -> RialtoClient {
    let client = try await connectToAny()
    try await accountCheck.requireTrader(at: client)
    return client
  }
}

extension RialtoClient {
  package func isOfSecureCluster() async throws(ClientError) -> Bool { try await briefStatus().isSecure }
}
