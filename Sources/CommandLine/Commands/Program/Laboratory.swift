import ArgumentParser
import CommandSupport
import ConvergeBenchmark
import Foundation

/// A command that `rialto-lab` implements, except for the subcommands that it lists.
protocol LaboratoryCommand: ParsableCommand {}

enum LaboratoryCommands {
  struct Bench: LaboratoryCommand {
    /// The benchmarks of `rialto-lab`.
    static let laboratoryNames = [
      "all", "engine", "baselines", "scale", "sick", "join", "replicate", "soak", "http", "diff", "features",
    ]

    static let configuration = CommandConfiguration(
      commandName: "bench", abstract: "Benchmark parts of Rialto on this machine.",
      discussion: "The program rialto-lab adds these benchmarks: \(laboratoryNames.joined(separator: ", ")).",
      subcommands: [ConvergeCommand.self])
  }

  struct Simulate: LaboratoryCommand {
    static let configuration = CommandConfiguration(
      commandName: "simulate",
      abstract: "Simulate whole clusters in virtual time, with injected faults (runs rialto-lab).")
  }

  struct Maelstrom: LaboratoryCommand {
    static let configuration = CommandConfiguration(
      commandName: "maelstrom", abstract: "Run the gossip core as a node of a Maelstrom test (runs rialto-lab).")
  }
}

/// The program `rialto-lab` that matches this `rialto`.
struct LaboratoryProgram {
  private let path: String

  /// - Throws: `CommandError` if it is missing or out of date, with the command that builds or installs it.
  init() throws {
    let own = try Program.ownPath()
    let sources = own.ranges(of: "/.build/").last.map { own[..<$0.lowerBound] + "/Sources" }.map(String.init)
    let checkout = sources.flatMap { FileManager.default.fileExists(atPath: $0 + "/CommandLine/rialto") ? $0 : nil }
    let advice = checkout == nil ? Self.installAdvice : "Build it in the checkout with: \(Self.buildCommand)"
    guard let path = try? Program.laboratory.path() else {
      throw CommandError("this command needs the program rialto-lab, which is missing", advice: advice)
    }
    if let checkout, Self.hasChanged(checkout, after: path, before: own) {
      throw CommandError("\(path) was built from older sources than rialto", advice: advice)
    }
    guard Self.version(of: path) == Rialto.configuration.version else {
      throw CommandError("\(path) does not have the version of rialto", advice: advice)
    }
    self.path = path
  }

  /// Replaces this process with `rialto-lab`, with the same arguments.
  func takeOver() throws -> Never {
    // The name stays the one that usage texts show.
    let words = [Program.rialto.rawValue] + CommandLine.arguments.dropFirst()
    var pointers = words.map { strdup($0) } + [nil]
    execv(path, &pointers)
    throw Files.failure("cannot run \(path)")
  }

  private static let installAdvice =
    "Install the package or archive rialto-lab, version \(Rialto.configuration.version)."
  #if DEBUG
    private static let buildCommand = "swift build --product rialto-lab"
  #else
    private static let buildCommand = "Scripts/build rialto-lab"
  #endif

  /// Whether a Swift file that both programs contain changed between their builds. The order in which one build links
  /// the programs varies, so their own times would not tell.
  private static func hasChanged(_ sources: String, after laboratory: String, before rialto: String) -> Bool {
    func time(_ path: String) -> Date? {
      (try? FileManager.default.attributesOfItem(atPath: path))?[.modificationDate] as? Date
    }
    guard let first = time(laboratory), let last = time(rialto), first < last else { return false }
    let files = (try? FileManager.default.subpathsOfDirectory(atPath: sources)) ?? []
    return files.filter { $0.hasSuffix(".swift") && !$0.hasSuffix("/main.swift") }
      .compactMap { time(sources + "/" + $0) }.contains { first < $0 && $0 <= last }
  }

  private static func version(of program: String) -> String? {
    let (process, output) = (Process(), Pipe())
    process.executableURL = URL(fileURLWithPath: program)
    process.arguments = ["--version"]
    process.standardInput = FileHandle.nullDevice
    process.standardOutput = output
    guard (try? process.run()) != nil else { return nil }
    defer { process.waitUntilExit() }
    let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    return text.trimmingCharacters(in: .newlines)
  }
}
