import Foundation

/// One chart: a pair of axes and the series that are drawn between them.
public struct Panel: Sendable {
  public enum Scale: Hashable, Sendable {
    case linear
    /// Powers of ten; what is not above 0 is left out.
    case logarithmic
  }

  /// One data series of a chart, drawn in one colour.
  public struct Series: Sendable {
    public var name: String
    /// One value for each category of bars (nil if it has none), or for each point of a curve.
    public var values: [Double?]
    /// A curve's x values; empty for bars.
    public var places: [Double]
    /// For each value, how far its error bar reaches up and down; nil or missing for none.
    public var margins: [Double?] = []

    /// Bars, a value for each category.
    public init(_ name: String, _ values: [Double?]) {
      self.name = name
      self.values = values
      places = []
    }

    /// A curve.
    public init(_ name: String, points: [(x: Double, y: Double)]) {
      self.name = name
      values = points.map(\.y)
      places = points.map(\.x)
    }

    /// The ends of a value's error bar.
    fileprivate func interval(at index: Int) -> (low: Double, high: Double)? {
      guard index < margins.count, let margin = margins[index], let value = values[index] else { return nil }
      return (value - margin, value + margin)
    }
  }

  public var title: String
  /// Name and unit.
  public var x: String
  /// Name and unit.
  public var y: String
  /// Names along the x axis, for bars; empty for curves.
  public var categories: [String]
  public var series: [Series]
  public var xScale = Scale.linear
  public var yScale = Scale.linear

  public init(
    _ title: String, x: String, y: String, categories: [String] = [], xScale: Scale = .linear, yScale: Scale = .linear,
    _ series: [Series]
  ) {
    self.title = title
    self.x = x
    self.y = y
    self.categories = categories
    self.xScale = xScale
    self.yScale = yScale
    self.series = series
  }

  /// Whether there is anything to see.
  public var isEmpty: Bool { series.allSatisfy { $0.values.allSatisfy { $0 == nil } } }

  // MARK: Drawing

  public func draw(on drawing: inout Drawing, top: Int) {
    drawing.label(title, x: Drawing.left, y: top - 10)
    drawing.frame(top: top, x: x, y: y)
    let values = series.flatMap { $0.values.compactMap { $0 } }
    let tops = series.flatMap { item in item.values.indices.compactMap { item.interval(at: $0)?.high } }
    guard let yAxis = Axis(values + tops, yScale, length: Drawing.plotHeight) else {
      return drawing.label(
        "nothing was measured", x: Drawing.left + Drawing.plotWidth / 2, y: top + Drawing.plotHeight / 2,
        anchor: "middle", colour: "#888")
    }
    let bottom = top + Drawing.plotHeight
    for tick in yAxis.ticks {
      let y = bottom - yAxis.place(tick)
      drawing.line(Drawing.left, y, Drawing.left + Drawing.plotWidth, y, "#ddd")
      drawing.label(Self.number(tick), x: Drawing.left - 8, y: y + 4, anchor: "end")
    }
    if categories.isEmpty {
      curves(on: &drawing, bottom: bottom, yAxis)
    } else {
      bars(on: &drawing, bottom: bottom, yAxis)
    }
    for (index, item) in series.enumerated() {
      drawing.legend(item.name, index, top: top, colour: Drawing.colour(index))
    }
  }

  private func curves(on drawing: inout Drawing, bottom: Int, _ yAxis: Axis) {
    guard let xAxis = Axis(series.flatMap(\.places), xScale, length: Drawing.plotWidth) else { return }
    for tick in xAxis.ticks {
      let x = Drawing.left + xAxis.place(tick)
      drawing.line(x, bottom, x, bottom + 4, "#888")
      drawing.label(Self.number(tick), x: x, y: bottom + 18, anchor: "middle")
    }
    for (index, item) in series.enumerated() {
      let points = zip(item.places, item.values).compactMap { place, value -> (x: Int, y: Int)? in
        guard let value, xAxis.shows(place), yAxis.shows(value) else { return nil }
        return (Drawing.left + xAxis.place(place), bottom - yAxis.place(value))
      }
      drawing.curve(points, Drawing.colour(index), dots: points.count <= 30)
      for (position, place) in item.places.enumerated() where xAxis.shows(place) {
        guard let ends = item.interval(at: position).flatMap(yAxis.places(of:)) else { continue }
        let x = Drawing.left + xAxis.place(place)
        drawing.interval(x: x, from: bottom - ends.high, to: bottom - ends.low, Drawing.colour(index))
      }
      // Label the last point with its value.
      if points.count <= 12, let last = points.last, let value = item.values.last.flatMap({ $0 }) {
        drawing.label(
          Self.number(value), x: min(last.x + 6, Drawing.left + Drawing.plotWidth - 40), y: last.y - 6, size: 10,
          colour: Drawing.colour(index))
      }
    }
  }

