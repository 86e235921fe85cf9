import Membership
import NIOCore
import Primitives
import Replica
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct StartPeriodTests {
  private let start = NIODeadline.uptimeNanoseconds(1)
  private let view: ViewValue
  private var keys: [PublicKey] { view.origins.map(\.publicKey) }

  init() throws {
    let members = try (1...3).map { number in
      let key = try #require(Ed25519(seed: Array(repeating: UInt8(number), count: 32)))
      return Genesis.Member(publicKey: key.publicKey, name: "n\(number)", token: StoreToken(1))
    }
    view = Decision(genesis: try Genesis(members: members)).value
  }

  @Test func onlyAMemberThatHasNotConnectedIsExcused() {
    var period = StartPeriod(at: start)
    period.noteLink(to: keys[1])
    #expect(period.explains(.dropping(OriginIndex(2), .silent), view.register))
    #expect(!period.explains(.dropping(OriginIndex(1), .silent), view.register))
    #expect(period.explains(.dropped(OriginIndex(0)), view.register))
    period.note(hasQuorum: true, takesOrders: true)
    #expect(!period.explains(.dropped(OriginIndex(0)), view.register) && !period.awaitsQuorum)
  }

  @Test func itsEndNamesThoseThatNeverCame() {
    var period = StartPeriod(at: start)
    period.noteLink(to: keys[1])
    let end = start + .seconds(StartPeriod.seconds)
    #expect(period.endIfDue(at: end - .seconds(1), view, own: keys[0]) == [] && period.awaitsQuorum)
    #expect(period.endIfDue(at: end, view, own: keys[0]) == [view.origins[2].name])
    #expect(period.endIfDue(at: end, view, own: keys[0]) == [] && !period.awaitsQuorum)
    #expect(!period.explains(.dropping(OriginIndex(2), .silent), view.register))
  }
}
