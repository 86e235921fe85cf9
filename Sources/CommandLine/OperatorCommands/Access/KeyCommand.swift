import ArgumentParser
import CommandSupport
import Membership
import Primitives
import Provisioning

package struct KeyCommand: ParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "key",
    abstract: "Create a node's secret key and store token, and print them for `rialto genesis`.",
    discussion: """
      The key identifies the node; the token identifies its store (the data on its disk). Only the public key is \
      printed. A node that starts with a store that does not match its token has lost its data, so it joins as a new \
      member and is never mistaken for the old member.

      Example:
        rialto key n1          # makes n1/key and n1/token, prints public key:token
      """)

  @Argument(help: "The node's data directory.") var data: String

  package init() {}

  package func validate() throws {
    guard !data.isEmpty else { throw ValidationError("The path of the data directory is empty.") }
  }

  package func run() throws {
    let key = try KeyFile.loadOrCreate(NodeDirectory(path: data).keyPath)
    let token = try TokenFile.loadOrCreate(data)
    Output.result("\(key.publicKey):\(token.digits)")
  }
}

package struct GenesisCommand: ParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "genesis",
    abstract: "Write a cluster's member list; every node needs a copy.",
    discussion: """
      The list names the founding members. Nodes that join later need a copy too.

      Example:
        rialto genesis --member n1=$(rialto key n1) --member n2=$(rialto key n2) \\
          --member n3=$(rialto key n3) --out genesis.json
      """)

  @Option(name: .customLong("member"), help: "name=public key:token, as `rialto key` prints it; once for each member.")
  var members: [String]
  @Option(help: "The file to write, - for stdout.") var out = "genesis.json"

  package init() {}

  package func run() throws {
    let parsed = try members.map { text in
      let parts = text.split(separator: "=", maxSplits: 1)
      let halves = parts.last?.split(separator: ":") ?? []
      guard parts.count == 2, halves.count == 2, let key = PublicKey(hex: String(halves[0])),
        let token = StoreToken(digits: String(halves[1]))
      else {
        throw CommandError(
          "--member \(text) is not of the form name=public key:token (64 and 16 hexadecimal digits)",
          advice: "`rialto key DIRECTORY` prints public key:token.")
      }
      return Genesis.Member(publicKey: key, name: String(parts[0]), token: token)
    }
    let genesis = try Genesis(members: parsed)
    try OutputPaths.check(["--out": out], writesMemberList: true)
    try OutputFile.write(GenesisFile.encode(genesis), to: out)
    let id = genesis.clusterID.description
    if out == "-" { return Output.note("cluster \(id)") }
    Output.note("\(out): \(genesis.members.count.counted("member"))")
    Output.result(id)
  }
}
