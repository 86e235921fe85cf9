/// An array with copy-on-write pages: its copies share all pages that they have not changed.
///
/// Each `ViewValue` has a list of all origins, and differs from its predecessor in only a few of them. So building the
/// next value copies only one or two pages, however old the cluster is.
public struct PagedList<Element>: RandomAccessCollection, MutableCollection, ExpressibleByArrayLiteral {
  private static var pageLength: Int { 256 }

  private var pages: [[Element]] = []
  public private(set) var endIndex = 0
  public var startIndex: Int { 0 }

  public init(_ elements: some Sequence<Element>) { for element in elements { append(element) } }
  public init(arrayLiteral elements: Element...) { self.init(elements) }

  public subscript(position: Int) -> Element {
    get { pages[position / Self.pageLength][position % Self.pageLength] }
    set { pages[position / Self.pageLength][position % Self.pageLength] = newValue }
  }

  public mutating func append(_ element: Element) {
    if endIndex.isMultiple(of: Self.pageLength) { pages.append([]) }
    pages[pages.count - 1].append(element)
    endIndex += 1
  }
}

extension PagedList: Equatable where Element: Equatable {}
extension PagedList: Hashable where Element: Hashable {}
extension PagedList: Sendable where Element: Sendable {}
