// The instruments with their status, fees and minimum, and the advice for a cluster or market that is empty.

const statusBadges = {
  POST_ONLY: ["post-only", "badge warn"], CANCEL_ONLY: ["cancel-only", "badge warn"],
  DELISTED: ["delisted", "badge bad"],
};

/** Every instrument, oldest first, with the delisted ones. `name` is `BTC-USD`, and `symbol` the API's `BTCUSD`. */
let instruments = [];
/** Why the instruments are not known; empty if they are. */
let marketTrouble = "";
let isLoadingInstruments = false;

const fromListing = ({ symbol, name, ...terms }) => ({ ...terms, name: symbol, symbol: name });
const isListed = instrument => instrument.status !== "DELISTED";

/** A symbol may be defined again after its delisting, so the newest instrument has it. */
const instrumentOf = symbol => instruments.findLast(instrument => instrument.symbol === symbol);

async function loadClock() {
  const answer = await request("api/v3/time").catch(() => null);
  // The answer's travel time makes this clock slightly late, which is the side that the node tolerates.
  if (answer) clockOffsetMilliseconds = answer.serverTime - Date.now();
}

async function loadInstruments() {
  if (isLoadingInstruments) return;
  isLoadingInstruments = true;
  const answer = await request("rialto/v1/instruments").catch(() => null);
  isLoadingInstruments = false;
  marketTrouble = answer ? "" : "Market data is unavailable on this node. See its state under Cluster.";
  if (!answer || !isWatching) return;
  instruments = answer.map(fromListing);

  const before = market.instrument;
  const listed = instruments.filter(isListed);
  const chosen = !before ? listed[0]
    : listed.find(({ name }) => name === before.name) ?? instruments.find(({ id }) => id === before.id) ?? listed[0];
  drawPicker(chosen);
  if (!chosen) {
    market.isLoaded = true;
  } else if (chosen.id !== before?.id || chosen.symbol !== before.symbol) {
    chooseInstrument();
    const isRedefined = chosen.name === before?.name && chosen.id !== before.id;
    if (isRedefined) noteOrder(`${chosen.name} was delisted and defined again. Check its terms.`, "warn");
  } else {
    // A market that is still loading holds the same object.
    Object.assign(before, chosen);
  }
  drawSoon(drawInstrumentForm, drawTicket, drawEmptyState);
}

function chooseInstrument() {
  market = emptyMarket(instruments.find(({ id }) => id === byId("instrument").value));
  drawPicker(market.instrument);
  resetTicket(market.instrument);
  if (market.instrument.funded) suggest(transferForm.asset, market.instrument.quote);
  noteOrder(keyTrouble, "warn");
  drawMarket();
  drawNow(drawInstrumentForm);
  watchMarket();
  loadOwnTrades();
}

/** A delisted instrument stays in the list only while it is chosen. */
function drawPicker(chosen) {
  const picker = byId("instrument");
  if (!chosen) return;
  if (picker.disabled) picker.replaceChildren();
  const offered = instruments.filter(instrument => isListed(instrument) || instrument.id === chosen.id);
  showList(picker, offered, ({ id }) => id, ({ id, name }) => new Option(name, id));
  set(picker, "value", chosen.id);
  set(picker, "disabled", false);
}

// Advice

/** Pairs of a sentence and the commands that it introduces. */
function adviceFor({ instrument, top }) {
  const to = `--to ${servingMember()?.address ?? "HOST:PORT"}`;
  const trader = isSecure ? ` --account ${account.facts?.uid ?? 7}` : "";
  const flow = `rialto flow random ${to} --rate 50 --seconds 600${trader}`;
  if (!instrument) {
    const deposit = (amount, asset) =>
      `rialto funds deposit ${amount} ${asset} --account ${account.facts?.uid ?? 7} --id first-${asset} ${to}`;
    const terms = "--funded --maker-fee 0.001 --taker-fee 0.002 --min-notional 5";
    const define = `rialto instrument define BTC-USD ${terms} ${to}`;
    return [
      ["No instrument yet. In a terminal, open a market and fund your account:",
        [define, deposit(100000, "USD"), deposit(2, "BTC")].join("\n")],
      ["Or send random orders to an unfunded market:", flow],
      ["Or start a separate exchange that has funded markets and market makers:", "rialto demo"],
      ["In a source checkout, put the binary on your PATH first:", "PATH=$(Scripts/build):$PATH"],
    ];
  }
  if (instrument.status === "POST_ONLY") return [[`${instrument.name} has no trades, and is post-only.`, ""]];
  if (instrument.status !== "TRADING") return [[`${instrument.name} has no trades, and is closed.`, ""]];
  const missing = top.bids.length + top.asks.length ? "trades" : "orders";
  const options = (instrument.name === "BTC-USD" && !isSecure ? "" : ` --symbol ${instrument.name}`)
    + (instrument.funded ? " --funded" : "");
  return [[`No ${missing} yet. Use the order form, or start a random market from a terminal:`, flow + options]];
}

function drawEmptyState() {
  const notice = byId("no-market");
  set(notice, "hidden", !market.isLoaded || market.trades.length > 0);
  const isBare = !notice.hidden && !market.instrument;
  set(byId("market"), "className", isBare ? "bare" : "");
  show(byId("price-title"), isBare ? "Get started" : "Price");
  if (notice.hidden) return;
  const advice = adviceFor(market);
  if (isSecure) advice.push(["This cluster is secure: set RIALTO_KEY_FILE to the file of an admin key first.", ""]);
  showList(notice, advice, String, ([sentence, commands]) =>
    element("div", "", element("p", "", sentence), commands && element("code", "", commands)));
}
