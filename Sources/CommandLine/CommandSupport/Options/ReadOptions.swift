import ArgumentParser
import RialtoClient

extension Stamp: ExpressibleByArgument {
  /// As it is printed, milliseconds and counter: `1795287243123.4`. A number alone could be either of two things.
  public init?(argument: String) {
    let parts = argument.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 2, let milliseconds = UInt64(parts[0]), milliseconds < 1 << 48, let counter = UInt16(parts[1])
    else { return nil }
    self.init(milliseconds: milliseconds, counter: counter)
  }
}

package struct ReadOptions: ParsableArguments, ReviewsOptions {
  @Flag(help: "Show only final state, which is never rolled back.") var final = false
  @Flag(help: "Show the current state, which may still be rolled back.") package var tentative = false
  @Option(
    help: ArgumentHelp(
      """
      Wait until everything up to this timestamp is final, then show final state. `rialto order place --json` prints \
      an order's timestamp as `stamp`.
      """,
      valueName: "timestamp"))
  var atLeast: Stamp?
  @Option(
    help: ArgumentHelp("With --at-least: how long to wait for the timestamp to become final.", valueName: "time"),
    transform: TimeSpan.wait)
  var wait: TimeSpan?

  static let waitDefault = TimeSpan(milliseconds: 5_000)

  package init() {}

  package func validate() throws {
    let given = [final, tentative, atLeast != nil].count { $0 }
    guard given <= 1 else { throw ValidationError("Give one of --tentative, --final and --at-least.") }
    guard wait == nil || atLeast != nil else { throw ValidationError("--wait is for --at-least.") }
    try Self.check(wait, "--wait")
  }

  package func review(_ options: inout OptionReview) { options.doubtsStamps(of: "at-least") }

  package static func check(_ wait: TimeSpan?, _ name: String) throws {
    guard wait?.milliseconds ?? 1 <= ClientLimits.waitMillisecondsMax else {
      throw ValidationError("\(name) may be at most \(TimeSpan(milliseconds: ClientLimits.waitMillisecondsMax)).")
    }
  }

  /// Whether the user has asked for a state that a stale node can have.
  package var acceptsOld: Bool { tentative || atLeast != nil }

  /// - Parameter usual: what is meant if nothing is said.
  package func level(usual: ReadLevel) -> ReadLevel {
    if let atLeast {
      return .atLeast(atLeast, waitMilliseconds: (wait ?? Self.waitDefault).milliseconds)
    }
    if final { return .final }
    return tentative ? .tentative : usual
  }
}
