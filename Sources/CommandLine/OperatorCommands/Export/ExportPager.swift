import Exporting
import RialtoClient

/// Sends export queries to a node. It requests each further page at once, so the node reads while the caller works.
final class ExportPager {
  private let client: RialtoClient
  private var ahead: (query: ExportQuery, answer: Task<ExportAnswer, any Error>)?

  init(_ client: RialtoClient) { self.client = client }

  deinit { ahead?.answer.cancel() }

  func answer(_ query: ExportQuery) async throws -> ExportAnswer {
    let task = ahead.take().flatMap { $0.query == query ? $0.answer : nil } ?? request(query)
    let answer = try await withTaskCancellationHandler(operation: { try await task.value }, onCancel: { task.cancel() })
    if case .page(let page) = answer, page.hasMore {
      var next = query
      (next.after, next.mark) = (page.last, page.mark)
      ahead = (next, request(next))
    }
    return answer
  }

  private func request(_ query: ExportQuery) -> Task<ExportAnswer, any Error> {
    Task { [client] in try ExportAnswer(bytes: try await client.record(.export(query.bytes))) }
  }
}
