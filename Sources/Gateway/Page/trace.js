// How one of the user's orders spread: the nodes' answers to the question of `rialto explain`.

/** A trace makes every node search. An unfinished one is repeated this often after each change of the cluster. */
const traceRepeatsMax = 3;

/** The chosen order's `id`, with the gateway's `answer` or an `error`. */
let trace = null;
let isTracing = false;

const tracedNodes = () => trace?.answer?.nodes ?? [];
const arrivalAt = member => tracedNodes().find(({ name }) => name === member.name);

function sinceFirstArrival(milliseconds) {
  const first = Math.min(...tracedNodes().map(({ arrived_ms }) => arrived_ms ?? Infinity), milliseconds);
  return `+${formatDuration(milliseconds - first)}`;
}

function openTrace(id) {
  trace = { id };
  drawNow(drawTrace, drawPicture);
  byId("cluster").scrollIntoView();
  byId("trace").focus({ preventScroll: true });
  refreshTrace();
}

function closeTrace() {
  trace = null;
  drawNow(drawTrace, drawPicture);
}

async function refreshTrace(asked = trace) {
  if (!asked || isTracing || cluster.members.every(member => arrivalAt(member)?.final)) return;
  if (asked.outline !== outline()) Object.assign(asked, { outline: outline(), repeats: 0 });
  if (asked.repeats++ >= traceRepeatsMax) return;
  isTracing = true;
  try {
    asked.answer = (await signedRequest("GET", `rialto/v1/orders/${asked.id}`, { trace: true })).trace;
    asked.error = null;
  } catch (error) {
    asked.error = explainTask(error);
  }
  isTracing = false;
  drawNow(drawTrace, drawPicture);
}

function traceNote() {
  if (!trace) return "Click one of your orders to see how it spread from node to node.";
  if (trace.error || !trace.answer) return trace.error ?? "Querying the nodes…";
  const notes = ["Arrows show the order's path. Times are relative to the first arrival, by each node's own clock."];
  if (trace.answer.order !== trace.id) notes.push(`The order was resubmitted as ${trace.answer.order}.`);
  if (tracedNodes().some(({ held, arrived_ms }) => held && !arrived_ms)) {
    notes.push("A node keeps arrival times for an hour, and loses them when it restarts.");
  }
  return notes.join(" ");
}

/** The cells after a member's name: who delivered the order, when it came, and when it became final. */
function arrivalInWords(member) {
  if (!arrivalAt(member)) return ["–", "no answer", "–"];
  const { from, held, arrived_ms, final, final_ms } = arrivalAt(member);
  const isAuthor = member.origin === parseInt(trace.answer.order);
  return [
    from || (isAuthor ? "a client" : "–"),
    arrived_ms ? sinceFirstArrival(arrived_ms) : held ? "time unknown" : "not yet",
    !final ? (held ? "tentative" : "–") : final_ms && arrived_ms ? sinceFirstArrival(final_ms) : "yes",
  ];
}

function drawTrace() {
  show(byId("trace-title"), `How ${trace ? `order ${trace.id}` : "an order"} spread`);
  show(byId("trace-note"), traceNote(), trace?.error ? "bad" : "");
  set(byId("close-trace"), "hidden", !trace);
  set(byId("trace-columns"), "hidden", !trace?.answer);
  // Within one millisecond, the author comes first.
  const rank = ({ arrived_ms, from } = {}) => arrived_ms ? arrived_ms + (from ? 0.5 : 0) : Number.MAX_VALUE;
  const members = trace?.answer ? cluster.members : [];
  showList(byId("arrivals"), members.toSorted((one, other) => rank(arrivalAt(one)) - rank(arrivalAt(other))),
    ({ name }) => name,
    ({ name }) => element("div", "hop", element("b", "", name), ...[1, 2, 3].map(() => element("span"))),
    (row, member) => arrivalInWords(member).forEach((text, index) => show(row.children[index + 1], text)));
}
