import Primitives

/// The stages that are measured, in the order in which an operation passes them.
public enum PipelineStage: String, Sendable, CaseIterable {
  case encode
  case chain
  case decode
  case apply
  case rollback
  case bookHash = "book_hash"
  case replica
}

/// Figures of one run. Everything but the times follows from number and seed alone.
public struct PipelineReport: Sendable {
  public let operations: Int
  public let seed: UInt64
  public internal(set) var batches = 0
  public internal(set) var bytes = 0
  public internal(set) var fills = 0
  public internal(set) var restingOrders = 0
  public internal(set) var chainHash = Hash256.zero
  /// The book after the last operation. Using it keeps the compiler from removing the work.
  public internal(set) var bookHash = Hash256.zero
  /// The replica's book, whose own entries stand between those of the flow.
  public internal(set) var replicaHash = Hash256.zero
  /// CPU time of each stage over all operations.
  public private(set) var stages: [(stage: PipelineStage, nanoseconds: UInt64)] = []

  init(operations: Int, seed: UInt64) {
    self.operations = operations
    self.seed = seed
  }

  mutating func add(_ stage: PipelineStage, _ nanoseconds: UInt64) { stages.append((stage, nanoseconds)) }

  /// Picoseconds of CPU for one operation.
  public func picoseconds(_ stage: PipelineStage) -> UInt64 {
    (stages.first { $0.stage == stage }?.nanoseconds ?? 0) * 1_000 / UInt64(operations)
  }
}
