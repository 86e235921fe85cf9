import ArgumentParser
import ClusterCommands
import OperatorCommands
import Server
import TraderCommands

/// The root command of `rialto`.
package struct Rialto: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "rialto",
    abstract: "A peer-to-peer order book: every node holds the whole book, accepts orders and matches them.",
    discussion: """
      Results go to stdout; with --json, the result is one JSON object on the last line. Progress goes to stderr.

      The result of an order is tentative at first: an earlier order from another node may still change it. Once the \
      result is final, it never changes.

      Exit codes: 0 success; 1 the command ran and found a problem; 2 the command could not run.

      Start here:  rialto peer (in several terminals), or rialto demo
      """,
    version: NodeConfiguration.version,
    groupedSubcommands: [
      CommandGroup(
        name: "Demo",
        subcommands: [PeerCommand.self, DemoCommand.self, ClusterCommand.self, FlowCommand.self, ReplayCommand.self]),
      CommandGroup(
        name: "Trader",
        subcommands: [
          OrderCommand.self, BookCommand.self, TradesCommand.self, InstrumentCommand.self, FundsCommand.self,
        ]),
      CommandGroup(
        name: "Operator",
        subcommands: [
          KeyCommand.self, GenesisCommand.self, NodeCommand.self, GatewayCommand.self, StatusCommand.self,
          TopCommand.self, AccountCommand.self, InviteCommand.self, LeaveCommand.self, ExpelCommand.self,
          BackupCommand.self, RestoreCommand.self, ExportCommand.self, ClientIDsCommand.self,
        ]),
      CommandGroup(
        name: "Troubleshooting",
        subcommands: [
          FindingsCommand.self, HashCommand.self, DiffCommand.self, ExplainCommand.self, LogCommand.self,
          VerifyCommand.self,
        ]),
      CommandGroup(
        name: "Developer",
        subcommands: [
          LaboratoryCommands.Bench.self, LaboratoryCommands.Simulate.self, LaboratoryCommands.Maelstrom.self,
        ]),
    ])

  package init() {}
}
