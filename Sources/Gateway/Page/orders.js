// The user's own orders: signing, following them, and the list in which an order turns from tentative to final.

// Finality takes a few milliseconds. The list holds the tentative look long enough to be seen, and tells the true time.
const tentativeHoldMilliseconds = 600;
const ordersShown = 50;
const endedOrdersKept = 20;
const statusWords = {
  NEW: "open", PARTIALLY_FILLED: "partly filled", FILLED: "filled", CANCELED: "cancelled", EXPIRED: "expired",
  EXPIRED_IN_MATCH: "expired: self-trade", REJECTED: "rejected", PENDING_NEW: "pending",
};
/** Reasons that are not listed show in lower case. */
const reasonWords = {
  INSUFFICIENT_BALANCES: "insufficient balance", INSUFFICIENT_FUNDS: "insufficient balance",
  BELOW_MINIMUM: "below the minimum order value", NOT_TRADING: "the instrument is not trading",
  INSUFFICIENT_LIQUIDITY: "insufficient liquidity", DELISTED: "the instrument was delisted",
  CANCEL_AFTER: "the cancel-after timer expired", DUPLICATE_ID: "duplicate client order id",
  INVALID_AMOUNT: "the amount is 0, or exceeds what the ledger can hold", INVALID_TRANSFER: "it pays its own account",
  TOO_MANY_ASSETS: "the ledger can hold no more assets", FROZEN: "the account is frozen",
  EXECUTION_RULE_PRICE_RANGE_EXCEEDED: "stopped at the price band", OUTSIDE_PRICE_BAND: "outside the price band",
  OFF_PRICE_STEP: "not a multiple of the price step", OFF_QUANTITY_STEP: "not a multiple of the quantity step",
  TOO_MANY_ORDERS: "the account has too many open orders", WOULD_MATCH_IMMEDIATELY: "post-only, but it would trade",
  UNFILLED_IOC_QUANTITY_EXPIRED: "the remainder could not fill immediately", GOOD_TILL_DATE: "expiry time reached",
  UNFILLED_FOK_ORDER_EXPIRED: "it could not fill completely", OCO_TRIGGER: "the other leg traded, triggered or closed",
  OTO_PHASE_ONE_EXPIRED: "the first order closed unfilled", RELEASE_UNFUNDED: "insufficient balance on activation",
  RELEASE_REFUSED: "rejected on activation", REJECTED: "rejected on activation",
  LEG_PRICES: "the last trade is not between the legs", TOO_MANY_STEPS: "it reached the limit on matching work",
  STOPS_WAITING: "triggered stops of other accounts have priority",
};
const listWords = { OCO: "OCO", OTO: "OTO", OTOCO: "bracket" };

/** By order id, oldest first. */
const orders = new Map();
/** When this page sent an order, by client id, until the node reports that order. */
const sendTimes = new Map();
/** The current attempt to follow the account. Answers to an older one are dropped. */
let orderWatch = null;
/** Why the key cannot be used; empty if it can. */
let keyTrouble = "";

const isOpen = order => ["PENDING_NEW", "NEW", "PARTIALLY_FILLED"].includes(order.status);
/** The known orders of an order's list, by id; only that order if it has no list. */
const listOf = order => !order.listKind ? [order] : [...orders.values()]
  .filter(({ orderListId }) => orderListId === order.orderListId).sort((one, other) => one.orderId - other.orderId);
const reasonInWords = reason => reasonWords[reason] ?? reason.toLowerCase().replaceAll("_", " ");
const noteOrder = (text, tone = "") => show(byId("order-note"), text, `note ${tone}`);

// Signing

const hex = bytes => Array.from(new Uint8Array(bytes), byte => byte.toString(16).padStart(2, "0")).join("");
const randomId = () => `page-${hex(crypto.getRandomValues(new Uint8Array(5)))}`;

/** The key changes when its fields lose the focus, not with each letter. */
let enteredKey = { name: byId("key").value, secret: byId("secret").value };
const ownKey = () => enteredKey;

