import NIOCore
import NIOPosix
import Primitives
import Replica
import Transport
import Wire

/// Dials a new node on another machine before this member votes for its admission.
///
/// Only another machine can find out that a firewall or a wrong `--advertise` hides a node. Such a member would count
/// towards the quorum, and yet later joiners might not reach it.
final class JoinerCheck: NodePart {
  /// A joiner recognises its refusal by this beginning.
  static let refusalWords = "a member cannot dial this node at "
  private static let attemptsMax = 3
  private static let dialMilliseconds: Int64 = 1_500
  private static let pauseMilliseconds: Int64 = 1_000

  private enum Outcome {
    case dialling, reached
    case unreached(Refusal)
  }

  let driver: ReplicaDriver
  private let group: MultiThreadedEventLoopGroup
  private let addresses: NodeAddresses
  /// By the boot number of the joiner's process, so that each start is checked again. Looked up only.
  private var outcomes: [UInt64: Outcome] = [:]

  init(_ driver: ReplicaDriver, _ group: MultiThreadedEventLoopGroup, _ addresses: NodeAddresses) {
    (self.driver, self.group, self.addresses) = (driver, group, addresses)
  }

  /// Why the handshake of a process is refused; nil if it is not.
  func refusal(ofBoot boot: UInt64) -> Refusal? {
    if case .unreached(let refusal)? = outcomes[boot] { refusal } else { nil }
  }

  /// Whether a request to join over this link may be answered. The joiner repeats one that is ignored.
  func admits(_ link: Connection) -> Bool {
    guard link.dialedAddress == nil, !link.isOnSameHost, let key = link.established?.publicKey,
      replica.viewValue.register.index(of: key) == nil, let address = Address(addresses.ends(of: link).there)
    else { return true }
    switch outcomes[link.tag] {
    case .reached?: return true
    case .dialling?: break
    // Its next handshake gets the refusal.
    case .unreached(let refusal)?: link.abort(reason: refusal.text)
    case nil:
      if outcomes.count >= Limits.peerAddressesMax { outcomes.removeAll() }
      outcomes[link.tag] = .dialling
      dial(address, boot: link.tag, attempt: 1)
    }
    return false
  }

  private func dial(_ address: Address, boot: UInt64, attempt: Int) {
    let loop = driver.loop
    let dialled = HostLookup.places(of: address, on: loop).flatMap { [group] places in
      let none: EventLoopFuture<any Channel> = loop.makeFailedFuture(ChannelError.operationUnsupported)
      return places.reduce(none) { earlier, place in
        earlier.flatMapError { _ in
          Sockets.dial(place, group: group, timeoutMilliseconds: Self.dialMilliseconds) { _ in }
        }
      }
    }
    dialled.assumeIsolated().whenComplete { [self] result in
      switch result {
      case .success(let channel):
        channel.close(promise: nil)
        outcomes[boot] = .reached
      case .failure where attempt < Self.attemptsMax:
        driver.after(.milliseconds(Self.pauseMilliseconds)) { self.dial(address, boot: boot, attempt: attempt + 1) }
      case .failure(let error):
        let text = "\(address) (\(Sockets.reason(error))): check --listen, --advertise and the firewall"
        outcomes[boot] = .unreached(Refusal(.notAMember, Self.refusalWords + text))
      }
    }
  }
}
