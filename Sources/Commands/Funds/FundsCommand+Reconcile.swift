import ArgumentParser
import RialtoClient

extension FundsCommand {
  struct Reconcile: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "reconcile", abstract: "Allow withdrawals again after a restore.",
      discussion: """
        A restored cluster lacks the withdrawals that were paid out after its backup, so it refuses new ones. First \
        book each of those with its old id and --paid-out; one that the cluster knows changes nothing. Then run this \
        command, once, at any member. It logs a rejected deposit of nothing, with the id reconciled-CLUSTER.

        A booking that finds too little free money is refused, and keeps its id. Repeat the lost deposits, and cancel \
        the orders that the restore has opened again. Money from lost trades must be deposited first, too.

        Example:
          rialto funds withdraw 250 USD --account 7 --id w9 --paid-out
          rialto funds reconcile

        Exit codes: 0 withdrawals are allowed; 1 the outcome is not known; 2 error.
        """)
    @OptionGroup var final: FinalOptions<AllAccounts>

    func run() async throws {
      let client = try await final.nodes.connectToAny()
      let wasHeld = try await client.briefStatus().awaitsReconciliation == true
      if wasHeld {
        do throws(ClientError) {
          let record = Reconciliation.record(of: client.clusterID)
          let outcome = try await client.transfer(record, timeoutMilliseconds: final.timeout.milliseconds)
          if outcome.record == nil { throw .requestRefused(RequestRefusal(.tooMany, "all transfer ids are used")) }
        } catch {
          throw final.failure(error, retry: "Run the same command again.")
        }
      }
      await client.close()
      Output.result(
        asJSON: final.json, JSONLine(["withdrawals_allowed": true, "changed": wasHeld]),
        [wasHeld ? "withdrawals are allowed again" : "no restore holds withdrawals back; nothing has changed"])
    }
  }
}
