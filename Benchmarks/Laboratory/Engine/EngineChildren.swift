import CommandSupport
import EngineBenchmark
import Foundation

/// The parts that run in processes of their own.
extension EngineBenchRun {
  /// Fills a book of each size. Then it runs a round of each size, then the next round of each.
  func measureScale() throws -> [EngineBenchReport.Scale] {
    let children = try plan.scaleOrders.map { orders in
      progress("scale: filling a book with \(orders.grouped) orders")
      let child = try BenchChild(
        "\(orders.grouped) orders",
        [
          "bench", "engine-child", "scale", "--orders", "\(orders)", "--operations", "\(plan.roundOperations)",
          "--rounds", "\(plan.repetitions)", "--seed", "\(plan.seed)",
        ])
      try child.expect("ready")
      return child
    }
    for round in 1...plan.repetitions {
      progress("scale: round \(round) of \(plan.repetitions)")
      for child in children {
        try child.poke()
        try child.expect("ready")
      }
    }
    return try children.map { try $0.result() }
  }

  /// Even a quick run has the whole prelude here: a table that still grows would count as an allocation.
  func countInstructions(of shape: FlowShape, valgrind: String) throws -> EngineBenchReport.Instructions {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("rialto-bench-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let output = directory.appendingPathComponent("callgrind.out").path
    let log = directory.appendingPathComponent("valgrind.log").path
    let program = try withoutDebugInformation(in: directory.path)
    let child = try BenchChild(
      "instructions of \(shape.rawValue)", executable: valgrind,
      ProfiledRun.valgrindArguments(outputPath: output) + [
        "--log-file=\(log)", program, "bench", "engine-child", "instructions", "--flow", shape.rawValue, "--prelude",
        "\(FlowModel.preludeSteps)", "--operations", "\(plan.flowOperations)", "--seed", "\(plan.seed)",
      ])
    do {
      let plainHash = ProfiledRun.run(FlowModel.flow(shape, seed: plan.seed, measuredSteps: plan.flowOperations))
      let hash: String = try child.result()
      let text = String(decoding: try Files.read(output), as: UTF8.self)
      return EngineBenchReport.Instructions(
        flow: shape.rawValue, operations: plan.flowOperations, profile: try CallgrindProfile(text), bookHash: hash,
        plainBookHash: plainHash.description)
    } catch let error as CommandError {
      let lines = (try? Files.read(log)).map { String(decoding: $0, as: UTF8.self).split(separator: "\n").suffix(5) }
      throw CommandError(error.message, quoted: lines?.map(String.init) ?? [], advice: error.advice)
    }
  }

  /// A copy of this program that every valgrind can read: older ones give up on debug information of today's compilers.
  private func withoutDebugInformation(in directory: String) throws -> String {
    let own = try Program.ownPath()
    guard let strip = Program.onPath("strip") ?? Program.onPath("llvm-strip") else { return own }
    let copy = directory + "/rialto"
    let child = try BenchChild("a copy of this program", executable: strip, ["--strip-debug", "-o", copy, own])
    try child.finish()
    return copy
  }
}
