// The key's account: its balances, its trades with their fees, and its transfers. All of them are final.

const activityShown = 20;

const emptyAccount = () => ({ facts: null, balances: new Map(), trades: [], transfers: [], troubles: {} });
/** Replaced when the key changes. A request writes to the object that it began with. */
let account = emptyAccount();

// Data

function startAccount() {
  account.isFollowed = true;
  refreshAccount();
}

function stopAccount() {
  account.isFollowed = false;
  closeSocket(account.socket);
  account.socket = null;
}

/** Runs every few seconds, since no event tells of a new asset or of another client's cancel-after. */
function refreshAccount() {
  if (!account.isFollowed) return;
  if (!account.socket) followAccount(account);
  loadBalances();
  if (account.troubles.trades) loadOwnTrades();
  if (account.troubles.transfers) loadTransfers();
}

function followAccount(state) {
  const socket = state.socket = openSocket("ws-api/v3");
  socket.onclose = () => state.socket = null;
  socket.onopen = async () => {
    // The signature covers the parameters in alphabetical order.
    const key = ownKey(), params = { apiKey: key.name, recvWindow: 20_000, timestamp: serverNow() };
    const payload = Object.entries(params).map(pair => pair.join("=")).join("&");
    params.signature = await signatureOf(payload, key).catch(() => "");
    if (socket !== state.socket) return;
    socket.send(JSON.stringify({ id: 1, method: "userDataStream.subscribe.signature", params }));
  };
  socket.onmessage = ({ data }) => {
    const { event, error } = JSON.parse(data);
    if (event) return takeAccountEvent(state, event);
    if (error) socket.close();
    // History is loaded after the subscription began, so nothing falls between the two.
    loadBalances();
    loadOwnTrades();
    loadTransfers();
  };
}

function takeAccountEvent(state, event) {
  if (event.e === "outboundAccountPosition") {
    const heardAt = performance.now();
    for (const { a: asset, f: free, l: locked } of event.B) {
      state.balances.set(asset, { ...state.balances.get(asset), asset, free, locked, heardAt });
    }
    drawSoon(drawBalances, drawTicket);
  } else if (event.e === "balanceUpdate") {
    loadTransfers();
    // A deposit may have added its asset to the ledger.
    if (!state.facts?.rialto.ledgerAssets.includes(event.a)) loadBalances();
  } else if (event.x === "TRADE" && event.s === market.instrument?.symbol) {
    const { t: id, T: time, L: price, l: qty, n: commission, N: commissionAsset, m: isMaker, S } = event;
    const fees = { commission, commissionAsset, rebate: event.rebate, rebateAsset: event.rebateAsset };
    takeOwnTrades(state, [{ id, time, price, qty, ...fees, isMaker, isBuyer: S === "BUY" }]);
  }
}

/** Keeps one request of a kind in flight, and repeats it if it was asked for again meanwhile. */
function accountLoader(kind, view, load) {
  return async function run(state = account) {
    if (!state.isFollowed) return;
    const calls = state.calls ??= {};
    calls[kind] = (calls[kind] ?? 0) + 1;
    if (calls[kind] > 1) return;
    state.troubles[kind] = await load(state).then(() => "", explain);
    drawSoon(view);
    const isStale = calls[kind] > 1;
    calls[kind] = 0;
    if (isStale) setTimeout(run, frameGapMilliseconds, state);
  };
}

const loadBalances = accountLoader("balances", drawBalances, async state => {
  const began = performance.now();
  const facts = state.facts = await signedRequest("GET", "api/v3/account", {});
  // An event or answer that came meanwhile is newer than this answer.
  const newer = [...state.balances.values()].filter(({ heardAt }) => heardAt > began);
  state.balances = new Map([...facts.balances, ...newer].map(balance => [balance.asset, balance]));
  const inLedger = new Set(facts.rialto.ledgerAssets);
  for (const { asset } of facts.balances) state.balances.get(asset).isCredit = !inLedger.has(asset);
  if (!(state.cancelTimeSetAt > began)) state.cancelTime = facts.rialto.cancelTime;
  drawSoon(drawTicket, drawTransferForm, drawCancelAfter, drawEmptyState);
});

