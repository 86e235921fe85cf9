import ArgumentParser
import Flow
import Foundation
import Reports
import RialtoClient

/// The value of one `--market` option: `BTC-USDT=FILE` or `SOL-USDT@150`.
struct MarketOption: Sendable {
  enum Source: Equatable {
    case file(String)
    /// In the units of a recording.
    case price(Int64)
  }

  static let pairsMax = 8

  let base: Asset
  let quote: Asset
  let source: Source

  var pair: String { "\(base)-\(quote)" }
  var path: String? { if case .file(let path) = source { path } else { nil } }

  init(_ text: String) throws {
    let pair = text.prefix { $0 != "=" && $0 != "@" }
    let value = String(text.dropFirst(pair.count + 1))
    guard !value.isEmpty else {
      throw ValidationError("Write a pair and a file, or a pair and a price: BTC-USDT=FILE or SOL-USDT@150.")
    }
    guard let names = Symbol(pair.uppercased())?.assetNames, names.base != names.quote, let base = Asset(names.base),
      let quote = Asset(names.quote)
    else {
      throw ValidationError("A pair is two assets such as BTC-USDT, in \(Limits.symbolBytesMax) characters at most.")
    }
    (self.base, self.quote) = (base, quote)
    if text.dropFirst(pair.count).first == "=" {
      // A shell expands no tilde in the middle of a word.
      source = .file(value.hasPrefix("~/") ? NSHomeDirectory() + value.dropFirst() : value)
    } else if let price = RecordingReader.price(value) {
      source = .price(price)
    } else {
      throw ValidationError("'\(value)' is not \(RecordingReader.prices), such as 150 or 0.064.")
    }
  }

  /// The options of each pair, in the order in which the pairs were first named.
  /// - Throws: if they cannot be markets of one demo.
  static func byPair(_ options: [MarketOption]) throws -> [[MarketOption]] {
    var pairs: [[MarketOption]] = []
    for option in options {
      guard option.quote == options[0].quote else {
        throw ValidationError(
          "All markets must share one quote asset, but \(options[0].pair) and \(option.pair) do not.")
      }
      guard let index = pairs.firstIndex(where: { $0[0].base == option.base }) else {
        pairs.append([option])
        continue
      }
      guard option.path != nil, pairs[index][0].path != nil else {
        throw ValidationError("\(option.pair) is named twice. Only files can be joined; give it one price, or files.")
      }
      pairs[index].append(option)
    }
    guard pairs.count <= pairsMax else { throw ValidationError("A demo has \(pairsMax) markets at most.") }
    return pairs
  }
}
