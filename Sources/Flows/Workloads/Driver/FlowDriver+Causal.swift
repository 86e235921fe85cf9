import Flow
import RialtoClient

extension FlowDriver {
  struct CausalState {
    var groups: [Group]
    /// The next operation gets a later timestamp, so a target that it does not find never existed.
    var last: Stamp
    /// The flow's own orders, in case another client's order already has one of its ids. The book then rejects the
    /// flow's order, and a cancel by id would hit the other one.
    var orders: FlowOrders?
  }

  /// How long a node may take until it shows what others have taken.
  private static let readMillisecondsMax: UInt64 = 5_000

  /// One operation at a time, node after node; each later than everything before it.
  /// - Returns: operations that were never sent, since no node took any more.
  func runCausally(_ source: FlowSource, _ start: Int64) async -> Int {
    var source = source
    var state = CausalState(
      groups: groups, last: Stamp(milliseconds: nowMilliseconds), orders: source.isRandom ? nil : FlowOrders())
    var number = 0
    while !mustStop, let operation = source.next() {
      if let due = dueTime(of: number, start), due > Self.microseconds {
        try? await Task.sleep(for: .microseconds(due - Self.microseconds), clock: Self.clock)
      }
      number += 1
      let pending = FlowPending(
        operation: operation, dueMicroseconds: Self.microseconds, clientTimeMilliseconds: nowMilliseconds)
      if operation.kind.mustBeFinal {
        let window = window(from: pending, &source, issued: &number, start)
        guard let unsent = await sendUntilFinal(window, &state) else { continue }
        return mustStop ? 0 : (source.remaining ?? 0) + unsent
      }
      let unsent = await sendAlone(pending, &state)
      if !mustStop, unsent != nil || isStuck { return (source.remaining ?? 0) + (unsent == nil ? 0 : 1) }
    }
    return 0
  }

  /// Sends an operation until a node has answered it definitively, or no node accepts operations any more.
  /// - Returns: the operation if it was never sent. An operation that was sent without success goes to `retries`.
  func sendAlone(_ operation: FlowPending, _ state: inout CausalState) async -> FlowPending? {
    var pending: FlowPending? = operation
    let place = group(of: operation.operation, in: state.groups)
    while var sent = pending, let lane = await nextLane(of: place, &state) {
      let client = lane.begin(1)
      sent = sent.renewed(atMilliseconds: nowMilliseconds)
      let outcome = await submit(&sent, state, to: client)
      if case .accepted(let acceptance) = outcome {
        state.last = max(state.last, acceptance.stamp)
        state.orders?.add(sent.operation, acceptance.dot, settings.account)
        settings.onAccepted?(sent.operation, acceptance)
      }
      pending = nil
      let verdict = lane.settle([outcome], [sent], of: client) { pending = $0 }
      react(to: verdict, on: lane)
    }
    guard let pending, pending.isUncertain || pending.refusal != nil else { return pending }
    retries.withLock { $0.append(pending) }
    return nil
  }

  /// Waits for the next lane of a group that has room; nil if the flow must end.
  func nextLane(of index: Int, _ state: inout CausalState) async -> FlowLane? {
    let lanes = state.groups[index].lanes.map { self.lanes[$0] }
    while !mustStop, !isStuck {
      let lane = lanes[state.groups[index].turn]
      state.groups[index].turn = (state.groups[index].turn + 1) % lanes.count
      if lane.capacity(of: 1) > 0 { return lane }
      if !lanes.contains(where: { $0.capacity(of: 1) > 0 }) {
        try? await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
      }
    }
    return nil
  }

  /// - Parameter pending: becomes the operation as sent, since a retry must be identical.
  private func submit(_ pending: inout FlowPending, _ state: CausalState, to client: RialtoClient) async -> Outcome {
    do throws(ClientError) {
      pending.operation = try await lookedUp(pending.operation, at: client)
    } catch {
      // Nothing was sent.
      if case .requestRefused(let refusal) = error { return .refused(refusal) }
      return .unknown(error)
    }
    do throws(ClientError) {
      let commands = (listCommands(pending) ?? [command(pending, targetStamp: state.last)]).map {
        state.orders?.naming($0, pending.operation, settings.account) ?? $0
      }
      let outcomes = try await client.submit(commands, after: state.last)
      return outcomes.last ?? .unknown(.protocolViolation("a submission was not answered"))
    } catch {
      return .unknown(error)
    }
  }

  /// Resolves a partial cancel of an order that the flow did not place: asks the node for the open quantity.
  private func lookedUp(
    _ operation: FlowOperation, at client: RialtoClient
  ) async throws(ClientError) -> FlowOperation {
    guard operation.kind == .partialCancel else { return operation }
    // A node shows its own entries at once; other nodes are only sure to show them once they are final.
    let newest = lanes.map(\.newest).max() ?? .zero
    let isFresh = lanes.count == groups.count || newest == .zero
    let level = isFresh ? ReadLevel.tentative : .atLeast(newest, waitMilliseconds: Self.readMillisecondsMax)
    do throws(ClientError) {
      let order = try await client.order(.client(ClientOrderID(operation.id)), level: level)
      // For an order that has ended or never existed, the book gives the reason of the rejection.
      guard order.openNow > 0 else { return operation }
      return operation.resolved(id: operation.id, openLots: order.openNow, filledLots: order.filledLots)
    } catch {
      switch error {
      case .requestRefused(let refusal) where refusal.cause == .notFound: return operation
      case .void: return operation
      default: throw error
      }
    }
  }
}
