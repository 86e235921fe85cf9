import Foundation
import Synchronization

/// The reference prices around which the traders of random markets quote: mean-reverting random walks with temporary
/// trends.
final class DemoPrices: Sendable {
  static let stepMilliseconds = 500

  private struct Walk {
    /// The logarithm of the price over its start.
    var offset = 0.0
    var trend = 0.0
  }

  let markets: [DemoMarket]
  private let walks: Mutex<[Walk]>

  init(of markets: [DemoMarket]) {
    self.markets = markets
    walks = Mutex(markets.map { _ in Walk() })
  }

  var all: [(market: DemoMarket, price: Double)] {
    zip(markets, walks.withLock { $0 }).map { ($0, $0.price * exp($1.offset)) }
  }

  /// Moves the prices by about 0.2 % a minute, until the task is cancelled.
  func run() async throws {
    while true {
      try await Task.sleep(for: .milliseconds(Self.stepMilliseconds))
      let shared = Double.normal()
      walks.withLock { walks in
        for index in walks.indices {
          walks[index].trend = 0.98 * walks[index].trend + 3e-6 * (shared + .normal())
          walks[index].offset = 0.9999 * walks[index].offset + walks[index].trend + 8e-5 * .normal()
        }
      }
    }
  }
}

extension Double {
  /// A draw from the standard normal distribution.
  static func normal() -> Double {
    var system = SystemRandomNumberGenerator()
    return normal(using: &system)
  }

  static func normal(using random: inout some RandomNumberGenerator) -> Double {
    let (radius, angle) = (Double(random.next() >> 11) * 0x1p-53, Double(random.next() >> 11) * 0x1p-53)
    return (-2 * log(1 - radius)).squareRoot() * cos(2 * .pi * angle)
  }
}
