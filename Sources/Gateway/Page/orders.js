// The user's own orders: signing, the order form, and the list in which an order turns from tentative to final.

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
  INSUFFICIENT_BALANCES: "not enough free money", INSUFFICIENT_FUNDS: "not enough free money",
  BELOW_MINIMUM: "worth less than the minimum", NOT_TRADING: "the instrument takes no orders",
  INSUFFICIENT_LIQUIDITY: "the book ran out", DELISTED: "the instrument was delisted",
  CANCEL_AFTER: "cancel-after ran out", DUPLICATE_ID: "another order has this client id",
  INVALID_AMOUNT: "the amount is 0, or exceeds what the ledger can hold", INVALID_TRANSFER: "it pays its own account",
  TOO_MANY_ASSETS: "the ledger can hold no more assets", FROZEN: "the account is frozen",
  EXECUTION_RULE_PRICE_RANGE_EXCEEDED: "stopped at the price band", OUTSIDE_PRICE_BAND: "outside the price band",
  OFF_PRICE_STEP: "not a multiple of the price step", OFF_QUANTITY_STEP: "not a multiple of the quantity step",
  TOO_MANY_ORDERS: "the account has too many open orders", WOULD_MATCH_IMMEDIATELY: "post-only, but it would trade",
};

const ticket = byId("ticket").elements;
/** By order id, oldest first. */
const orders = new Map();
/** When this page sent an order, by client id, until the node reports that order. */
const sendTimes = new Map();
/** The current attempt to follow the account. Answers to an older one are dropped. */
let orderWatch = null;
/** The client id of the newest order from the form. A phone shows that order below the button. */
let lastClientId = "";
let wantsPriceSuggestion = false;
/** Why the key cannot be used; empty if it can. */
let keyTrouble = "";

const isOpen = order => ["PENDING_NEW", "NEW", "PARTIALLY_FILLED"].includes(order.status);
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
  if (message.includes("immediately match")) return `${name} is post-only, and this order would trade at once.`;
  if (message.includes("disabled on this account")) return frozenNotice;
  if (message.includes("MAX_NUM_ORDERS")) return "The account has too many open orders. Cancel one first.";
  if (message.includes("NOTIONAL")) return explainValue();
  if (message.includes("insufficient balance")) return explainShortfall();
  if (message.includes("Market is closed")) return `${name} takes no orders now. You can still cancel.`;
  if (message.includes("'quoteOrderQty'")) {
    return `The amount must be a positive decimal number with at most ${decimalsOf(tick) + decimalsOf(lot)} decimals.`;
  }
  if (message.includes("newClientOrderId")) return "A client id may have at most 36 bytes.";
  if (message.includes("Duplicate")) return "Another order has this client id.";
  return {
    1007: "The node accepted the request, but it is not final yet.",
    1022: "The secret does not match this API key.",
    1100: "Price, quantity and amount must be decimal numbers, such as 0.5.",
    2011: "The order has already ended.",
    2015: "The node does not accept this API key for this request.",
  }[-code] ?? message;
}

function explainValue() {
  const { funded, minNotional, quote } = market.instrument, value = ticketValue();
  const hasMinimum = funded && !isZero(minNotional);
  if (hasMinimum && (!value || isLess(value, minNotional))) {
    return `An order must be worth at least ${formatMoney(minNotional, quote)}.`;
  }
  return ticketAmount() ? "The amount pays for no lot, or is too large." : "Price times quantity is too large.";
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

const fromAnswer = answer => ({ ...answer, ...answer.rialto });

function takeOrder(update, isCatchingUp = false) {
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
    if (order.status === "REJECTED" && order.reason) noteOrder(explainRejection(order), "bad");
  }
  // A short delay keeps drawing out of the time that is being measured.
  setTimeout(drawNow, 30, drawOrders);
}

function changeKey() {
  enteredKey = { name: byId("key").value, secret: byId("secret").value };
  show(byId("key-name"), enteredKey.name);
  orders.clear();
  stopAccount();
  account = emptyAccount();
  byId("audit").hidden = true;
  keyTrouble = "";
  noteOrder("");
  resetTransfer();
  resetOperator();
  drawNow(drawOrders, drawBalances, drawActivity, drawTicket, drawTransferForm, drawCancelAfter);
  watchOrders();
}

// The form

