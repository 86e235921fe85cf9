import Inspect
import Primitives
import RialtoClient

/// A decoded `inspect` query.
enum TunnelledRequest {
  case leave
  case briefStatus
  case paidOut
  case backup(BackupRequest)
  case fault(LogFault)
  case slowSyncs(SyncFault)
  case comparison(Question)
  case export(ExportQuestion)
  case present(PresentQuestion)
  case members(MemberRequest)
  case keys(KeyRequest)
  case history(HistoryQuestion)
  case olderHistory(OlderHistoryQuestion)
  case money(MoneyQuestion)

  init(bytes: [UInt8]) throws(CodecError) {
    switch TunnelledProtocol(of: bytes) {
    case .fault where ClientQuery.inspect(bytes) == .leave: self = .leave
    case .fault where bytes.starts(with: SyncFault.prefix): self = .slowSyncs(try SyncFault(bytes: bytes))
    case .fault: self = .fault(try LogFault(bytes: bytes))
    case .export: self = .export(try ExportQuestion(bytes: bytes))
    case .backup: self = .backup(try BackupRequest(bytes: bytes))
    case .comparison: self = .comparison(try Question(bytes: bytes))
    case .founding: throw .invalid(field: "question for an empty node")
    case .briefStatus: self = .briefStatus
    case .paidOut: self = .paidOut
    case .present: self = .present(try PresentQuestion(bytes: bytes))
    case .keys: self = .keys(try KeyRequest(bytes: bytes))
    case .members: self = .members(try MemberRequest(bytes: bytes))
    case .money: self = .money(try MoneyQuestion(bytes: bytes))
    case .olderHistory: self = .olderHistory(try OlderHistoryQuestion(bytes: bytes))
    case .history: self = .history(try HistoryQuestion(bytes: bytes))
    }
  }
}

extension RialtoClient {
  /// - Throws: `ClientError`; `CodecError` if the answer is unreadable.
  package func compare(_ question: Question) async throws -> Answer {
    try Answer(bytes: try await inspect(question.bytes))
  }
}
