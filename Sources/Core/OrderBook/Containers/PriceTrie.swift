import Primitives

/// A radix-4 Merkle trie over prices, which caches the hash of every node.
///
/// The trie is path-compressed: a node exists only where two prices diverge, so its shape depends only on the set of
/// prices. A node at tier `t` selects its child by bits `2t` and `2t + 1` of the price. Changing a level marks the
/// nodes on its path as dirty, and `hash` visits only dirty nodes. The tries of all books share one pool of nodes.
struct PriceTrie: ~Copyable {
  fileprivate static let leaf: UInt8 = 255

  struct Node {
    var hash = Hash256.zero
    /// A leaf's price; any price below an inner node.
    var price: UInt64 = 0
    var children = InlineArray<4, UInt32>(repeating: noSlot)
    var tier = PriceTrie.leaf
    var isDirty = false

    @inline(__always) subscript(digit: Int) -> UInt32 {
      get { children[digit] }
      set { children[digit] = newValue }
    }

    @inline(__always) func digit(of price: UInt64) -> Int { Int(price &>> UInt64(tier &* 2) & 3) }

    /// Does `price` belong below this inner node?
    @inline(__always) func holds(_ price: UInt64) -> Bool {
      tier == 31 || (price ^ self.price) &>> (UInt64(tier) &* 2 &+ 2) == 0
    }
  }

  private var nodes = Pool<Node>(capacity: 64)

  /// Sets the hash of a level, or removes the level if it is nil.
  mutating func update(_ price: UInt64, _ hash: Hash256?, _ root: inout TrieRoot) {
    if let hash {
      if set(price, hash, root: &root.node) { root.levels += 1 }
    } else if remove(price, root: &root.node) {
      root.levels -= 1
    }
  }

  /// - Returns: true if the price was not there before.
  /// - Complexity: O(log levels), at most 32 nodes.
  mutating func set(_ price: UInt64, _ hash: Hash256, root: inout UInt32) -> Bool {
    var node = root
    var parent = noSlot
    while node != noSlot {
      if nodes[node].tier == Self.leaf {
        if nodes[node].price == price {
          nodes[node].hash = hash
          return false
        }
        break
      }
      if !nodes[node].holds(price) { break }
      nodes[node].isDirty = true
      parent = node
      node = nodes[node][nodes[node].digit(of: price)]
    }
    let leaf = nodes.insert(Node(hash: hash, price: price))
    var top = leaf
    if node != noSlot {
      let tier = UInt8((63 - (price ^ nodes[node].price).leadingZeroBitCount) / 2)
      top = nodes.insert(Node(price: price, tier: tier, isDirty: true))
      nodes[top][nodes[top].digit(of: price)] = leaf
      nodes[top][nodes[top].digit(of: nodes[node].price)] = node
    }
    if parent == noSlot { root = top } else { nodes[parent][nodes[parent].digit(of: price)] = top }
    return true
  }

  /// - Returns: true if the price was there.
  mutating func remove(_ price: UInt64, root: inout UInt32) -> Bool {
    var node = root
    var parent = noSlot
    var grandparent = noSlot
    while node != noSlot && nodes[node].tier != Self.leaf {
      guard nodes[node].holds(price) else { return false }
      nodes[node].isDirty = true
      grandparent = parent
      parent = node
      node = nodes[node][nodes[node].digit(of: price)]
    }
    guard node != noSlot, nodes[node].price == price else { return false }
    release(node)
    if parent == noSlot {
      root = noSlot
      return true
    }
    nodes[parent][nodes[parent].digit(of: price)] = noSlot
    var only = noSlot
    var count = 0
    for digit in 0..<4 where nodes[parent][digit] != noSlot {
      only = nodes[parent][digit]
      count += 1
    }
    if count > 1 { return true }
    if grandparent == noSlot { root = only } else { nodes[grandparent][nodes[grandparent].digit(of: price)] = only }
    release(parent)
    return true
  }

  // MARK: Scrubbing

  /// Nodes from here on have never been used.
  var end: UInt32 { nodes.end }

  /// The kept hash of a level, as of the last `hash`; nil if there is none, or a link on the way to it is damaged.
  func soundLeaf(_ price: UInt64, root: UInt32) -> Hash256? {
    var node = root
    // A path has at most 32 inner nodes.
    for _ in 0..<34 {
      guard node != noSlot, node < nodes.end else { return nil }
      if nodes[node].tier == Self.leaf { return nodes[node].price == price ? nodes[node].hash : nil }
      guard nodes[node].tier < 32, nodes[node].holds(price) else { return nil }
      node = nodes[node][nodes[node].digit(of: price)]
    }
    return nil
  }

  /// Whether an inner node is the hash of its children; true of leaves, of free nodes and of those that are marked.
  func isSound(_ node: UInt32, _ input: inout HashInput, _ sha: SHA256) -> Bool {
    guard nodes[node].tier != Self.leaf, !nodes[node].isDirty else { return true }
    for digit in 0..<4 where nodes[node][digit] != noSlot {
      let child = nodes[node][digit]
      guard child < nodes.end else { return false }
      guard nodes[child].tier == Self.leaf || nodes[child].tier < nodes[node].tier else { return false }
    }
    return nodes[node].tier < 32 && hash(ofChildren: node, &input, sha) == nodes[node].hash
  }

  /// A price below a node, to name the node in a report.
  func price(of node: UInt32) -> UInt64 { nodes[node].price }

  /// The kept hash of a root that is not marked; nil if it is, or cannot be.
  func kept(root: UInt32) -> Hash256? {
    guard root != noSlot else { return .zero }
    guard root < nodes.end, !nodes[root].isDirty else { return nil }
    return nodes[root].hash
  }

  /// The root's hash; zero for an empty trie. Visits marked nodes only.
  mutating func hash(root: UInt32, _ input: inout HashInput, _ sha: SHA256) -> Hash256 {
    var left = Int.max
    _ = refresh(root, &left, &input, sha)
    return root == noSlot ? .zero : nodes[root].hash
  }

  /// Hashes the marked nodes from `node` down, while units are left.
  /// - Returns: whether none is marked any more.
  mutating func refresh(_ node: UInt32, _ left: inout Int, _ input: inout HashInput, _ sha: SHA256) -> Bool {
    guard node != noSlot, nodes[node].isDirty else { return true }
    for digit in 0..<4 { nodes.prefetch(nodes[node][digit]) }
    for digit in 0..<4 where !refresh(nodes[node][digit], &left, &input, sha) { return false }
    guard left > 0 else { return false }
    left -= SliceUnits.node
    nodes[node].hash = hash(ofChildren: node, &input, sha)
    nodes[node].isDirty = false
    return true
  }

  private func hash(ofChildren node: UInt32, _ input: inout HashInput, _ sha: SHA256) -> Hash256 {
    var bitmap: UInt8 = 0
    for digit in 0..<4 where nodes[node][digit] != noSlot { bitmap |= 1 << UInt8(digit) }
    input.put(HashTag.priceNode)
    input.put(nodes[node].tier)
    input.put(bitmap)
    for digit in 0..<4 where nodes[node][digit] != noSlot { input.put(nodes[nodes[node][digit]].hash) }
    return input.hash(with: sha)
  }

  mutating func removeAll(root: UInt32) {
    guard root != noSlot else { return }
    if nodes[root].tier != Self.leaf {
      for digit in 0..<4 { removeAll(root: nodes[root][digit]) }
    }
    release(root)
  }

  private mutating func release(_ node: UInt32) {
    nodes[node] = Node()
    nodes.remove(node)
  }
}
