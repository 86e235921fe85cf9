import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

extension FundsCommand {
  struct Reconcile: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "reconcile", abstract: "Allow withdrawals again after a restore or a set-back.",
      discussion: """
        A cluster that was restored, or whose disks were set back to older copies, may lack withdrawals that were paid \
        out. So it refuses new ones. First book each of those with its old id and --paid-out; one that the cluster \
        knows changes nothing. Then run this command at any current member. It ends every lock that `rialto status` \
        names; a later incident needs it again.

        A booking that finds too little free money is refused, and keeps its id. Repeat the lost deposits, and cancel \
        the orders that are open again. Money from lost trades must be deposited first, too.

        Example:
          rialto funds withdraw 250 USD --account 7 --id w9 --paid-out
          rialto funds reconcile

        Exit codes: 0 withdrawals are allowed; 1 the outcome is not known; 2 error.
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
            ? "withdrawals are allowed again" : "no restore or set-back holds withdrawals back; nothing has changed"
        ])
    }
  }
}
