extension AllReport {
  /// The terms that a reader needs for the first table.
  static let terms = """
    An *operation* is a new order, a cancel or an amend. It is *accepted* once one node has it on disk. It is *final* \
    once a quorum of the nodes has it on disk and its outcome can no longer change. *Order history* is the SQLite \
    tables of past orders and fills, which each node writes in the background. A *peer* is another system that was \
    measured for comparison. The load generator runs on the same cores as the nodes. Figures of different workloads \
    cannot be compared.
    """

  /// The last section of the page.
  static let methods = """
    ## Methods

    | figure | method |
    |---|---|
    | throughput, *accepted* | Operations that are on one node's disk, divided by the time from sending the first \
    until the last is accepted. |
    | throughput, *final* | Operations that became final on every node during the measurement. A run fails if none \
    became final, if it is over 10 % below its requested rate, or if a member's log was sealed. |
    | latency | At a fixed rate, the time from when an order was due to be sent until its node reports it final. At \
    peak throughput, the time from sending until all nodes report it final. Every order that was due counts. A lost \
    order counts as one minute. |
    | order history is up to date | If the load is paced by order history (`--pace tables`, `--search-tables`), no \
    entry has waited for more than one second. Otherwise, order history is at most one second of the load behind, or \
    1,000 entries. Orders never wait for order history. |
    | peers | Peers are measured in the same run. They store values of 100 bytes and match no orders. At peak \
    throughput, each peer gets the batch size that suits it best. |
    | pause in responses (*gap*) | The time from one final response to the next, while 200 orders per second are sent \
    through the two healthy nodes. |
    | membership changes | Times come from the nodes' own event records (`rialto status --json`), so the polling \
    interval does not affect them. |
    | simulated gossip | The real gossip code runs on a simulated network. A seed gives the same figures on every \
    machine. |
    """
}
