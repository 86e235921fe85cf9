/// A builder for the lines, areas and labels of one SVG file.
///
/// `finish` writes the machine, the seed and the command line below the drawing, so that the file can be understood
/// alone.
public struct Drawing {
  public static let width = 1_120
  public static let left = 80
  public static let plotWidth = 640
  public static let plotHeight = 260
  /// From the top of one panel to the top of the next.
  public static let panelHeight = 370
  /// The top of the first panel.
  public static let top = 70
  /// Lines under the picture wrap at this many characters.
  public static let footerColumns = 150
  public static let colours = [
    "#1b6ca8", "#d1495b", "#2e8540", "#8661c1", "#b5651d", "#00798c", "#6c757d", "#c2185b",
  ]

  private var text = ""
  private let title: String

  public init(title: String) { self.title = title }

  public static func colour(_ index: Int) -> String { colours[index % colours.count] }

  // MARK: Parts

  public mutating func line(_ x: Int, _ y: Int, _ right: Int, _ bottom: Int, _ colour: String, width: Int = 1) {
    text +=
      "<line x1=\"\(x)\" y1=\"\(y)\" x2=\"\(right)\" y2=\"\(bottom)\" stroke=\"\(colour)\" "
      + "stroke-width=\"\(width)\"/>\n"
  }

  public mutating func label(
    _ string: String, x: Int, y: Int, size: Int = 13, anchor: String = "start", colour: String = "black"
  ) {
    text +=
      "<text x=\"\(x)\" y=\"\(y)\" font-size=\"\(size)\" text-anchor=\"\(anchor)\" fill=\"\(colour)\">"
      + "\(Self.escaped(string))</text>\n"
  }

  public mutating func box(_ x: Int, _ y: Int, width: Int, height: Int, fill: String) {
    text += "<rect x=\"\(x)\" y=\"\(y)\" width=\"\(width)\" height=\"\(height)\" fill=\"\(fill)\"/>\n"
  }

  public mutating func curve(_ points: [(x: Int, y: Int)], _ colour: String, dots: Bool = false) {
    let places = points.map { "\($0.x),\($0.y)" }.joined(separator: " ")
    text += "<polyline fill=\"none\" stroke=\"\(colour)\" stroke-width=\"2\" points=\"\(places)\"/>\n"
    guard dots else { return }
    for point in points { text += "<circle cx=\"\(point.x)\" cy=\"\(point.y)\" r=\"3\" fill=\"\(colour)\"/>\n" }
  }

  /// An error bar: a vertical line with a cap at each end.
  mutating func interval(x: Int, from top: Int, to bottom: Int, _ colour: String) {
    text +=
      "<path class=\"interval\" stroke=\"\(colour)\" stroke-width=\"1.5\" "
      + "d=\"M\(x - 5) \(top)h10M\(x) \(top)V\(bottom)M\(x - 5) \(bottom)h10\"/>\n"
  }

  /// The frame of a panel with the names of its axes; both must have one.
  public mutating func frame(top: Int, x: String, y: String) {
    precondition(!x.isEmpty && !y.isEmpty, "an axis has a name and a unit")
    text +=
      "<rect x=\"\(Self.left)\" y=\"\(top)\" width=\"\(Self.plotWidth)\" height=\"\(Self.plotHeight)\" "
      + "fill=\"none\" stroke=\"#888\"/>\n"
    label(x, x: Self.left + Self.plotWidth / 2, y: top + Self.plotHeight + 40, anchor: "middle")
    let middle = top + Self.plotHeight / 2
    text +=
      "<text x=\"16\" y=\"\(middle)\" font-size=\"12\" text-anchor=\"middle\" "
      + "transform=\"rotate(-90 16 \(middle))\">\(Self.escaped(y))</text>\n"
  }

  /// One entry of the legend, right of a panel.
  public mutating func legend(_ name: String, _ index: Int, top: Int, colour: String) {
    let y = top + 14 + 20 * index
    line(Self.left + Self.plotWidth + 20, y - 4, Self.left + Self.plotWidth + 44, y - 4, colour, width: 3)
    label(name, x: Self.left + Self.plotWidth + 50, y: y, size: 12)
  }

  /// Cells of a map, row 0 at the bottom: cells of one colour are one path, and neighbours one stroke of it.
  public mutating func cells(top: Int, columns: Int, rows: Int, colour: (_ column: Int, _ row: Int) -> String) {
    guard columns > 0, rows > 0 else { return }
    var order: [String] = []
    var paths: [String: String] = [:]
    for row in 0..<rows {
      var start = 0
      while start < columns {
        let fill = colour(start, row)
        var end = start + 1
        while end < columns, colour(end, row) == fill { end += 1 }
        if paths[fill] == nil { order.append(fill) }
        paths[fill, default: ""] += "M\(start) \(rows - 1 - row)h\(end - start)"
        start = end
      }
    }
    let scale = (Self.hundredths(Self.plotWidth, columns), Self.hundredths(Self.plotHeight, rows))
    text +=
      "<g transform=\"translate(\(Self.left) \(top)) scale(\(scale.0) \(scale.1)) translate(0 .5)\" fill=\"none\" "
      + "shape-rendering=\"crispEdges\">\n"
    for fill in order { text += "<path stroke=\"\(fill)\" d=\"\(paths[fill] ?? "")\"/>\n" }
    text += "</g>\n"
  }

  private static func hundredths(_ value: Int, _ divisor: Int) -> String {
    let all = "\(value * 10_000 / divisor % 10_000)"
    return "\(value / divisor)." + String(repeating: "0", count: 4 - all.count) + all
  }

  // MARK: Whole

  /// The file.
  /// - Parameters:
  ///   - panels: how many were drawn.
  ///   - footer: lines under the picture.
  public consuming func finish(panels: Int, footer: [String]) -> String {
    let lines = footer.flatMap { Self.wrapped($0) }
    let bottom = Self.top + panels * Self.panelHeight
    let height = bottom + 20 * lines.count + 10
    var top = bottom
    for line in lines {
      label(line, x: Self.left, y: top, size: 11, colour: "#444")
      top += 20
    }
    label(title, x: Self.left, y: 30, size: 18)
    return "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"\(Self.width)\" height=\"\(height)\" "
      + "viewBox=\"0 0 \(Self.width) \(height)\" font-family=\"sans-serif\" font-size=\"13\">\n"
      + "<title>\(Self.escaped(title))</title>\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n" + text
      + "</svg>\n"
  }

  /// Breaks a line at spaces, and indents the continuations.
  public static func wrapped(_ line: String, columns: Int = footerColumns, indent: String = "    ") -> [String] {
    var lines: [String] = []
    var current = ""
    for word in line.split(separator: " ", omittingEmptySubsequences: false) {
      if !current.isEmpty, current.count + 1 + word.count > columns {
        lines.append(current)
        current = indent + word
      } else {
        current += current.isEmpty ? String(word) : " " + word
      }
    }
    return lines + [current]
  }

  /// Fit for the inside of an element.
  public static func escaped(_ string: String) -> String {
    var out = ""
    for scalar in string.unicodeScalars {
      switch scalar {
      case "&": out += "&amp;"
      case "<": out += "&lt;"
      case ">": out += "&gt;"
      case "\"": out += "&quot;"
      // XML has no way to say them.
      case "\u{0}"..."\u{1f}", "\u{7f}", "\u{fffe}", "\u{ffff}": out += " "
      default: out.unicodeScalars.append(scalar)
      }
    }
    return out
  }
}
