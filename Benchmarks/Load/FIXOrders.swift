import FIX
import Formats
import Measuring
import Primitives
import RialtoClient

/// The orders of `SignedOrders` as FIX messages. Belongs to one thread at a time.
package final class FIXOrders: @unchecked Sendable {
  struct Request {
    /// The place of its key.
    let key: Int
    let id: ArraySlice<UInt8>
    /// Whether it rests without a fill, so that its first report is the whole answer.
    let rests: Bool
    let body: FIXBody
  }

  let keys: [AccountKey]
  private let terms: [(body: FIXBody, rests: Bool)]
  private var random: SeededGenerator
  private var place = 0

  package init(_ instrument: InstrumentRecord, keys: [AccountKey], seed: UInt64) {
    self.keys = keys
    // With the ids of HTTP, the orders would be repeats.
    random = SeededGenerator(seed: ~seed)
    var flow = PairedFlow(seed: seed)
    terms = (0..<SignedOrders.termsCount).map { _ in
      let (order, units) = (flow.nextOrder(instrument: instrument.dot), instrument.instrument)
      let rests = order.timeInForce == .goodTillCancel
      let body = FIXBody(.newOrder) { body in
        body.add(.symbol, "\(units.symbol)")
        body.add(.side, order.side == .buy ? "1" : "2")
        body.add(.ordType, "2")
        body.add(.timeInForce, rests ? "1" : "3")
        body.add(.orderQty, "\(units.lot.decimal(order.quantityLots))")
        body.add(.price, "\(units.tick.decimal(order.priceTicks))")
      }
      return (body, rests)
    }
  }

  func next(at time: FIXTime) -> Request {
    place = (place + 1) % terms.count
    var id: [UInt8] = []
    id.append(atMost: 32) { text in for _ in 0..<2 { text.write(hexadecimal: random.next()) } }
    var body = terms[place].body
    body.add(.clOrdID, String(decoding: id, as: UTF8.self))
    body.add(.transactTime, time)
    return Request(key: Int(random.below(UInt64(keys.count))), id: id[...], rests: terms[place].rests, body: body)
  }
}
