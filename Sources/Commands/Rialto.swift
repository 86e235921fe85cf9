import ArgumentParser
import Server

/// `rialto`, the command line.
package struct Rialto: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "rialto",
    abstract: "A peer-to-peer order book: every node holds it all, takes orders, matches them and gossips.",
    discussion: """
      Results go to stdout (with --json, one object on one line, the last one), tables and progress to stderr.

      Exit codes: 0 done and good; 1 done and not good; 2 could not be done.

      Start here:  rialto cluster run --nodes 3 --seconds 20
      """,
    version: NodeConfiguration.version,
    subcommands: [
      ReplayCommand.self, NodeCommand.self, GatewayCommand.self, ClusterCommand.self, FlowCommand.self,
      OrderCommand.self, BookCommand.self, TradesCommand.self, StatusCommand.self, TopCommand.self,
      InstrumentCommand.self,
      KeyCommand.self, GenesisCommand.self, DiffCommand.self, HashCommand.self, ExplainCommand.self,
      FindingsCommand.self, VerifyCommand.self, LogCommand.self, LeaveCommand.self, InviteCommand.self,
      ExpelCommand.self, AccountCommand.self, LaboratoryCommands.Bench.self,
      LaboratoryCommands.Simulate.self, LaboratoryCommands.Maelstrom.self,
    ])

  package init() {}
}
