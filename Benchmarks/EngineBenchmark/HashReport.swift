import Measuring
import OrderBook
import Primitives

/// The layout of a large book for the hash benchmark: how its orders are spread over levels, and which levels change.
public struct HashShape: Hashable, Sendable {
  public var name: String
  public var orders: Int
  public var levels: Int
  /// Changes lie within this many levels around the touch; nil for all.
  public var nearest: Int?

  /// A million orders on 20,000 levels changed everywhere and near the touch, and a million on 50 levels.
  /// - Parameter orders: instead of a million.
  public static func standard(orders: Int = 1_000_000) -> [HashShape] {
    [
      HashShape(name: "spread", orders: orders, levels: 20_000, nearest: nil),
      HashShape(name: "near the touch", orders: orders, levels: 20_000, nearest: 50),
      HashShape(name: "long queues", orders: orders, levels: 50, nearest: nil),
    ]
  }
}

/// The cost of the book hash after some changes. Times are CPU time in nanoseconds.
public struct HashReport: Sendable {
  public static let changes = 1_000
  /// The hash is recomputed once per this many hashes.
  private static let hashesPerCheck = 8

  public let shape: HashShape
  public internal(set) var nanoseconds: [UInt64] = []
  /// The first hash of the whole book.
  public internal(set) var firstNanoseconds: UInt64 = 0
  /// The hash that is computed without cached parts.
  public internal(set) var recomputedNanoseconds: [UInt64] = []
  /// The kept hash and the recomputed one were equal, each time that both were taken.
  public internal(set) var isRight = true
  public internal(set) var bookHash = Hash256.zero

  /// - Precondition: `repetitions > 0`.
  public init(measuring shape: HashShape, repetitions: Int, seed: UInt64) {
    precondition(repetitions > 0, "there must be something to measure")
    self.shape = shape
    var population = Population(
      orders: shape.orders, levels: shape.levels,
      sequencesMax: 1 + shape.orders + (repetitions + 1) * Self.changes, seed: seed)
    population.fill(shape.orders)
    firstNanoseconds = CPUTime.of { bookHash = population.bookHash() }
    check(population)
    for repetition in 1...repetitions {
      population.planChanges(Self.changes, nearest: shape.nearest)
      _ = population.apply()
      nanoseconds.append(CPUTime.of { bookHash = population.bookHash() })
      if repetition % Self.hashesPerCheck == 0 || repetition == repetitions { check(population) }
    }
  }

  private mutating func check(_ population: borrowing Population) {
    recomputedNanoseconds.append(CPUTime.of { if population.recomputedBookHash() != bookHash { isRight = false } })
  }
}
