import ArgumentParser
import RialtoClient
import Server

/// The account keys of a secure cluster, as an administrator reads and changes them through one member.
struct ClusterKeys {
  /// Members that have just started need a moment to find each other.
  private static let readySeconds = 5

  private let client: RialtoClient

  init(_ member: MemberOptions) async throws { client = try await member.connect() }

  func read() async throws -> SharedKeys {
    try await client.warnIfStale()
    var (keys, serial): (SharedKeys, UInt64) = (SharedKeys(), 0)
    while true {
      let page = try KeyPage(bytes: try await ask(.changes(after: serial, waits: false)))
      keys.merge(page.records)
      if page.isLast { return keys }
      serial = page.through
    }
  }

  func change(_ request: KeyRequest) async throws -> KeyOutcome { try KeyOutcome(bytes: try await ask(request)) }

  private func ask(_ request: KeyRequest) async throws -> [UInt8] {
    let (name, deadline) = (client.welcome.nodeName, ContinuousClock.now + .seconds(Self.readySeconds))
    while true {
      let refusal: RequestRefusal
      do { return try await client.record(.keys(request.bytes)) } catch {
        guard case .requestRefused(let given) = error else { throw error }
        refusal = given
      }
      if refusal.code == .unsupported {
        throw CommandError(
          client.features.contains(.sharedKeys)
            ? refusal.text : "\(name) runs an earlier version, which keeps no account keys",
          advice: "Ask a member that runs with --secure or --cluster-secret, or keep the keys in a file: --keys FILE.")
      }
      guard refusal.code == .notReady else { throw ClientError.requestRefused(refusal) }
      guard ContinuousClock.now < deadline else {
        throw CommandError("\(name): \(refusal.text)", advice: "See the members with `rialto status --cluster`.")
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }
}

extension KeyOutcome {
  private var lacking: [Member] { members.filter { $0.progress != .stored } }

  /// Prints a change's result, and says which members lack it.
  /// - Parameter done: what was done, such as "removed the key".
  /// - Throws: `ExitCode.notGood` unless a majority has the change on disk.
  func report(_ done: String, asJSON isJSON: Bool, _ json: JSONLine, _ lines: [String]) throws {
    var json = json
    json.add("stored_by", members.filter { $0.progress == .stored }.map(\.name))
    json.add("lacking", lacking.map(\.name))
    let summary = "\(done); on the disks of \(members.count - lacking.count) of \(members.count.counted("member"))"
    if !lines.isEmpty { Output.note(summary) }
    Output.result(asJSON: isJSON, json, lines.isEmpty ? [summary] : lines)
    for member in lacking {
      let outlook =
        switch member.progress {
        case .notConnected: "it gets the change when it connects"
        case .notSharing: "it knows only the keys of its --keys until that changes"
        case .notIntact: "start the members that are down, or remove them with `rialto leave NAME`"
        case .unconfirmed, .cannotStore, .stored: "see its log"
        }
      Output.note("warning: \(member.name) \(member.progress.text); \(outlook)")
    }
    guard !isStoredByMajority else { return }
    throw ExitCode.notGood(
      "no majority has the change on disk; it is in force at the members that have it, and they pass it on",
      advice: "Bring the other members back, then check with `rialto account list`.")
  }
}
