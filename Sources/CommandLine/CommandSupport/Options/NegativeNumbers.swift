import OrderBook

/// Rewrites negative numbers on a command line so that ArgumentParser reads them as values.
///
/// ArgumentParser reads `-17` as an option name, so `--price -17` would be a `--price` without a value. None of our
/// option names begins with a digit.
package enum NegativeNumbers {
  /// U+2212, which is no start of an option, and which people paste from documents anyway.
  package static let minus: Character = "\u{2212}"

  /// The same arguments, each number below zero in a form that ArgumentParser takes for a value: `--price=-17`, and a
  /// typographic minus where no option comes before it.
  package static func asValues(_ arguments: [String]) -> [String] {
    var values: [String] = []
    let index = arguments.firstIndex(of: "--") ?? arguments.endIndex
    for argument in arguments[..<index] {
      if !looksLikeOption(argument) {
        values.append(argument)
      } else if let option = values.last, option.hasPrefix("--"), !option.contains("=") {
        values[values.count - 1] = "\(option)=\(argument)"
      } else {
        values.append("\(minus)\(argument.dropFirst())")
      }
    }
    return values + arguments[index...]
  }

  /// Whether `text` is a decimal below zero, or minus zero.
  package static func contain(_ text: String) -> Bool {
    guard let first = text.first, first == "-" || first == minus else { return false }
    return DecimalText(String(text.dropFirst()))?.isPlain == true
  }

  /// Whether ArgumentParser would take a number for an option.
  private static func looksLikeOption(_ argument: String) -> Bool {
    guard argument.first == "-" else { return false }
    return argument.dropFirst().drop { $0 == "." }.first.map { $0.isASCII && $0.isNumber } ?? false
  }
}
