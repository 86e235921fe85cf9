import Flow
import RialtoClient

/// A partial cancel of an order that the flow did not place needs the order's open quantity, which only a node knows.
extension FlowDriver {
  /// How long a node may take until it shows what others have taken.
  private static let readMillisecondsMax: UInt64 = 5_000

  /// The amend or cancel that a partial cancel stands for, after all operations that were accepted before.
  func resolved(_ operation: FlowOperation, at client: RialtoClient) async throws(ClientError) -> FlowOperation {
    // A node shows its own entries at once; other nodes are only sure to show them once they are final.
    let newest = order.withLock { $0.newest }
    let isFresh = lanes.count == 1 || newest == .zero
    let level = isFresh ? ReadLevel.tentative : .atLeast(newest, waitMilliseconds: Self.readMillisecondsMax)
    let account = operation.account ?? settings.account
    do throws(ClientError) {
      var owner = client
      if account != client.account { owner = try await client.lane(for: account) }
      let found = try await owner.order(.client(ClientOrderID(operation.id)), level: level)
      // For an order that has ended or never existed, the book gives the reason of the rejection.
      guard found.openNow > 0 else { return operation }
      return operation.resolved(id: operation.id, openLots: found.openNow, filledLots: found.filledLots)
    } catch {
      switch error {
      case .requestRefused(let refusal) where refusal.cause == .notFound: return operation
      case .void: return operation
      default: throw error
      }
    }
  }
}
