// The cluster: members and their agreement, time line, events, findings, and the buttons of a demo cluster.

const historyShown = 100;
const timelineMillisecondsMin = 60_000;
const timelineMillisecondsMax = 15 * 60_000;
const openFindingTones = { noticed: "warn", rebuilding: "warn", accused: "" };
const eventSentences = {
  suspected: ({ member }) => `${member} is not responding and is suspected`,
  heard_again: ({ member }) => `${member} is responding again`,
  gave_up: ({ member }) => `${member ?? "A member"} is unreachable`,
  wedged: () => "A view change began",
  entered: ({ view }) => `View ${view} began`,
  added: ({ member, view }) => `${member} joined in view ${view}`,
  removed: ({ member, view }) => `${member} was removed in view ${view}`,
  dropped: ({ member, view }) => `${member} stopped being a writer in view ${view}`,
  resumed: ({ member, view }) => `${member} is a writer again in view ${view}`,
  renewed: ({ member, view }) => `${member} is a writer again in view ${view}, with a new log`,
  joined: () => `${cluster.node} became a member`,
  sealed: () => `${cluster.node} is no longer a member`,
};

/** The newest `cluster` event. */
let cluster = null;
const openedAt = Date.now();
const runningActions = new Set();

const servingMember = () => cluster?.members.find(member => member.name === cluster.node);
const pageOf = member => `http://${member.http}/`;

/** Changes with the state of the cluster, but not with its counters. */
const outline = () => JSON.stringify([
  cluster?.members.map(member => [conditionOf(member), member.book_group]), cluster?.findings, cluster?.join_mutex,
  cluster?.verdict.kind, cluster?.verdict.nodes, cluster?.verdict.incidents.length,
]);

function takeCluster(next) {
  // A change of state is drawn at once; counters wait for the next frame.
  const before = outline();
  cluster = next;
  const draw = outline() === before ? drawSoon : drawNow;
  draw(drawMembers, drawPicture, drawTrace, drawHistory, drawConnection, drawEmptyState);
}

// Members

/** The gateway's word for a member, as [word, tone]. The column of hashes says that it agrees. */
const conditionOf = ({ condition, tone }) => [condition === "agrees" ? "up" : condition, tone];

function roleOf({ writer, member, state }) {
  return writer ? "writer" : member ? "member, not a writer" : state === "up" ? "" : "not in the view";
}

function drawMembers() {
  const up = cluster.members.filter(member => member.state === "up");
  const counts = `${up.length} of ${cluster.members.length} up · ${cluster.writers?.length ?? 0} writing`;
  show(byId("cluster-facts"), `view ${cluster.view} · ${counts} · ${cluster.verdict.summary}`);
  showList(byId("remarks"), cluster.remarks, text => text, text => element("p", "note warn", text));
  set(byId("demo"), "hidden", !cluster.demo);
  set(byId("split"), "hidden", up.length < 2);
  set(byId("split").dataset, "node", up.slice(Math.ceil(up.length / 2)).map(({ name }) => name).join());
  set(byId("faults"), "hidden", !cluster.demo);
  showList(byId("members"), cluster.members, member => member.name, createMember, drawMember);
}

function createMember({ name }) {
  const row = fromTemplate("member");
  row.dataset.node = name;
  for (const button of row.querySelectorAll("button")) button.ariaLabel = `${button.textContent} ${name}`;
  return row;
}

function drawMember(row, member) {
  const [node, state, hash, lag, ...rest] = row.cells;
  const [word, tone] = conditionOf(member);
  const isServing = member.name === cluster.node;
  set(row, "className", tone === "good" ? "" : tone);

  const [link, address] = node.children;
  show(link, member.name);
  if (member.http && !isServing) set(link, "href", pageOf(member));
  else link.removeAttribute("href");
  show(address, [member.address, isServing && "this\u00a0page"].filter(Boolean).join(" · "));

  show(state.children[0], word, `badge ${tone}`);
  const cut = member.cut_from?.length ? `no link to ${member.cut_from.toSorted().join(", ")}` : "";
  show(state.children[1], cut || roleOf(member));

  const [swatch, digits, verdict] = hash.children;
  const isPresent = showsPresentHash(member), shownHash = isPresent ? member.present_book_hash : member.book_hash;
  set(hash, "title", shownHash ?? "");
  showBook(swatch, swatch, member.book_group);
  set(swatch, "hidden", !shownHash);
  show(digits, shownHash?.slice(0, 8) ?? "–");
  const verdicts = { agrees: ["= agrees", "good"], behind: ["… behind", "warn"], differs: ["≠ differs", "bad"] };
  if (isPresent) verdicts.agrees = ["tentative", "warn"];
  show(verdict, ...verdicts[member.verdict] ?? ["", ""]);

  show(lag, formatDuration(member.finality_lag_ms), member.finality_lag_ms >= 1000 ? "number warn" : "number");
  ["tentative", "view", "entries", "orders", "fills"].forEach((field, i) => show(rest[i], formatCount(member[field])));

  set(rest.at(-1), "hidden", !cluster.demo);
  for (const button of row.querySelectorAll("button")) {
    const isPossible = member.state === "up" || (button.dataset.action === "kill" && member.state !== "down");
    // A button with `disabled` would lose the focus.
    set(button, "ariaDisabled", String(!isPossible));
  }
}

