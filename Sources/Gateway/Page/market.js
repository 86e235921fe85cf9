// The market of one instrument: ticker, candles, depth chart, ladder and trades.
// Prices and quantities stay exact strings; only the charts turn them into numbers.

const ladderLevels = 10;
const depthLevels = 100;
const tradesShown = 21;
const streamedTradesPerSecondMax = 12;
/** On a busy market these streams cost too much, and the page asks once a second instead. */
const fastStreams = ["depth10@100ms", "aggTrade"];
const candlesKept = 400;
const intervalMilliseconds = { "1s": 1000, "1m": 60_000, "15m": 900_000, "1h": 3_600_000 };

let market = emptyMarket();
let marketSocket = null;
let marketRetryTimer = 0;

function emptyMarket(instrument) {
  const book = { lastUpdateId: -1, bids: [], asks: [] };
  const interval = byId("interval").querySelector(":checked").value;
  return { instrument, interval, top: book, depth: book, trades: [], newTrades: 0, candles: [], ticker: null };
}

// Data

function stopMarket() {
  clearTimeout(marketRetryTimer);
  closeSocket(marketSocket);
  marketSocket = null;
}

function watchMarket() {
  stopMarket();
  if (!market.instrument) return;
  const fresh = emptyMarket(market.instrument);
  const socket = marketSocket = openSocket("ws");
  const retry = () => {
    if (socket !== marketSocket) return;
    stopMarket();
    // The gateway closes the socket when its symbol is defined again.
    loadInstruments();
    marketRetryTimer = setTimeout(watchMarket, retryMilliseconds);
  };
  socket.onclose = retry;
  fresh.send = (method, streams, id) => {
    const params = streams.map(name => `${fresh.instrument.symbol.toLowerCase()}@${name}`);
    if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify({ method, params, id }));
  };
  const streams = [...fastStreams, "miniTicker", `kline_${fresh.interval}`];
  socket.onopen = () => fresh.send("SUBSCRIBE", streams, "all");
  socket.onmessage = async ({ data }) => {
    const event = JSON.parse(data);
    if (event.id !== "all") return takeMarketEvent(fresh, event);
    // History is loaded after the subscription began, so nothing falls between the two.
    await loadHistory(fresh).catch(retry);
    if (socket !== marketSocket) return;
    market = fresh;
    suggestPrice();
    drawMarket();
  };
}

function takeMarketEvent(state, event) {
  if (event.bids) {
    state.top = event;
    suggestPrice();
    drawSoon(drawLadder, drawEmptyState);
  } else if (event.e === "aggTrade") {
    takeTrades(state, [event]);
    if (state.newTrades > streamedTradesPerSecondMax && !state.isBusy) {
      state.isBusy = true;
      state.send("UNSUBSCRIBE", fastStreams, "busy");
    }
  } else if (event.id === "calm") {
    Promise.allSettled([loadTrades(state), loadDepth(state)]);
  } else if (event.e === "kline") {
    const { t, o, h, l, c, v } = event.k;
    takeCandle(state.candles, [t, o, h, l, c, v].map(Number));
    drawSoon(drawCandles);
  } else if (event.e === "24hrMiniTicker") {
    state.ticker = event;
    drawSoon(drawTicker);
  }
}

function takeTrades(state, trades) {
  const unseen = trades.filter(trade => !state.trades.some(known => known.a === trade.a));
  state.newTrades += unseen.length;
  state.trades = [...state.trades, ...unseen].sort((one, other) => one.a - other.a).slice(-tradesShown);
  drawSoon(drawTrades, drawTicker, drawTicket);
}

/** A candle is [time, open, high, low, close, quantity]. */
function takeCandle(candles, candle) {
  const last = candles.at(-1);
  if (!last || last[0] < candle[0]) candles.push(candle);
  else if (last[0] === candle[0] && last[5] <= candle[5]) candles[candles.length - 1] = candle;
  if (candles.length > candlesKept) candles.shift();
}

const marketData = (state, path, parameters) =>
  request(`api/v3/${path}?${new URLSearchParams({ symbol: state.instrument.symbol, ...parameters })}`);

async function loadHistory(state) {
  const klines = marketData(state, "klines", { interval: state.interval, limit: candlesKept });
  const [rows] = await Promise.all([klines, loadTrades(state), loadDepth(state)]);
  state.newTrades = 0;
  const candles = rows.map(row => row.slice(0, 6).map(Number));
  for (const candle of state.candles) takeCandle(candles, candle);
  state.candles = candles;
  state.isLoaded = true;
}

