/// Converts between days and months of the Gregorian calendar, both counted from January 1970.
///
/// The calculation starts each year in March, so that a leap day is the last day of its year.
/// - Source: Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms".
package enum Months {
  private static let daysBefore1970: UInt64 = 719_468
  private static let monthsBefore1970: UInt64 = 1_970 * 12 - 2

  package static func month(ofDay day: UInt64) -> UInt64 {
    let (era, rest) = (day + daysBefore1970).quotientAndRemainder(dividingBy: 146_097)
    let year = (rest - rest / 1_460 + rest / 36_524 - rest / 146_096) / 365
    let dayOfYear = rest - (365 * year + year / 4 - year / 100)
    return (era * 400 + year) * 12 + (5 * dayOfYear + 2) / 153 - monthsBefore1970
  }

  package static func firstDay(ofMonth month: UInt64) -> UInt64 {
    let (year, month) = (month + monthsBefore1970).quotientAndRemainder(dividingBy: 12)
    return 365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 - daysBefore1970
  }
}
