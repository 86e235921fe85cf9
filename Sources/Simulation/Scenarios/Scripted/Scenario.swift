import Grammar
import Membership
import OrderBook
import Primitives
import Simulator

/// A script for a simulated cluster: its settings, and timed client requests, faults and expectations.
///
/// ```
/// # A partition heals, and both sides agree
/// nodes 3
/// latency 1 ms
/// at 0 ms    n1 defines BTC-USD
/// at 100 ms  n1 buy 10 @ 100 id a
/// at 150 ms  partition n1 | n2 n3
/// at 200 ms  n2 sell 5 @ 99 id b
/// at 1 s     heal
/// at 5 s     expect agreement
/// at 5 s     expect n1 has bids 5 @ 100
/// ```
///
/// **Settings** come first, one per line: `nodes 3`, `spares 1`, `seed 7`, `fanout 3`, `latency 1 ms` or
/// `latency 1 ms to 5 ms`, `sync 1 ms` or `sync 1 ms to 5 ms`, `transport stream` or `transport datagram`, `loss 10 %`,
/// `duplicates 5 %`, `drop-after 2 s` and `remove-after 5 s`. With `rules 6`, the nodes begin with the program of that
/// protocol version instead of the newest. `steps 2` sets the budget of matching steps. `snapshots 1 s` takes a
/// snapshot at that interval, and keeps no log before the older snapshot. With `nodes 3` and `spares 1`, n1 to n3 are
/// members from the beginning, and n4 does not run until a step starts it.
///
/// **Steps** follow. Each has a time after `at`, and the times must not decrease. At time 0, all nodes run, know each
/// other and accept orders. They are in view 1, and each log begins with a checkpoint; in the last node's log, the
/// entry that adopts the protocol version precedes that. Times are whole or decimal numbers: `300 us`, `20 ms`,
/// `1.5 s`. `#` begins a comment.
///
/// A step may wait for a condition, for up to 20 s after its time: `at 4 s once n1 is member 3 then crash n1`. Any
/// expectation may serve as the condition. It is checked every 50 µs, so the step hits even a short-lived state in the
/// same way in every run.
///
/// **Client requests** begin with the node that receives them:
/// ```
/// n1 defines BTC-USD
/// n1 buy 10 @ 100                      n1 sell 10 market
/// n1 sell 10 stop 95                   n1 sell 10 @ 94 stop 95       a stop, and a stop-limit
/// n1 sell 10 take-profit 105           also with a limit
/// n1 sell 10 trail 150                 in basis points; also after `stop 95` or `take-profit 105`
/// n1 oco [id l] [account 2]: sell 1 @ 110 post-only id a, sell 1 stop 90 id b         also `oto` and `otoco`
///   show 3  post-only  ioc  fok        an iceberg; flags
///   until 500 ms                       expires this long after it was sent
///   stp cancel-newest                  or cancel-oldest, cancel-both, decrement
///   id a  account 2                    the default account is the node's number
///   of ETH-USD                         the default is the first symbol that was defined
///   after b                            the client has seen the answer to b, and asks for a later timestamp
/// n2 repeats a                         the client sends the same order again, to another node
/// n1 cancel a  [known] [account 2]     `known`: its client has seen that a was accepted
/// n1 amend a  [price 101] [total 9] [open 3] [id b] [requeue] [known] [account 2]
/// n1 replace a [known] with sell 10 stop 96 id b      in the new order's account
/// n1 cancel-all  [of BTC-USD] [account 2]
/// n1 defines BTC-USD funded  [maker-fee 0.001] [taker-fee 0.002]
/// n1 deposit 100 USD id d  [account 2] also `withdraw`, and `pay 100 USD to 3 id p`; named by its id, like an order
/// n1 cancel-after 2 s  [account 2]
/// n1 freeze account 7                  also `unfreeze account 7`, and `cap account 7 at 5`
/// ```
/// A step refers to an order by its client order id, which means the first order that had that id. It may also use the
/// order id that transcripts show: `cancel 0-2`. By default, a cancel or amend comes from the order's own account.
///
/// **Faults** last for the given time, or else until `heal`, which ends all faults and starts all nodes that are down:
/// ```
/// partition n1 | n2 n3 for 2 s         the two sides cannot reach each other
/// cut n1 -> n2 n3 for 2 s              messages from n1 do not reach n2 and n3
/// cut n1 - n2                          one link, both ways
/// reset n1 - n2                        a connection is reset, and its messages in flight are lost
/// pause n1 for 2 s                     slow n1 by 20 ms for 2 s
/// crash n1 for 300 ms                  power loss for 300 ms         killed, and started again after that
/// stop n1 for 300 ms                   likewise, but it hands over and shuts down cleanly
/// upgrade n1 for 300 ms                likewise, and then it runs the newest program
/// clock n1 ahead 5 s for 2 s           clock n1 back 5 s
/// slow disk n1 by 50 ms for 2 s        fail sync n1 for 300 ms       the latter ends the process
/// full disk n1 for 2 s                 read error n1 for 2 s         the latter kills it, and it cannot start
/// flip bit n1 in 1-2 for 300 ms        in the stored batch with that entry; killed, and started again after that
/// wipe n1 for 300 ms                   likewise
/// restore n1 for 1 s                   all are killed, and only its disk is left; it founds a new cluster after that
/// leave n1 for 5 s                     asked to leave; started again after that
/// loss 10 % for 2 s                    duplicates 10 % for 2 s       needs `transport datagram`
/// start n1                             restarts a node before its fault ends, or starts a spare node
/// ```
///
/// **Expectations** are checked at their time. They apply to one node, to several nodes, or to `all`:
/// ```
/// expect agreement                     all running nodes have applied the same entries and have the same book
/// expect nothing tentative
/// expect n1 has bids 5 @ 100, 3 @ 99   asks likewise; all levels, best first; `expect all have no asks`
/// expect n1 has trades 5 @ 100         all final ones in order, then tentative ones by their takers' age; `no trades`
/// expect n1 has a open 5               also: pending, partially-filled 5, filled, cancelled, expired,
///                                      rejected duplicateID; then `tentative` or `final`, if it matters
/// expect n1 has balance 400 USD locked 600 account 7      free and locked, tentative entries included
/// expect n3 lacks a
/// expect a void                        the original a was truncated from a sealed log; other expectations then use a
///                                      for the order that its node resubmitted
/// expect a told open 5                 the last report that its client received; statuses as above
/// expect n1 is running                 or: down; out: data was lost (words of the reason)
/// expect n1 is member 3                its origin, so its entries are 3-1, 3-2, …
/// expect n4 follows                    runs, but is not a writer
/// expect n1 is wedged                  has promised to change its view, and waits for the next one
/// expect view 2 of n1 n2               they are the view's writers, and the running ones have entered it
/// expect writers n1 n2                 likewise, whatever the view's number
/// expect members n1 n2 n3              of the newest view
/// expect rules 2                       likewise
/// expect a accepted                    or: unanswered; refused: notReady. The immediate answer to its client
/// ```
struct Scenario: Equatable, Sendable {
  static let nodesMax = 16
  static let linesMax = 2_000