async function runDemoAction(button) {
  if (button.ariaDisabled === "true" || runningActions.has(button)) return;
  const node = button.closest("[data-node]")?.dataset.node;
  const query = node === undefined ? "" : `?${new URLSearchParams({ node })}`;
  const name = button.ariaLabel ?? button.textContent;
  const note = (text, tone = "") => show(byId("demo-note"), text, `note ${tone}`);
  if (connection === "gone") return note(`${cluster.node} is unreachable. Open another node's page.`, "bad");
  runningActions.add(button);
  note(`${name}: working…`);
  try {
    note((await request(`rialto/v1/demo/${button.dataset.action}${query}`, { method: "POST" }, 120_000)).done);
  } catch (error) {
    note(`${name}: ${error.message}`, "bad");
  }
  runningActions.delete(button);
}

// History

/** After a crash, one view removes a member's old origin and adds its new one. That is told as one event. */
function mergeRenewals(events) {
  const isRenewal = ({ member, view }) => ["removed", "added"].every(kind =>
    events.some(event => event.kind === kind && event.member === member && event.view === view));
  return events.filter(event => event.kind !== "removed" || !isRenewal(event))
    .map(event => event.kind === "added" && isRenewal(event) ? { ...event, kind: "renewed" } : event);
}

function drawHistory() {
  const time = milliseconds => element("small", "", formatTime(milliseconds));
  const newest = list => list.slice(-historyShown).reverse();
  show(byId("event-source"), `as seen by ${cluster.node}`);
  const events = mergeRenewals(cluster.events);
  showList(byId("events"), newest(events), event => [event.at_ms, event.kind, event.member], event =>
    element("li", "", time(event.at_ms), element("span", "", eventSentences[event.kind]?.(event) ?? event.kind)));
  const findings = newest(cluster.findings).map(detailed);
  showList(byId("findings"), findings, finding => [finding.node, finding.number, finding.noticed_ms],
    finding => element("li", "", time(finding.noticed_ms), element("span"), element("span")),
    (row, { node, state, state_text, ended_ms, text, details }) => {
      show(row.children[1], state_text, `badge ${ended_ms ? "good" : openFindingTones[state] ?? "bad"}`);
      show(row.children[2], [`${node}: ${text}`, ...details].join("; "));
    });
  // The time line also moves with the clock; see `onHeartbeat`.
  const mark = JSON.stringify([cluster.events.at(-1), cluster.findings.length, cluster.members.length]);
  if (mark !== drawHistory.mark) drawTimeline();
  drawHistory.mark = mark;
}

/** A member's past as [since, condition], where the condition is "member", "suspected", "idle" (no writer) or "out". */
function spansOf({ name, member, writer, ready }) {
  const conditions = {
    added: "member", joined: "member", heard_again: "member", suspected: "suspected", removed: "out", sealed: "out",
    dropped: "idle", resumed: "member",
  };
  const events = cluster.events.filter(event => conditions[event.kind] && (event.member ?? cluster.node) === name);
  // A serving node that is cut off has not yet seen the view that removed it.
  const isMember = member || (name === cluster.node && ready);
  const wasMember = events.length ? !["added", "joined"].includes(events[0].kind) : isMember;
  const firstChange = events.find(({ kind }) => kind === "dropped" || kind === "resumed");
  const wasIdle = firstChange ? firstChange.kind === "resumed" : member && !writer;
  const spans = [[0, !wasMember ? "out" : wasIdle ? "idle" : "member"]];
  for (const { at_ms, kind } of events) {
    const before = spans.at(-1)[1];
    if (before === "idle" && (kind === "suspected" || kind === "heard_again")) continue;
    if (before !== "out" || kind === "added" || kind === "joined") spans.push([at_ms, conditions[kind]]);
  }
  return spans;
}