async function loadTrades(state) {
  takeTrades(state, await marketData(state, "aggTrades", { limit: tradesShown }));
}

async function loadDepth(state) {
  state.depth = await marketData(state, "depth", { limit: depthLevels });
  if (state.depth.lastUpdateId > state.top.lastUpdateId) state.top = state.depth;
  drawSoon(drawDepth, drawLadder);
}

/** Runs once a second. A snapshot costs less than following every change of a deep book. */
async function refreshMarket(state = market) {
  if (state.isRefreshing) return;
  state.isRefreshing = true;
  const hasChanged = state.isBusy || state.top.lastUpdateId > state.depth.lastUpdateId;
  await Promise.allSettled([hasChanged && loadDepth(state), state.isBusy && loadTrades(state)]);
  if (state.isBusy && state.newTrades < streamedTradesPerSecondMax / 3) {
    state.isBusy = false;
    state.send("SUBSCRIBE", fastStreams, "calm");
  }
  state.newTrades = 0;
  state.isRefreshing = false;
}

// Text

const formatPrice = price => price.toFixed(decimalsOf(market.instrument.tick));
const formatAmount = amount => amount >= 1000 ? formatCount(Math.round(amount)) : String(+amount.toPrecision(4));

function drawMarket() {
  drawNow(drawTicker, drawEmptyState, drawLadder, drawTrades, drawCandles, drawDepth, drawTicket);
}

function drawTicker() {
  const [last, change, high, low, volume] = byId("ticker").querySelectorAll("dd");
  const ticker = +market.ticker?.o ? market.ticker : null;
  const percent = ticker ? +((ticker.c / ticker.o - 1) * 100).toFixed(3) : 0;
  show(last, market.trades.at(-1)?.p ?? "–");
  show(change, ticker ? `${percent < 0 ? "−" : "+"}${Math.abs(percent).toFixed(3)} %` : "–",
    !percent ? "" : percent < 0 ? "bad" : "good");
  show(high, ticker?.h ?? "–");
  show(low, ticker?.l ?? "–");
  show(volume, ticker ? `${formatAmount(+ticker.v)} ${market.instrument.base}` : "–");
}

function drawLadder() {
  const bids = market.top.bids.slice(0, ladderLevels), asks = market.top.asks.slice(0, ladderLevels);
  const largest = Math.max(...[...bids, ...asks].map(level => +level[1]));
  const create = () => Object.assign(element("button", "row", element("span"), element("span")), { tabIndex: -1 });
  for (const [side, levels] of [["bids", bids], ["asks", asks]]) {
    // Rows are keyed by rank, so that the focus stays in its place while prices move.
    showList(byId(side), [...levels.entries()], ([rank]) => rank, create, (row, [, [price, quantity]]) => {
      show(row.firstChild, price);
      show(row.lastChild, quantity);
      set(row.style, "backgroundSize", `${Math.ceil(quantity / largest * 100)}% 19px`);
    });
  }
  // The whole ladder is one tab stop.
  const ladder = byId("ladder");
  const entry = byId("bids").firstChild ?? byId("asks").firstChild;
  if (entry && !ladder.querySelector("[tabindex='0']")) entry.tabIndex = 0;
  const spread = bids.length && asks.length ? `spread ${difference(asks[0][0], bids[0][0])}` : "no spread";
  show(byId("spread"), entry ? `↑ asks  ${spread}  bids ↓` : "The book is empty.");
}

function moveInLadder(event) {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const rows = [...[...byId("asks").children].reverse(), ...byId("bids").children];
  const next = rows[rows.indexOf(event.target) + step];
  if (!next) return;
  for (const row of rows) row.tabIndex = row === next ? 0 : -1;
  next.focus();
}

function drawTrades() {
  const create = () => element("div", "row", element("span"), element("span"), element("span"));
  showList(byId("trades"), [...market.trades.toReversed().entries()], ([rank]) => rank, create, (row, [, trade]) => {
    show(row.children[0], `${trade.m ? "▼" : "▲"} ${trade.p}`, trade.m ? "bad" : "good");
    show(row.children[1], trade.q);
    show(row.children[2], formatTime(trade.T));
  });
}