  var seed: UInt64 = 1
  var settings = SimulationProfile()
  /// In order of time.
  var steps: [Step] = []
  /// The whole text, line by line, as a transcript shows it.
  var lines: [String] = []

  struct Step: Equatable, Sendable {
    /// Number of its line, from 1.
    var line: Int
    /// Microseconds.
    var at: UInt64
    /// The text after its time.
    var text: String
    /// The step waits until this holds.
    var condition: Expectation?
    var action: Action
  }

  enum Action: Equatable, Sendable {
    case request(node: Int, Request)
    case fault(ScenarioFault)
    case start(node: Int)
    case heal
    case expect(Expectation)
  }

  /// A client's request to a node. Timestamps, times and instruments are filled in when the request is sent.
  enum Request: Equatable, Sendable {
    case define(Instrument)
    case order(ParsedOrder)
    case list(ListRequest)
    case replace(OrderName, with: ParsedOrder, isKnown: Bool)
    case repeats(String)
    case cancel(OrderName, account: AccountID, isKnown: Bool)
    case amend(OrderName, Amend, isKnown: Bool)
    case cancelAll(AccountID, of: Symbol?)
    case transfer(Transfer)
    case cancelAfter(CancelAfter)
    case account(AccountChange, verb: String)
  }

  struct ListRequest: Equatable, Sendable {
    var kind: ListKind
    var id: ClientOrderID
    var account: AccountID
    var orders: [ParsedOrder] = []
  }

  /// A fault that a step of a scenario injects.
  struct ScenarioFault: Equatable, Sendable {
    enum Kind: Equatable, Sendable {
      case world(FaultKind)
      /// One way: what the ones say does not reach the others.
      case cut(from: [Int], to: [Int])
      /// A bit of the stored batch with this entry.
      case flippedBit(Dot)
      case loss(perMille: UInt64)
      case duplicates(perMille: UInt64)
    }
    var kind: Kind
    var node = 0
    /// See `Fault.detail`.
    var detail: UInt64 = 0
    /// How slow, in microseconds.
    var slowness: UInt64?
    /// Microseconds; nil lasts until healed.
    var duration: UInt64?
  }

  struct Level: Equatable, Sendable, CustomStringConvertible {
    var quantityLots: Int64
    var priceTicks: Int64
    var description: String { "\(quantityLots) @ \(priceTicks)" }
  }

  enum Expectation: Equatable, Sendable {
    case agreement
    case nothingTentative
    case levels(nodes: [Int], Side, [Level])
    case trades(nodes: [Int], [Level])
    case order(nodes: [Int], OrderName, OrderExpectation)
    case balance(nodes: [Int], Balance)
    case lacks(nodes: [Int], OrderName)
    case condition(nodes: [Int], Condition)
    case view(UInt64?, writers: [Int])
    case members([Int])
    case rules(Rules)
    case void(OrderName)
    case answer(OrderName, Answer)
    case reported(OrderName, OrderExpectation)
  }

  struct OrderExpectation: Equatable, Sendable {
    var status: OrderStatus
    var openLots: Int64?
    var reason: RejectCause?
    var isFinal: Bool?
  }

  enum Condition: Equatable, Sendable {
    case running
    case down
    case out(String)
    case member(OriginIndex)
    case following
    case wedged
  }

  enum Answer: Equatable, Sendable {
    case accepted
    case unanswered
    case refused(String)
  }
}
