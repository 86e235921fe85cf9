import CommandSupport
import RialtoClient

/// Builds the advice for a missing or misspelt symbol. It suggests only a few symbols, however many instruments exist.
enum SymbolAdvice {
  /// The advice lists all instruments if there are at most this many.
  private static let listedMax = 6

  static func error(unknown symbol: Symbol, among records: [InstrumentRecord]) -> CommandError {
    CommandError("there is no instrument \(symbol)", advice: text(for: symbol, among: records))
  }

  /// - Parameter wanted: nil if no name was given.
  static func text(for wanted: Symbol?, among records: [InstrumentRecord]) -> String {
    let symbols = records.map(\.instrument.symbol.description)
    guard !symbols.isEmpty else { return "none is defined" }
    guard symbols.count > listedMax else { return "known: " + symbols.joined(separator: ", ") }
    let all = "all \(symbols.count.grouped): rialto instrument list"
    guard let wanted else { return "such as \(symbols.prefix(listedMax).joined(separator: ", ")); \(all)" }
    let similar = symbols.similar(to: wanted.description).prefix(listedMax)
    return similar.isEmpty ? all : "similar: \(similar.joined(separator: ", ")); \(all)"
  }
}
