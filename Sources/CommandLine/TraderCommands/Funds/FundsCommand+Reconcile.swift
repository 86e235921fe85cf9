import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

extension FundsCommand {
  struct Reconcile: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "reconcile",
      abstract: "Unlock the funds after a restore, or after disks were reverted to older copies.",
      discussion: """
        If a cluster was restored, or its disks were reverted to older copies, its ledger may lack withdrawals that \
        were already paid out. So the cluster refuses new withdrawals, customers' payments, and orders and amends in \
        funded markets. Cancels and admins' other transfers pass. First record each lost withdrawal again, with its \
        old id and --paid-out; a withdrawal that the cluster already has changes nothing. Then run this command at any \
        current member. It releases every lock that `rialto status` reports; after a later incident, run it again.

        If the account's free balance is too low, a --paid-out withdrawal is refused, and its id can be used again. \
        Repeat the lost deposits, and cancel the orders that are open again. The proceeds of lost trades must be \
        deposited first, too.

        Example:
          rialto funds withdraw 250 USD --account 7 --id w9 --paid-out
          rialto funds reconcile

        Exit codes: 0 the funds are unlocked; 1 the outcome is not known; 2 error.
        """)
    @OptionGroup var final: FinalOptions<AllAccounts>

    func run() async throws {
      let client = try await final.nodes.connectToAny()
      let wasHeld: Bool
      do throws(ClientError) {
        wasHeld = try await client.reconcile(timeoutMilliseconds: final.timeout.milliseconds)
      } catch {
        throw final.failure(error, retry: "Run the same command again.")
      }
      await client.close()
      Output.result(
        asJSON: final.json, JSONLine(["withdrawals_allowed": true, "changed": wasHeld]),
        [
          wasHeld
            ? "withdrawals are allowed again, and so are payments and orders"
            : "withdrawals were not locked; nothing has changed"
        ])
    }
  }
}
