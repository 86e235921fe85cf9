/// The offsets of the time values in a JSON text.
///
/// The first two are stored inline, so the response to a new order, which has two, needs no array.
struct TimeMarks: Hashable, Sendable, RandomAccessCollection {
  struct Mark: Hashable, Sendable {
    /// The offset after its last digit.
    let end: Int
    /// Whether it is the last instant of an interval.
    let isClosing: Bool
  }

  private var first = Mark(end: 0, isClosing: false)
  private var second = Mark(end: 0, isClosing: false)
  private var later: [Mark] = []
  private(set) var endIndex = 0
  var startIndex: Int { 0 }

  subscript(place: Int) -> Mark { place == 0 ? first : place == 1 ? second : later[place - 2] }

  mutating func append(end: Int, isClosing: Bool) {
    let mark = Mark(end: end, isClosing: isClosing)
    switch endIndex {
    case 0: first = mark
    case 1: second = mark
    default: later.append(mark)
    }
    endIndex += 1
  }
}
