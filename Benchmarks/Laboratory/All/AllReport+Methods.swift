extension AllReport {
  /// The last section of the summary.
  static let methods = """
    ## Methods

    | figure | method |
    |---|---|
    | *accepted* a second | operations on one node's disk, from the first sent to the last accepted |
    | *final* a second | orders that became final on every node during the measurement. A run fails if none did, if \
    it is over 10 % below its rate, or if a member was sealed |
    | latency | at a steady rate, the time from when an order was due to be sent until its node reports it final. At \
    the full rate, the time from sending until all nodes report it final. Every order that was due counts. A lost \
    order counts as a minute |
    | tables keep up | in a paced flow, no entry has waited over a second. Otherwise they lack at most one second of \
    the load, or 1,000 entries. No order waits for them |
    | other systems | in the same run, with values of 100 bytes and no matching; at the full rate, in the batches \
    that suit each best |
    | gap | from one final answer to the next, with 200 orders a second through the two healthy nodes |
    | changes of members | timed from the nodes' own records (`rialto status --json`), so polling does not blur the \
    times |
    | gossip | the real code on a simulated network; a seed gives the same figures everywhere |
    """
}
