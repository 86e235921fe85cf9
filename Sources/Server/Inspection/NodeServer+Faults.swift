import NIOCore
import Primitives
import RialtoClient
import Storage
import Transport

/// Faults that a demo cluster's node is told to have.
extension NodeServer {
  /// - Returns: whether this node may be told to fail; else it has refused.
  private func takesFaults(_ number: UInt64, _ session: ClientSession) -> Bool {
    if !configuration.isDemo {
      session.refuse(number, .notADemo, "this node is not of a demo cluster: it takes no orders to fail")
    }
    return configuration.isDemo
  }

  func inject(_ fault: InjectedFault, _ number: UInt64, _ session: ClientSession) {
    guard takesFaults(number, session) else { return }
    switch fault {
    case .links(let cuts):
      network.cutLinks = Dictionary(cuts.map { ($0.node, $0.direction) }) { first, _ in first }
      network.cutSince = .now()
      logger.notice("links cut", metadata: ["nodes": "\(cuts.count)"])
      for link in network.links {
        guard let link, let key = link.established?.publicKey, network.cutLinks[key.nodeID] == .both else { continue }
        link.abort(reason: Self.cutReason)
      }
    case .corrupt(let kind, let seed): return corrupt(kind, seed, number, session)
    case .pause(let milliseconds):
      input(.inject(.pause(milliseconds: milliseconds)))
      turn()
      logger.notice("damage is left as it is", metadata: ["ms": "\(milliseconds)"])
    }
    session.say(.answer(request: number, .done))
  }

  private func corrupt(_ kind: Corruption, _ seed: UInt64, _ number: UInt64, _ session: ClientSession) {
    guard replica.healthState == .sound else {
      return session.refuse(number, .busy, "this node is \(replica.healthState): wait until it is sound")
    }
    watch.injected = ""
    switch kind {
    case .bitflipBook:
      input(.inject(.flipBookBit(seed: seed)))
      // The effects say what was done; nothing else is in between.
      turn()
      guard !watch.injected.isEmpty else {
        return session.refuse(number, .notFound, "no order rests here: there is no bit to flip")
      }
    case .bitflipLog: return inject(LogFault(.bitflipLog, run: 1, seed: seed), number, session)
    case .dropEntry: return inject(LogFault(.dropEntry, run: 1, seed: seed), number, session)
    case .alterEntry: return inject(LogFault(.alterEntry, run: 1, seed: seed), number, session)
    case .equivocate:
      guard replica.canBeExpelled else {
        return session.refuse(number, .notFound, "fewer than three members: nobody could expel this one for it")
      }
      input(.inject(.equivocate))
      watch.injected =
        "the next batch with a limit order goes out in two versions, both signed: every second peer gets the other one"
    case .skipFill:
      input(.inject(.skipFill))
      watch.injected = "the next final fill is left out of ledger, checkpoint and audit tables"
    }
    tellInjected(number, session)
  }

  func inject(_ fault: LogFault, _ number: UInt64, _ session: ClientSession) {
    guard takesFaults(number, session) else { return }
    guard replica.healthState == .sound else {
      return session.refuse(number, .busy, "this node is \(replica.healthState): wait until it is sound")
    }
    let done: String?
    do {
      done = try disk.withFile { store in
        switch fault.kind {
        case .bitflipLog: try store.damageLog(.flippedBit, seed: fault.seed, run: fault.run)
        case .dropEntry: try store.damageLog(.droppedRow, seed: fault.seed, run: fault.run)
        case .alterEntry: try store.damageLog(.alteredOrder, seed: fault.seed, run: fault.run)
        case .badSector: try store.damageSector(seed: fault.seed, run: fault.run)
        case .lostPage: try store.losePages(seed: fault.seed, count: fault.run)
        }
      }
    } catch {
      return session.refuse(number, .storage, "the store cannot be damaged: \(error)")
    }
    guard let done else {
      return session.refuse(number, .notFound, "too few batches are stored: there is nothing to damage")
    }
    watch.injected = done
    tellInjected(number, session)
  }

  private func tellInjected(_ number: UInt64, _ session: ClientSession) {
    logger.warning("damaged on purpose", metadata: ["what": "\(watch.injected)"])
    session.say(.answer(request: number, .damaged(watch.injected)))
  }

  static let cutReason = "cut by an injected fault"

  /// Of the members that this node is cut off from, in the order of the view.
  var cutNames: [String] {
    guard !network.cutLinks.isEmpty else { return [] }
    var names: [String] = []
    for origin in replica.viewValue.register.origins where network.cutLinks[origin.origin.node] != nil {
      if !names.contains(origin.name) { names.append(origin.name) }
    }
    return names
  }

  /// How this node is cut off from the one with this key, if it is.
  func cut(from key: PublicKey?) -> CutLink.Direction? {
    guard !network.cutLinks.isEmpty, let key else { return nil }
    return network.cutLinks[key.nodeID]
  }
}
