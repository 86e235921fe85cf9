import ArgumentParser
import CommandSupport
import Formats
import OperatorCommands
import RialtoClient
import Server

/// An admin's connection to one member of a secure cluster, for reading and changing the cluster's account keys.
struct ClusterKeys {
  /// Members that have just started need a moment to find each other.
  private static let readySeconds = 5
  private static let changesAtOnce = 32

  private let client: RialtoClient

  init(_ member: MemberOptions) async throws { client = try await member.connect() }

  func read() async throws -> SharedKeys {
    try await client.warnIfStale()
    return try await ask { try await client.keysInForce() }
  }

  func change(_ request: KeyRequest) async throws -> KeyOutcome {
    try await ask { try await client.changeKeys(request) }
  }

  /// Makes many changes, several at a time, so that they share the members' writes. It starts none after a failure.
  func change(_ requests: [KeyRequest]) async -> (outcomes: [KeyOutcome], failure: (any Error)?) {
    await withThrowingTaskGroup(of: KeyOutcome.self) { group in
      var (outcomes, failure): ([KeyOutcome], (any Error)?) = ([], nil)
      var rest = requests.dropFirst(Self.changesAtOnce)
      for request in requests.prefix(Self.changesAtOnce) { group.addTask { try await change(request) } }
      while let result = await group.nextResult() {
        do { outcomes.append(try result.get()) } catch { failure = failure ?? error }
        if failure == nil, let request = rest.popFirst() { group.addTask { try await change(request) } }
      }
      return (outcomes, failure)
    }
  }

  private func ask<Answer>(_ query: () async throws -> Answer) async throws -> Answer {
    let (name, deadline) = (client.welcome.nodeName, ContinuousClock.now + .seconds(Self.readySeconds))
    while true {
      let refusal: RequestRefusal
      do { return try await query() } catch {
        guard case ClientError.requestRefused(let given) = error else { throw error }
        refusal = given
      }
      if refusal.cause == .unsupported {
        throw CommandError(
          refusal.text, advice: "Ask a member of a secure cluster, or keep the keys in a file: --keys FILE.")
      }
      guard refusal.cause == .notReady else { throw ClientError.requestRefused(refusal) }
      guard ContinuousClock.now < deadline else {
        throw CommandError("\(name): \(refusal.text)", advice: "See the members with `rialto status --cluster`.")
      }
      try await Task.sleep(for: .milliseconds(100))
    }
  }
}

extension KeyOutcome {
  var lacking: [Member] { members.filter { $0.progress != .stored } }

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