  private func bars(on drawing: inout Drawing, bottom: Int, _ yAxis: Axis) {
    let group = Drawing.plotWidth / max(1, categories.count)
    let bar = max(2, min(60, group * 4 / 5 / max(1, series.count)))
    // Names that would run into each other stand in two rows.
    let isCrowded = categories.contains { $0.count * 6 > group }
    for (position, name) in categories.enumerated() {
      let middle = Drawing.left + group * position + group / 2
      drawing.label(
        name, x: middle, y: bottom + (isCrowded && position % 2 == 1 ? 27 : 15),
        size: group < 90 || isCrowded ? 10 : 12,
        anchor: "middle")
      let first = middle - bar * series.count / 2
      for (index, item) in series.enumerated() {
        guard position < item.values.count, let value = item.values[position] else { continue }
        let height = yAxis.shows(value) ? max(1, yAxis.place(value)) : 0
        let x = first + bar * index
        drawing.box(x, bottom - height, width: bar - 1, height: height, fill: Drawing.colour(index))
        let ends = item.interval(at: position).flatMap(yAxis.places(of:))
        if let ends { drawing.interval(x: x + bar / 2, from: bottom - ends.high, to: bottom - ends.low, "black") }
        let top = bottom - (ends?.high ?? height)
        drawing.label(Self.number(value), x: x + bar / 2, y: top - 4, size: 10, anchor: "middle")
      }
    }
  }

  // MARK: Numbers

  /// Short, for the eye: `0.25`, `9.8`, `129`, `12.3 k`, `1.25 M`.
  public static func number(_ value: Double) -> String {
    for (unit, size) in [("G", 1e9), ("M", 1e6), ("k", 1e4)] where abs(value) >= size {
      let divisor = unit == "k" ? 1e3 : size
      return digits(value / divisor) + " " + unit
    }
    return digits(value)
  }

  /// Three digits or the whole number, no zeros at the end.
  private static func digits(_ value: Double) -> String {
    let decimals = abs(value) >= 100 ? 0 : abs(value) >= 10 ? 1 : abs(value) >= 1 ? 2 : abs(value) >= 0.1 ? 2 : 3
    var text = String(format: "%.\(decimals)f", value)
    guard text.contains(".") else { return text }
    while text.last == "0" { text.removeLast() }
    if text.last == "." { text.removeLast() }
    return text
  }
}

/// Maps values to positions on an axis that begins at 0, or at a power of ten.
struct Axis {
  private let low: Double
  private let high: Double
  private let scale: Panel.Scale
  private let length: Int
  let ticks: [Double]

  /// - Returns: nil if there is nothing that it could show.
  init?(_ values: [Double], _ scale: Panel.Scale, length: Int) {
    let shown = values.filter { $0.isFinite && (scale == .linear ? $0 >= 0 : $0 > 0) }
    guard let most = shown.max(), let least = shown.min() else { return nil }
    self.scale = scale
    self.length = length
    switch scale {
    case .linear:
      let step = Self.step(most)
      high = max(step, (most * 1.06 / step).rounded(.up) * step)
      low = 0
      ticks = (0...Int((high / step).rounded())).map { Double($0) * step }
    case .logarithmic:
      // The least one has some height.
      let first = Int((log10(least) - 0.1).rounded(.down))
      let last = max(first + 1, Int((log10(most) - 0.01).rounded(.up)))
      low = Double(first)
      high = Double(last)
      ticks = (first...last).map { pow(10, Double($0)) }
    }
  }

  /// A step of 1, 2, 5, 10, 20… that gives four to eight ticks.
  private static func step(_ most: Double) -> Double {
    guard most > 0 else { return 1 }
    let size = pow(10, log10(most).rounded(.down) - 1)
    return [1.0, 2, 5, 10, 20, 50].map { $0 * size }.first { most / $0 <= 7 } ?? 20 * size
  }

  func shows(_ value: Double) -> Bool { value.isFinite && (scale == .linear ? value >= 0 : value > 0) }

  /// The places of both ends of an error bar, which is cut off where the axis begins.
  func places(of interval: (low: Double, high: Double)) -> (low: Int, high: Int)? {
    guard shows(interval.high) else { return nil }
    return (shows(interval.low) ? place(interval.low) : 0, place(interval.high))
  }

  /// Pixels from the beginning.
  func place(_ value: Double) -> Int {
    let value = scale == .linear ? value : log10(value)
    return max(0, min(length, Int((value - low) / (high - low) * Double(length))))
  }
}

/// A picture of some panels, one below the other.
public struct Figure: Sendable {
  public var title: String
  public var panels: [Panel]
  /// Under the picture: machine, seed, command line.
  public var footer: [String]

  public init(_ title: String, _ panels: [Panel], footer: [String]) {
    self.title = title
    self.panels = panels
    self.footer = footer
  }

  public var svg: String {
    var drawing = Drawing(title: title)
    for (index, panel) in panels.enumerated() {
      panel.draw(on: &drawing, top: Drawing.top + index * Drawing.panelHeight)
    }
    return drawing.finish(panels: panels.count, footer: footer)
  }
}
