import Inspect
import Replica
import RialtoClient
import Storage

/// Injects the faults that a client of a demo cluster requests.
final class FaultInjection: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let health: HealthMonitor
  private let links: PeerLinks

  init(_ driver: ReplicaDriver, _ disk: NodeDisk, _ health: HealthMonitor, _ links: PeerLinks) {
    (self.driver, self.disk, self.health, self.links) = (driver, disk, health, links)
  }

  private func checkDemo(needsSoundBook: Bool) throws(RequestRefusal) {
    guard configuration.isDemo else { throw RequestRefusal(.notADemo, "fault injection needs `--demo`") }
    guard needsSoundBook, replica.healthState != .sound else { return }
    throw RequestRefusal(.busy, "this node is \(replica.healthState): wait until it is repaired")
  }

  func inject(_ fault: InjectedFault) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: false)
    switch fault {
    case .links(let cuts):
      logger.notice("injected network partition changed", metadata: ["nodes": "\(cuts.count)"])
      links.cut(cuts)
    case .corrupt(let kind, let seed): return try corrupt(kind, seed: seed)
    case .pause(let milliseconds):
      driver.input(.inject(.pause(milliseconds: milliseconds)))
      driver.turn()
      logger.notice("repairs are paused", metadata: ["ms": "\(milliseconds)"])
    }
    return .done
  }

  private func corrupt(_ kind: Corruption, seed: UInt64) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: true)
    switch kind {
    case .bitflipBook:
      _ = health.takeInjectedFlip()
      driver.input(.inject(.flipBookBit(seed: seed)))
      // A notice among the effects describes the flip.
      driver.turn()
      if let flip = health.takeInjectedFlip() { return injected(text(of: flip)) }
      throw RequestRefusal(.notFound, "no order rests here: there is no bit to flip")
    case .bitflipBalance:
      if let flip = replica.flipBalanceBit(seed: seed) { return injected("\(flip)") }
      throw RequestRefusal(.notFound, "no account has money: there is no bit to flip")
    case .bitflipLog: return try inject(LogFault(.bitflipLog, run: 1, seed: seed))
    case .dropEntry: return try inject(LogFault(.dropEntry, run: 1, seed: seed))
    case .alterEntry: return try inject(LogFault(.alterEntry, run: 1, seed: seed))
    case .equivocate:
      guard replica.canBeExpelled else {
        throw RequestRefusal(.notFound, "fewer than three members: nobody could expel this one for it")
      }
      driver.input(.inject(.equivocate))
      return injected(
        "the next batch with a limit order goes out in two versions, both signed: every second peer gets the other one")
    case .skipFill:
      driver.input(.inject(.skipFill))
      return injected("the next final fill is left out of ledger, checkpoint and audit tables")
    }
  }

  /// In the instrument's decimals.
  private func text(of flip: BookFlip) -> String {
    let instrument = replica.listings.first { $0.dot == flip.instrument }?.instrument
    let field = flip.field == .sum ? "sum of the level" : "\(flip.field) quantity"
    return "bit \(flip.bit) of the \(field) of order \(flip.order), \(flip.side) at "
      + "\(instrument.price(flip.priceTicks)): \(instrument.quantity(flip.before)) is now "
      + instrument.quantity(flip.after)
  }

  func flip(_ kind: StateFlip, seed: UInt64) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: true)
    if let done = replica.flip(kind, seed: seed) { return injected(done) }
    throw RequestRefusal(.notFound, "the book has no \(kind.target): there is no bit to flip")
  }

  func slowSyncs(milliseconds: UInt64) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: false)
    disk.syncer.delayMilliseconds = milliseconds
    logger.notice("syncs are delayed", metadata: ["ms": "\(milliseconds)"])
    return .done
  }

  func inject(_ fault: LogFault) throws(RequestRefusal) -> QueryAnswer {
    try checkDemo(needsSoundBook: true)
    let done: String?
    do {
      done = try disk.inject { faults in
        switch fault.kind {
        case .bitflipLog: try faults.damageLog(.flippedBit, seed: fault.seed, run: fault.run)
        case .dropEntry: try faults.damageLog(.droppedRow, seed: fault.seed, run: fault.run)
        case .alterEntry: try faults.damageLog(.alteredOrder, seed: fault.seed, run: fault.run)
        case .badSector: try faults.damageSector(seed: fault.seed, run: fault.run)
        case .lostPage: try faults.losePages(seed: fault.seed, count: fault.run)
        }
      }
    } catch {
      throw RequestRefusal(.storage, "cannot damage the store: \(error)")
    }
    guard let done else { throw RequestRefusal(.notFound, "too few batches are stored: there is nothing to damage") }
    return injected(done)
  }

  private func injected(_ damage: String) -> QueryAnswer {
    logger.warning("fault injected", metadata: ["what": "\(damage)"])
    return .damaged(damage)
  }
}
