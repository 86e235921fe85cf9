import Foundation
import FoundationXML
import TestSupport
import Testing

@testable import Plots

@Suite("Pictures of figures", .takesTurns)
struct PlotTests {
  private static func figure(_ panels: [Panel]) -> Figure {
    Figure("Costs <of> a & b", panels, footer: ["rialto bench x --seed 7", "some processor, Linux 1.2"])
  }

  private static let bars = Panel(
    "bars", x: "system", y: "orders, 1/s", categories: ["one", "two"], [Panel.Series("s & t", [1_000, nil])])
  private static let curve = Panel(
    "curve", x: "entries", y: "time, ms", xScale: .logarithmic, yScale: .logarithmic,
    [Panel.Series("p99", points: [(100, 1), (1_000, 10), (10_000, 0)])])

  /// Parses it as XML; attributes and texts.
  private final class Reader: NSObject, XMLParserDelegate {
    var elements: [String] = []
    var texts = ""
    var attributes: [[String: String]] = []

    func parser(
      _ parser: XMLParser, didStartElement name: String, namespaceURI: String?, qualifiedName: String?,
      attributes: [String: String]
    ) {
      elements.append(name)
      self.attributes.append(attributes)
    }
    func parser(_ parser: XMLParser, foundCharacters string: String) { texts += string }

    static func read(_ svg: String) throws -> Reader {
      let reader = Reader()
      let parser = XMLParser(data: Data(svg.utf8))
      parser.delegate = reader
      let isParsed = parser.parse()
      try #require(isParsed, "\(String(describing: parser.parserError))")
      return reader
    }
  }

  @Test("every panel has title, axes with units, ticks and legend; machine and command stand below")
  func explained() throws {
    let svg = try Reader.read(Self.figure([Self.bars, Self.curve]).svg)
    for text in [
      "Costs <of> a & b", "bars", "curve", "system", "orders, 1/s", "entries", "time, ms", "s & t", "p99", "one", "two",
      "rialto bench x --seed 7", "some processor, Linux 1.2",
    ] {
      #expect(svg.texts.contains(text), "\(text)")
    }
  }

  @Test("what is in an SVG is text: nothing breaks out of it")
  func escaping() throws {
    let hostile = "</text><script>&\"'\u{1}\u{ffff}"
    var panel = Self.bars
    panel.title = hostile
    panel.categories = [hostile, "two"]
    panel.series[0].name = hostile
    let svg = try Reader.read(Figure(hostile, [panel], footer: [hostile]).svg)
    #expect(!svg.elements.contains("script"))
    #expect(svg.texts.components(separatedBy: "</text><script>&\"'").count >= 5)
  }

  @Test("a bar is as long as its value, on a linear axis from 0")
  func bars() throws {
    var panel = Self.bars
    panel.series = [Panel.Series("x", [1_000, 500])]
    let svg = try Reader.read(Self.figure([panel]).svg)
    let heights = zip(svg.elements, svg.attributes).filter { $0.0 == "rect" && $0.1["fill"] == Drawing.colour(0) }
      .compactMap { $0.1["height"].flatMap(Int.init) }
    #expect(heights.count == 2)
    #expect(abs(heights[0] - 2 * heights[1]) <= 1 && heights[0] > Drawing.plotHeight / 2)
  }

  @Test("what a logarithmic axis cannot show is left out, and nothing at all is said to be nothing")
  func logarithms() throws {
    let svg = try Reader.read(Self.figure([Self.curve]).svg)
    #expect(svg.elements.count { $0 == "circle" } == 2)
    let none = Panel("none", x: "a", y: "b", categories: ["c"], [Panel.Series("d", [nil])])
    #expect(none.isEmpty && !Self.bars.isEmpty)
    #expect(try Reader.read(Self.figure([none]).svg).texts.contains("nothing was measured"))
  }

  @Test("values are on the axis, whatever they are", arguments: [0, 1e-3, 0.9, 1, 7, 99, 101, 12_345, 9.9e9])
  func axes(value: Double) throws {
    let axis = try #require(Axis([value, value / 3], .linear, length: 260))
    #expect((0...260).contains(axis.place(value)) && axis.place(0) == 0)
    #expect((2...9).contains(axis.ticks.count), "\(axis.ticks)")
    if value > 0 {
      let powers = try #require(Axis([value, value / 3_000], .logarithmic, length: 260))
      #expect((0...260).contains(powers.place(value)) && (0...260).contains(powers.place(value / 3_000)))
    }
    #expect(Axis([], .linear, length: 1) == nil && Axis([.nan, -1], .linear, length: 1) == nil)
  }

  @Test("numbers are short")
  func numbers() {
    let texts = [0, 0.25, 9.8, 12, 129, 9_999, 12_345, 1_250_000, 2e9].map(Panel.number)
    #expect(texts == ["0", "0.25", "9.8", "12", "129", "9999", "12.3 k", "1.25 M", "2 G"])
  }

  @Test("neighbours of one colour are one stroke; every cell is there")
  func cells() throws {
    var drawing = Drawing(title: "t")
    drawing.cells(top: 0, columns: 6, rows: 2) { column, row in column < 4 ? "red" : row == 0 ? "blue" : "red" }
    let svg = try Reader.read(drawing.finish(panels: 1, footer: []))
    let paths = zip(svg.elements, svg.attributes).filter { $0.0 == "path" }.map(\.1)
    #expect(paths.map { $0["stroke"] } == ["red", "blue"])
    #expect(paths[0]["d"] == "M0 1h4M0 0h6" && paths[1]["d"] == "M4 1h2")
  }

  @Test("long lines under a picture are broken, and nothing of them is lost")
  func footers() {
    let line = (0..<80).map { "word\($0)" }.joined(separator: " ")
    let lines = Drawing.wrapped(line)
    #expect(lines.count > 1 && lines.allSatisfy { $0.count <= Drawing.footerColumns + 4 })
    #expect(lines.joined(separator: " ").split(separator: " ").joined(separator: " ") == line)
  }
}
