import Primitives
import Replica

/// Checks that replicas that have applied the same entries have the same book, including its tentative part.
///
/// The checker compares book hashes every 100 ms of virtual time, and all running nodes must have the same book at the
/// end. No node may report a book mismatch or a forked log, unless the run has injected one. A node is exempt while its
/// book is corrupted, or while one of its members has signed two versions of a log.
///
/// `FinalHistory` checks that all nodes finalise the same entries, and reports violations under this checker's name.
struct ConvergenceChecker: Checker {
  let name = "convergence"

  /// Book hashes by vector of applied entries, newest last.
  private var books: [Hash256: (book: Hash256, node: Int)] = [:]
  private var order: [Hash256] = []
  private static let booksMax = 4_096

  mutating func noticed(_ notice: Notice, _ node: SimulatedNode, _ world: Simulation) -> String? {
    switch notice {
    case .bookMismatch where world.hadDamage: nil
    case .fork(let origin, _, _) where world.isForked(origin): nil
    case .bookMismatch, .fork: "\(node.name) noticed: \(notice)"
    default: nil
    }
  }

  mutating func sample(_ world: Simulation) -> String? {
    for node in world.nodes {
      // Entries that are not on disk yet may be lost and replaced by others; nobody else has seen them.
      guard let process = node.process, process.runtime.isDiskIdle, node.damage == nil,
        process.replica.healthState.serves
      else { continue }
      // Which of two logs somebody holds, the vector does not say.
      let members = process.replica.status.members
      if world.nodes.contains(where: { $0.forkedOrigins.contains { members.contains($0) } }) { continue }
      let applied = process.replica.appliedHash()
      let book = process.replica.bookHash()
      if let known = books[applied] {
        if known.book != book {
          return "\(node.name) has another book than n\(known.node + 1) for the same applied entries: "
            + "\(book.prefix(12)) and \(known.book.prefix(12))"
        }
        continue
      }
      books[applied] = (book, node.index)
      order.append(applied)
      if order.count > Self.booksMax {
        for old in order.prefix(Self.booksMax / 2) { books[old] = nil }
        order.removeFirst(Self.booksMax / 2)
      }
    }
    return nil
  }

  mutating func end(_ world: Simulation) -> String? {
    if let text = sample(world) { return text }
    let running = world.nodes.filter { $0.process != nil }
    let books = running.map { $0.process?.replica.bookHash() }
    for (node, book) in zip(running, books) where book != books[0] {
      return "\(node.name) ends with another book than \(running[0].name)"
    }
    return nil
  }
}