function resetTicket({ base, quote, lot, quantityStep }) {
  show(byId("base"), `(${base})`);
  for (const id of ["quote", "amount-asset"]) show(byId(id), `(${quote})`);
  const usual = decimalsOf(lot) > 1 ? fromUnits(unitsOf(lot), 1) : lot;
  ticket.quantity.value = trimZeros(roundToStep(usual, quantityStep, true));
  ticket.price.value = ticket.amount.value = "";
  wantsPriceSuggestion = true;
}

/** Offers the book's first best price, once for each choice of an instrument. */
function suggestPrice() {
  const [price] = market.top.bids[0] ?? market.top.asks[0] ?? [];
  if (!wantsPriceSuggestion || !price) return;
  wantsPriceSuggestion = false;
  suggest(ticket.price, priceOnStep(price));
  drawTicket();
}

function takePrice(price) {
  ticket.type.value = "LIMIT";
  ticket.price.value = priceOnStep(price);
  drawTicket();
}

/** The amount of the quote asset that a market order names instead of a quantity; empty if it names none. */
const ticketAmount = () => ticket.type.value === "MARKET" ? ticket.amount.value.trim() : "";

/** The order's value in the quote asset; null if only the book can tell. */
function ticketValue() {
  const [price, quantity] = [ticket.price.value.trim(), ticket.quantity.value.trim()];
  if (ticket.type.value === "MARKET") return isDecimal(ticketAmount()) ? ticketAmount() : null;
  return isDecimal(price) && isDecimal(quantity) ? product(price, quantity) : null;
}

/** A market order has an amount or a quantity, so typing one clears the other. */
function onTicketInput({ target }) {
  if (target === ticket.amount) ticket.quantity.value = "";
  if (target === ticket.quantity) ticket.amount.value = "";
  drawTicket();
}

function drawTicket() {
  const isMarket = ticket.type.value === "MARKET", isBuy = ticket.side.value === "BUY";
  set(ticket.price, "disabled", isMarket);
  set(ticket.price.parentElement, "hidden", isMarket);
  set(ticket.amount.parentElement, "hidden", !isMarket);
  set(ticket.quantity, "required", !ticketAmount());
  set(ticket.quantity, "placeholder", isMarket ? "or an amount" : "");
  show(byId("place"), isBuy ? "Place buy order" : "Place sell order");
  if (!market.instrument) return;
  const { base, quote, funded } = market.instrument;
  const value = ticketValue(), balance = funded && account.balances.get(isBuy ? quote : base);
  const facts = [
    value && `Value ${formatMoney(value, quote)}`, balance && `Free ${formatMoney(balance.free, balance.asset)}`,
  ];
  const closure = ticketClosure();
  show(byId("ticket-facts"), facts.filter(Boolean).join(" · "));
  show(byId("ticket-warning"), closure || ticketWarning());
  drawTerms();
  set(byId("place"), "ariaDisabled", String(Boolean(closure)));
}

async function placeOrder() {
  if (connection === "gone") return noteOrder("The node is gone. Use the page of another node.", "bad");
  if (!market.instrument) return noteOrder(marketTrouble || "Define an instrument first.", "bad");
  if (!takesOrders(market.instrument)) return noteOrder(explain({ message: "Market is closed" }), "bad");
  const clientId = lastClientId = ticket.client.value || randomId();
  const parameters = {
    symbol: market.instrument.symbol, side: ticket.side.value, type: ticket.type.value,
    newClientOrderId: clientId, finalWithin: 0,
    ...ticketAmount() ? { quoteOrderQty: ticketAmount() } : { quantity: ticket.quantity.value.trim() },
    ...ticket.type.value === "LIMIT" && { price: ticket.price.value.trim(), timeInForce: "GTC" },
  };
  const watch = orderWatch;
  const earlier = new Set(orders.keys());
  noteOrder("");
  try {
    const onSend = () => sendTimes.set(clientId, performance.now());
    const answer = await signedRequest("POST", "api/v3/order", parameters, { onSend });
    if (earlier.has(answer.orderId)) noteOrder("The node already has this order. A client id takes effect once.");
    // Events may overtake the answer, and are newer then.
    if (!orders.has(answer.orderId) && watch === orderWatch) takeOrder(fromAnswer(answer));
    setTimeout(recoverOrder, retryMilliseconds, answer.orderId);
    if (ticket.client.value === clientId) ticket.client.value = "";
  } catch (error) {
    const isUnknown = sendTimes.has(clientId) && !error.code;
    // With the same client id, a second try cannot place the order twice.
    if (isUnknown) ticket.client.value = clientId;
    noteOrder(explain(error) + (isUnknown ? " Send the order again: its client id takes effect once." : ""), "bad");
  }
  sendTimes.delete(clientId);
}

