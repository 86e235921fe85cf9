// Connects the page to its node, notices when that node is gone, and wires up the controls.

// The node sends `status` every second. A paused node keeps its connections open, so only silence reveals it.
const silenceMillisecondsMax = 3000;

/** "connecting", "live" or "gone". */
let connection = "connecting";
let clusterSource = null;
let connectionTimer = 0;
let isWatching = false;
let heartbeats = 0;
let heardAt = 0;
/** What strangers can do at this node; empty if nothing. */
let exposure = "";
let isSecure = false;

function connect() {
  disconnect();
  clusterSource = new EventSource("rialto/v1/events?cluster");
  clusterSource.addEventListener("cluster", event => {
    const picture = JSON.parse(event.data);
    // A gateway answers without a node, too.
    if (picture.node === null) return onLost();
    takeCluster(picture);
    onSignOfLife();
  });
  clusterSource.addEventListener("status", onHeartbeat);
  clusterSource.onerror = onLost;
  connectionTimer = setTimeout(onLost, silenceMillisecondsMax);
}

function disconnect() {
  clearTimeout(connectionTimer);
  clusterSource?.close();
  stopMarket();
  stopOrders();
  stopAccount();
  isWatching = false;
}

async function onSignOfLife() {
  heardAt = Date.now();
  clearTimeout(connectionTimer);
  connectionTimer = setTimeout(onLost, silenceMillisecondsMax);
  if (isWatching) return;
  isWatching = true;
  connection = "live";
  drawNow(drawConnection);
  watchMarket();
  // Signing needs the node's time.
  await Promise.all([loadClock(), loadInstruments()]);
  if (isWatching) watchOrders();
  refreshOperator();
}

function onHeartbeat(event) {
  const status = JSON.parse(event.data), told = status.exposure ?? "";
  isSecure = status.secure;
  if (told !== exposure) {
    exposure = told;
    drawNow(drawConnection);
  }
  heartbeats += 1;
  if (isWatching) {
    refreshMarket();
    refreshTrace();
    if (market.instrument?.status !== "TRADING" || heartbeats % 3 === 0) loadInstruments();
    if (heartbeats % 3 === 1) refreshAccount();
    if (heartbeats % 3 === 0) refreshOperator();
    if (heartbeats % 3 === 2) loadClock();
    if (account.cancelTime) drawSoon(drawCancelAfter);
    if (heartbeats % 2 === 0) drawSoon(drawTimeline, drawPicture);
  }
  onSignOfLife();
}

function onLost() {
  disconnect();
  connection = "gone";
  drawNow(drawConnection);
  connectionTimer = setTimeout(connect, retryMilliseconds);
}

function drawConnection() {
  const isGone = connection === "gone";
  const node = cluster?.node ?? "The node";
  const tone = { live: "good", gone: "bad" }[connection] ?? "";
  const word = isGone ? "offline" : connection;
  show(byId("connection"), cluster ? `${node} · ${word}` : word, `badge ${tone}`);
  set(document, "title", cluster ? `Rialto · ${node}${isGone ? " is unreachable" : ""}` : "Rialto");
  set(document.body, "className", isGone ? "gone" : "");
  drawVerdict();

  let parts = [];
  if (isGone) {
    const others = cluster?.members.filter(member => member.http && member.name !== node && member.state === "up");
    const age = heardAt ? ` The data below is from ${formatTime(heardAt)}.` : "";
    parts = [element("b", "", `${node} is unreachable.`), `${age} This page reconnects automatically.`];
    if (others?.length) parts.push(cluster.demo ? " Heal the cluster from another node:" : " Other nodes:");
    for (const member of others ?? []) {
      parts.push(" ", Object.assign(element("a", "", member.name), { href: pageOf(member) }));
    }
  } else if (servingMember()?.finality_stopped) {
    parts = [element("b", "", "Finality has stopped."), ` Orders stay tentative until ${node} reaches a quorum.`];
    if (servingMember().stale) parts.push(" The data below may be out of date.");
  } else if (servingMember()?.stale) {
    parts = [element("b", "", "The data below may be out of date."), ` ${node}: ${servingMember().stale}.`];
  } else if (exposure) {
    parts = [element("b", "", "Not secure:"), ` ${exposure}.`];
  }
  // Screen readers announce every change of the banner, so it changes only with its words.
  const banner = byId("banner"), next = element("div", "", ...parts);
  if (banner.textContent !== next.textContent) banner.replaceChildren(...next.childNodes);
  set(banner, "className", isGone ? "bad" : "warn");
}

byId("instrument").onchange = chooseInstrument;
byId("interval").onchange = watchMarket;
byId("ladder").onkeydown = moveInLadder;
byId("ladder").onclick = ({ target }) => {
  const level = target.closest("button");
  if (level) takePrice(level.firstChild.textContent);
};
byId("ticket").oninput = onTicketEdit;
byId("ticket").addEventListener("focusin", ({ target }) => {
  if (target.dataset.step === "price") lastPriceField = target;
});
byId("ticket").onkeydown = stepTicket;
byId("zoom-in").onclick = () => zoomCandles(1);
byId("zoom-out").onclick = () => zoomCandles(-1);
byId("transfer").onchange = drawTransferForm;
const submissions = {
  ticket: placeOrder, transfer: sendTransfer, "cancel-after": () => setCancelAfter(byId("seconds").value.trim()),
  lookup: () => lookUp(byId("lookup").elements.account.value.trim()), "subject-terms": saveSubject,
  "instrument-terms": saveInstrument, "add-key": addKey,
};
for (const [id, submit] of Object.entries(submissions)) {
  byId(id).onsubmit = event => {
    event.preventDefault();
    submit();
  };
}
byId("no-deadline").onclick = () => setCancelAfter("0");
byId("activity").onchange = drawActivity;
byId("run-audit").onclick = runAudit;
byId("close-audit").onclick = () => {
  byId("audit").hidden = true;
  byId("run-audit").focus();
};
byId("keys").onchange = changeKey;
for (const form of [byId("subject-terms"), byId("instrument-terms")]) {
  form.oninput = () => markEdits(form);
  form.querySelector(".discard").onclick = () => {
    discardEdits(form);
    show(form.nextElementSibling, "");
  };
}
for (const button of document.querySelectorAll(".close")) button.onclick = () => button.closest("dialog").close();
byId("own-statement").onclick = () => offerStatement(account.facts.uid, ownKey());
byId("subject-statement").onclick = () => offerStatement(operator.subject.account, adminKey());
byId("freeze").onclick = toggleFreeze;
byId("key-filter").oninput = drawKeys;
byId("reload-keys").onclick = () => loadKeys();
byId("forget-key").onclick = () => {
  forgetNewKey();
  byId("add-key").elements.label.focus();
};
// The fragment names the view, so these links must not change it.
byId("connection").onclick = byId("to-cluster").onclick = byId("strip").onclick = event => {
  event.preventDefault();
  byId("cluster").scrollIntoView();
  byId("cluster").focus();
};
byId("close-trace").onclick = () => {
  closeTrace();
  byId("trace").focus();
};
window.onhashchange = showView;
byId("cluster").onclick = ({ target }) => {
  if (target.dataset.action) runDemoAction(target);
};
matchMedia("(prefers-color-scheme: dark)").onchange = () => {
  readColours();
  drawNow(...charts);
};
// A hidden tab costs nothing, and frees its connections: browsers allow only six to one host.
document.onvisibilitychange = () => document.hidden ? disconnect() : connect();

readColours();
buildTicket();
drawTicket();
resetTransfer();
showView();
if (!document.hidden) connect();