const loadOwnTrades = accountLoader("trades", drawActivity, async state => {
  const { instrument } = market;
  takeOwnTrades(state, []);
  if (!instrument) return;
  const trades = await signedRequest("GET", "api/v3/myTrades", { symbol: instrument.symbol, limit: activityShown });
  if (instrument === market.instrument) takeOwnTrades(state, trades);
});

const loadTransfers = accountLoader("transfers", drawActivity, async state => {
  state.transfers = (await signedRequest("GET", "rialto/v1/transfers", { limit: activityShown })).transfers;
});

/** An account that trades with itself has both sides under one id. */
const tradeKey = ({ id, isBuyer }) => `${id} ${isBuyer}`;

function takeOwnTrades(state, trades) {
  const known = state.tradesOf === market.instrument ? state.trades : [];
  state.tradesOf = market.instrument;
  const unique = new Map([...known, ...trades].map(trade => [tradeKey(trade), trade]));
  state.trades = [...unique.values()].sort((one, other) => one.id - other.id).slice(-activityShown);
  drawSoon(drawActivity);
}

// Text

const cells = count => element("li", "", ...Array.from({ length: count }, () => element("span")));

function showBalances(list, balances) {
  showList(list, balances, ({ asset }) => asset, () => cells(3), (row, balance) => {
    show(row.children[0], balance.asset + (balance.isCredit ? "*" : ""));
    showAligned(row.children[1], balance.free, balances.map(({ free }) => free));
    showAligned(row.children[2], balance.locked, balances.map(({ locked }) => locked));
  });
}

function drawBalances() {
  const balances = [...account.balances.values()];
  show(byId("account-name"), account.facts ? `account ${account.facts.uid}${isFrozen() ? ", frozen" : ""}` : "");
  set(byId("own-statement"), "hidden", !account.facts);
  showBalances(byId("balances"), balances);
  const trouble = keyTrouble || account.troubles.balances;
  const hasOthers = balances.some(({ isCredit }) => isCredit);
  const remark = hasOthers ? "* Not a ledger balance: the gateway adds up your trades in unfunded markets." : "";
  show(byId("balance-note"), trouble || remark, trouble ? "note warn" : "note");
}

function drawActivity() {
  const kind = byId("activity").querySelector(":checked").value;
  for (const name of ["trades", "transfers"]) set(byId(`own-${name}-part`), "hidden", name !== kind);
  const scope = kind === "trades" ? market.instrument?.name : "all assets";
  show(byId("activity-scope"), scope ? `${scope}; newest ${activityShown}` : "");
  show(byId("activity-note"), account.troubles[kind] ?? "", "note warn");

  const trades = account.tradesOf === market.instrument ? account.trades.toReversed() : [];
  showList(byId("own-trades"), trades, tradeKey, () => cells(4), ({ children }, trade) => {
    show(children[0], formatTime(trade.time));
    show(children[1], `${trade.isBuyer ? "Bought" : "Sold"} ${trimZeros(trade.qty)} at ${trade.price}`,
      trade.isBuyer ? "good" : "bad");
    show(children[2], trade.isMaker ? "maker" : "taker");
    const fee = isZero(trade.commission) ? "none" : formatMoney(trade.commission, trade.commissionAsset);
    show(children[3], ...trade.rebate ? [`rebate ${formatMoney(trade.rebate, trade.rebateAsset)}`, "good"] : [fee]);
  });
  showList(byId("own-transfers"), account.transfers, ({ entry }) => entry, () => cells(4),
    ({ children }, transfer) => {
      const refusal = transfer.reason ? `; refused: ${reasonInWords(transfer.reason)}` : "";
      show(children[0], formatTime(transfer.time));
      show(children[1], describeTransfer(transfer) + refusal, refusal && "bad");
      show(children[2], String(transfer.id));
      show(children[3], formatMoney(transfer.amount, transfer.asset));
    });
}

function describeTransfer({ type, account: from, toAccount }) {
  if (type !== "PAYMENT") return type === "DEPOSIT" ? "Deposit" : "Withdrawal";
  return from === account.facts?.uid ? `To account ${toAccount}` : `From account ${from}`;
}