/** An order that was placed while the stream was still opening may have turned final unheard. */
function recoverOrder(orderId) {
  const order = orders.get(orderId);
  const hasHadEvent = order?.correction !== undefined;
  if (order && !order.final && !hasHadEvent && orderWatch) loadOrders(orderWatch).catch(() => {});
}

async function cancelOrder(orderId) {
  const order = orders.get(orderId);
  if (!order || order.isCancelling) return;
  order.isCancelling = true;
  noteOrder("");
  try {
    const parameters = { symbol: order.symbol, orderId };
    await signedRequest("DELETE", "api/v3/order", parameters, { onSend: () => order.sentAt = performance.now() });
  } catch (error) {
    const isPending = error.code === -1007;
    if (!isPending) order.sentAt = undefined;
    noteOrder(explain(error), isPending ? "warn" : "bad");
  }
  order.isCancelling = false;
}

// The list

function drawOrders() {
  const all = [...orders.values()].reverse();
  const ended = all.filter(order => order.final && !isOpen(order)).sort((a, b) => b.heardAt - a.heardAt);
  for (const order of ended.slice(endedOrdersKept)) orders.delete(order.orderId);
  const kept = [...all.filter(order => !order.final || isOpen(order)), ...ended.slice(0, endedOrdersKept)];
  const cut = kept.length > ordersShown ? `; first ${ordersShown} shown` : "";
  show(byId("open-count"), `${formatCount(kept.filter(isOpen).length)} open${cut}`);
  const create = ({ orderId }) => {
    const row = fromTemplate("order");
    row.querySelector("button").onclick = () => cancelOrder(orderId);
    return row;
  };
  show(byId("last-order"), "");
  showList(byId("orders"), kept.slice(0, ordersShown), order => order.orderId, create, drawOrder);
}

function holdTentativeLook(order) {
  order.needsHold = false;
  order.isHeld = true;
  setTimeout(() => {
    order.isHeld = false;
    drawNow(drawOrders);
  }, tentativeHoldMilliseconds);
}

function drawOrder(row, order) {
  const [title, badge, details, cancel] = row.children;
  if (order.needsHold) holdTentativeLook(order);
  const looksFinal = order.final && !order.isHeld;
  const { name = order.symbol, quote = "" } = instrumentOf(order.symbol) ?? {};
  const terms = !isZero(order.origQuoteOrderQty) ? `${name} for ${formatMoney(order.origQuoteOrderQty, quote)}`
    : `${trimZeros(order.origQty)} ${name} at ${isZero(order.price) ? "market" : order.price}`;
  show(title, `${order.side === "BUY" ? "Buy" : "Sell"} ${terms}`);
  const after = order.finalAfter === undefined ? "" : ` after ${formatDuration(order.finalAfter)}`;
  show(badge, looksFinal ? `final${after}` : "tentative", `badge ${looksFinal ? "good" : "warn"}`);
  set(badge, "title", after && "Measured in this browser, from sending the request to hearing that it is final");
  const isTold = order.status === "FILLED" && isZero(order.origQuoteOrderQty);
  const traded = !isZero(order.executedQty) && !isTold && `${trimZeros(order.executedQty)} traded`;
  const reason = order.reason && reasonInWords(order.reason);
  const facts = [statusWords[order.status], traded, reason, order.correction && "corrected", order.id];
  show(details, [...facts, order.clientOrderId].filter(Boolean).join(" · "));
  if (order.clientOrderId === lastClientId) {
    const fate = [...facts.slice(0, 3), looksFinal ? "final" : "tentative"];
    show(byId("last-order"), `${title.textContent}: ${fate.filter(Boolean).join(", ")}`);
  }
  set(row.dataset, "final", String(looksFinal));
  set(cancel, "ariaLabel", `Cancel order ${order.id}`);
  set(row, "className", isOpen(order) ? "" : "ended");
  set(row.dataset, "status", order.status);
  if (!isOpen(order) && document.activeElement === cancel) byId("orders-title").focus();
  set(cancel, "hidden", !isOpen(order));
}