/** Browsers offer `crypto.subtle` only to HTTPS and localhost. */
async function signatureOf(payload, { name, secret }) {
  if (!crypto.subtle) throw new Error("Signing a request needs HTTPS or localhost.");
  if (!/^[!-~]+$/.test(name) || !secret) {
    throw Object.assign(new Error("Enter an API key and its secret."), { code: -2014 });
  }
  const bytes = text => new TextEncoder().encode(text);
  const key = await crypto.subtle.importKey("raw", bytes(secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  return hex(await crypto.subtle.sign("HMAC", key, bytes(payload)));
}

/** Returns the query with time and signature. */
async function sign(parameters, key, prefix = "", body = "") {
  const query = prefix + new URLSearchParams({ ...parameters, recvWindow: 20_000, timestamp: serverNow() });
  return `${query}&signature=${await signatureOf(query + body, key)}`;
}

async function signedRequest(method, path, parameters, { key = ownKey(), onSend, body } = {}) {
  body &&= new URLSearchParams(body);
  const query = await sign(parameters, key, "", body);
  onSend?.();
  return request(`${path}?${query}`, { method, body, headers: { "X-MBX-APIKEY": key.name } });
}

/** The API's texts are fixed for client libraries. This rewords those that a user of the form can cause. */
function explain({ code, message }) {
  const { tick, lot, name, priceStep, quantityStep } = market.instrument ?? {};
  const multiple = (what, step) => `The ${what} must be a positive multiple of ${trimZeros(step)}, and not too large.`;
  if (message.includes("PRICE_FILTER")) return multiple("price", priceStep);
  if (message.includes("LOT_SIZE")) return multiple("quantity", quantityStep);
  if (message.includes("PERCENT_PRICE")) return explainBand();
  if (message.includes("immediately match")) return `${name} is post-only, and this order would trade immediately.`;
  if (message.includes("disabled on this account")) return frozenNotice;
  if (message.includes("relationship of the prices")) return "The last price must be between the target and the stop.";
  if (message.includes("MAX_NUM_ALGO_ORDERS")) return "The account has too many orders that lock no funds.";
  if (message.includes("MAX_NUM_ORDERS")) return "The account has too many open orders. Cancel one first.";
  if (message.includes("NOTIONAL")) return explainValue();
  if (message.includes("insufficient balance")) return explainShortfall();
  if (message.includes("Market is closed")) return `${name} is not accepting orders. You can still cancel.`;
  if (message.includes("'quoteOrderQty'")) {
    return `The amount must be a positive decimal number with at most ${decimalsOf(tick) + decimalsOf(lot)} decimals.`;
  }
  if (message.includes("Duplicate")) return "Another order has this client order id.";
  return {
    1007: "The node accepted the request, but it is not final yet.",
    1022: "The secret does not match this API key.",
    1100: "Price, quantity and amount must be decimal numbers, such as 0.5.",
    2011: "The order is already closed.",
    2015: "The node does not accept this API key for this request.",
  }[-code] ?? message;
}

function explainValue() {
  const { funded, minNotional, quote } = market.instrument, drafts = readOrders();
  const hasMinimum = funded && !isZero(minNotional);
  if (hasMinimum && drafts.map(worthOf).some(value => !value || isLess(value, minNotional))) {
    return `An order must be worth at least ${formatMoney(minNotional, quote)}.`;
  }
  if (drafts[0].quoteOrderQty) return "The amount is worth less than one lot, or is too large.";
  return "Price times quantity is too large.";
}

function explainShortfall(side = ticket.side.value, { base, quote } = market.instrument) {
  const asset = side === "BUY" ? quote : base;
  const free = account.balances.get(asset)?.free ?? "0";
  return `You have ${formatMoney(free, asset)} free, which does not cover this order.`;
}

/** Why the book rejected an order that this page has just sent. */
function explainRejection({ reason, side, symbol }) {
  const isChosen = symbol === market.instrument?.symbol;
  if (reason.startsWith("INSUFFICIENT_")) return explainShortfall(side, instrumentOf(symbol));
  if (reason === "OUTSIDE_PRICE_BAND" && isChosen) return explainBand(side);
  return reason === "BELOW_MINIMUM" && isChosen ? explainValue() : `The order was rejected: ${reasonInWords(reason)}.`;
}

/** Warns if a stop that this page has just sent has ended. An answer that comes at once shows that of a repeat. */
function warnOfEndedStop(order, isAnswer = false) {
  if (!triggerOf(order) || isOpen(order) || order.status === "REJECTED") return;
  if (!isAnswer && (order.status === "FILLED" || order.reason === "OCO_TRIGGER")) return;
  const kind = order.type.startsWith("STOP_LOSS") ? "stop" : "take-profit";
  const ending = [statusWords[order.status], order.reason && reasonInWords(order.reason)].filter(Boolean).join(", ");
  noteOrder(`The ${kind} is not open: ${ending}.${isAnswer ? " A new order needs a new client order id." : ""}`, "bad");
}

// Following the account

function stopOrders() {
  orderWatch?.source?.close();
  clearTimeout(orderWatch?.retryTimer);
  orderWatch = null;
}

async function watchOrders() {
  stopOrders();
  const watch = orderWatch = {};
  keyTrouble = "";
  const retry = () => {
    watch.source?.close();
    if (watch === orderWatch) watch.retryTimer ??= setTimeout(watchOrders, retryMilliseconds);
  };
  try {
    // An event stream cannot tell why it was refused, so a plain request checks the key first.
    await signedRequest("GET", "api/v3/rateLimit/order", {});
    const query = await sign({ apiKey: ownKey().name }, ownKey(), "orders&");
    if (watch !== orderWatch) return;
    startAccount();
    watch.source = new EventSource(`rialto/v1/events?${query}`);
    watch.source.addEventListener("order", event => takeOrder(JSON.parse(event.data)));
    watch.source.onopen = () => loadOrders(watch).catch(retry);
    // The browser would reconnect with the same URL, whose signature expires.
    watch.source.onerror = retry;
  } catch (error) {
    if (watch !== orderWatch) return;
    const isKeyRefused = [-1022, -2014, -2015].includes(error.code);
    if (!isKeyRefused && crypto.subtle) return retry();
    keyTrouble = explain(error);
    noteOrder(keyTrouble, "warn");
    drawNow(drawBalances);
  }
}

/** Catches up on what happened while no stream was open. */
async function loadOrders(watch) {
  const began = performance.now();
  const take = answer => {
    // An event that came meanwhile is newer than this answer.
    if (watch === orderWatch && !(orders.get(answer.orderId)?.heardAt > began)) takeOrder(fromAnswer(answer), true);
  };
  (await signedRequest("GET", "api/v3/openOrders", {})).forEach(take);
  const missing = [...orders.values()].filter(order => order.heardAt < began && (isOpen(order) || !order.final));
  for (const { symbol, orderId } of missing) {
    if (watch !== orderWatch) return;
    await signedRequest("GET", "api/v3/order", { symbol, orderId }).then(take, error => {
      if (error.code !== -2013) throw error;
      orders.delete(orderId);
      drawSoon(drawOrders);
    });
  }
}

const fromAnswer = answer => ({ reason: answer.expiryReason, ...answer, ...answer.rialto });

function takeOrder(update, isCatchingUp = false) {
  // A repeat is only another name for the first order, and no event tells that it is final.
  if (update.reason === "REPEATED") {
    orders.delete(update.orderId);
    return drawSoon(drawOrders);
  }
  const now = performance.now();
  const order = orders.get(update.orderId) ?? { sentAt: sendTimes.get(update.clientOrderId) };
  sendTimes.delete(update.clientOrderId);
  orders.set(update.orderId, Object.assign(order, update, { heardAt: now }));
  if (["DELISTED", "NOT_TRADING", "BELOW_MINIMUM"].includes(order.reason)) loadInstruments();
  if (order.reason === "FROZEN") loadBalances();
  if (order.sentAt === undefined) return drawSoon(drawOrders);
  // The user waits for this change.
  order.needsHold ||= order.heldFor !== order.sentAt;
  order.heldFor = order.sentAt;
  if (order.final && !(order.isCancelling && isOpen(order))) {
    order.finalAfter = isCatchingUp ? undefined : now - order.sentAt;
    order.sentAt = undefined;
    if (order.status !== "CANCELED") warnOfEndedStop(order);
    // All orders of a list are rejected for one reason.
    if (order.status === "REJECTED" && order.reason && listOf(order)[0] === order) {
      tellRefusal(order.clientOrderId, order.reason, explainRejection(order));
    }
  }
  // A short delay keeps drawing out of the time that is being measured.
  setTimeout(drawNow, 30, drawOrders);
}

function changeKey() {
  enteredKey = { name: byId("key").value, secret: byId("secret").value };
  show(byId("key-name"), enteredKey.name);
  orders.clear();
  closeTrace();
  stopAccount();
  account = emptyAccount();
  byId("audit").hidden = true;
  keyTrouble = "";
  attempt = null;
  noteOrder("");
  resetTransfer();
  resetOperator();
  drawNow(drawOrders, drawBalances, drawActivity, drawTicket, drawTransferForm, drawCancelAfter);
  watchOrders();
}

/** An order that was placed while the stream was still opening may have turned final unheard. */
function recoverOrder(orderId) {
  const order = orders.get(orderId);
  const hasHadEvent = order?.correction !== undefined;
  if (order && !order.final && !hasHadEvent && orderWatch) loadOrders(orderWatch).catch(() => {});
}

/** The book cancels all open orders of a list together. */
async function cancelOrder(orderId) {
  const order = orders.get(orderId);
  if (!order || order.isCancelling) return;
  const doomed = listOf(order).filter(isOpen);
  const mark = values => doomed.forEach(one => Object.assign(one, values));
  mark({ isCancelling: true });
  noteOrder("");
  try {
    const parameters = { symbol: order.symbol, orderId };
    await signedRequest("DELETE", "api/v3/order", parameters, { onSend: () => mark({ sentAt: performance.now() }) });
    if (doomed.length > 1) noteOrder(`The whole ${listWords[order.listKind]} is cancelled.`);
  } catch (error) {
    const isPending = error.code === -1007;
    if (!isPending) mark({ sentAt: undefined });
    noteOrder(explain(error), isPending ? "warn" : "bad");
  }
  mark({ isCancelling: false });
}

// The list

/** Open orders come first, newest on top. The orders of a list stay together until all have ended. */
function drawOrders() {
  const groups = new Map();
  for (const order of orders.values()) {
    const key = order.listKind ? order.orderListId : order.orderId;
    groups.set(key, [...groups.get(key) ?? [], order].sort((one, other) => one.orderId - other.orderId));
  }
  const all = [...groups.values()].reverse(), isLive = group => group.some(order => !order.final || isOpen(order));
  const heardAt = group => Math.max(...group.map(order => order.heardAt));
  const ended = all.filter(group => !isLive(group)).sort((one, other) => heardAt(other) - heardAt(one));
  for (const order of ended.slice(endedOrdersKept).flat()) orders.delete(order.orderId);
  const kept = [...all.filter(isLive), ...ended.slice(0, endedOrdersKept)].flat();
  const cut = kept.length > ordersShown ? `; first ${ordersShown} shown` : "";
  show(byId("open-count"), `${formatCount(kept.filter(isOpen).length)} open${cut}`);
  show(byId("last-order"), "");
  showList(byId("orders"), kept.slice(0, ordersShown), order => order.orderId, createOrderRow, drawOrder);
}

function createOrderRow({ orderId }) {
  const row = fromTemplate("order"), cancel = row.querySelector("button");
  row.onclick = event => {
    event.preventDefault();
    if (event.target === cancel) cancelOrder(orderId);
    // A click may also end the selection of an id.
    else if (event.target.href || getSelection().isCollapsed) openTrace(idOfNumber(orderId));
  };
  cancel.onfocus = cancel.onblur = cancel.onpointerenter = cancel.onpointerleave = markDoomedRows;
  return row;
}

/** Shows which orders would go, while the pointer or the focus is on the button that cancels their list. */
function markDoomedRows() {
  const aimed = byId("orders").querySelector("li:has(button:is(:hover, :focus-visible))")?.dataset.list;
  for (const row of byId("orders").children) {
    row.classList.toggle("doomed", Boolean(aimed) && row.dataset.list === aimed && !row.classList.contains("ended"));
  }
}

function holdTentativeLook(order) {
  order.needsHold = false;
  order.looksTentative = true;
  setTimeout(() => {
    order.looksTentative = false;
    drawNow(drawOrders);
  }, tentativeHoldMilliseconds);
}

function stateInWords(order) {
  if (!isOpen(order)) return statusWords[order.status];
  if (order.held) return "held until the first order is filled";
  if (!triggerOf(order)) return statusWords[order.status];
  if (order.isWorking) return `triggered, ${statusWords[order.status]}`;
  return order.trailingTime > 0 ? `trailing since ${formatTime(order.trailingTime)}` : "waiting";
}

/** An order's id is its number in two parts: the origin, which has the lowest 16 bits, and the sequence. */
const idOfNumber = number => `${BigInt(number) & 0xffffn}-${BigInt(number) >> 16n}`;

function drawOrder(row, order) {
  const [title, badge, terms, details, cancel] = row.children;
  if (order.needsHold) holdTentativeLook(order);
  const looksFinal = order.final && !order.looksTentative;
  const { name = order.symbol, quote = "" } = instrumentOf(order.symbol) ?? {};
  const size = !isZero(order.origQuoteOrderQty) ? `${name} for ${formatMoney(order.origQuoteOrderQty, quote)}`
    : `${trimZeros(order.origQty)} ${name} at ${isZero(order.price) ? "market" : order.price}`;
  show(title.firstChild, `${order.side === "BUY" ? "Buy" : "Sell"} ${size}`);
  const list = order.listKind && `${listWords[order.listKind]} ${idOfNumber(order.orderListId)}`;
  show(terms, [list, triggerOf(order), ...conditionsOf(order)].filter(Boolean).join(" · "));
  const after = order.finalAfter === undefined ? "" : ` after ${formatDuration(order.finalAfter)}`;
  show(badge, looksFinal ? `final${after}` : "tentative", `badge ${looksFinal ? "good" : "warn"}`);
  set(badge, "title", after && "Measured in this browser, from sending the request until the order was reported final");
  const isTold = order.status === "FILLED" && isZero(order.origQuoteOrderQty);
  const traded = !isZero(order.executedQty) && !isTold && `${trimZeros(order.executedQty)} traded`;
  const reason = order.reason && reasonInWords(order.reason);
  const facts = [stateInWords(order), traded, reason, order.correction && "corrected", order.id];
  show(details, [...facts, order.clientOrderId].filter(Boolean).join(" · "));
  if (order.clientOrderId === lastClientId) {
    const fate = [...facts.slice(0, 3), looksFinal ? "final" : "tentative"];
    show(byId("last-order"), `${title.textContent}: ${fate.filter(Boolean).join(", ")}`);
  }
  set(row.dataset, "final", String(looksFinal));
  if (list) set(row.dataset, "list", list);
  show(cancel, list ? "Cancel list" : "Cancel");
  set(cancel, "ariaLabel", list ? `Cancel list: all orders of ${list}` : `Cancel order ${order.id}`);
  row.classList.toggle("ended", !isOpen(order));
  if (!isOpen(order)) row.classList.toggle("doomed", false);
  set(row.dataset, "status", order.status);
  if (!isOpen(order) && document.activeElement === cancel) byId("orders-title").focus();
  set(cancel, "hidden", !isOpen(order));
}
