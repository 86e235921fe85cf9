// The user's own orders: signing, the order form, and the list in which an order turns from tentative to final.

// Finality takes a few milliseconds. The list holds the tentative look long enough to be seen, and tells the true time.
const tentativeHoldMilliseconds = 600;
const ordersShown = 50;
const endedOrdersKept = 20;
const statusWords = {
  NEW: "open", PARTIALLY_FILLED: "partly filled", FILLED: "filled", CANCELED: "cancelled", EXPIRED: "expired",
  EXPIRED_IN_MATCH: "expired: self-trade", REJECTED: "rejected",
};

const ticket = byId("ticket").elements;
/** By order id, oldest first. */
const orders = new Map();
/** When this page sent an order, by client id, until the node reports that order. */
const sendTimes = new Map();
/** The current attempt to follow the account. Answers to an older one are dropped. */
let orderWatch = null;
let wantsPriceSuggestion = false;

const isOpen = order => order.status === "NEW" || order.status === "PARTIALLY_FILLED";
const noteOrder = (text, tone = "") => show(byId("order-note"), text, `note ${tone}`);

// Signing

const hex = bytes => Array.from(new Uint8Array(bytes), byte => byte.toString(16).padStart(2, "0")).join("");

/** Returns the query with time and signature. Browsers offer `crypto.subtle` only to HTTPS and localhost. */
async function sign(parameters, prefix = "") {
  if (!crypto.subtle) throw new Error("Trading from this page needs HTTPS or localhost.");
  if (!/^[!-~]+$/.test(byId("key").value) || !byId("secret").value) throw new Error("Enter an API key and its secret.");
  const bytes = text => new TextEncoder().encode(text);
  const query = prefix + new URLSearchParams({ ...parameters, recvWindow: 20_000, timestamp: serverNow() });
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto.subtle.importKey("raw", bytes(byId("secret").value), algorithm, false, ["sign"]);
  return `${query}&signature=${hex(await crypto.subtle.sign("HMAC", key, bytes(query)))}`;
}

async function signedRequest(method, path, parameters, onSend) {
  const query = await sign(parameters);
  onSend?.();
  return request(`api/v3/${path}?${query}`, { method, headers: { "X-MBX-APIKEY": byId("key").value } });
}

/** The API's texts are fixed for client libraries. This rewords those that a user of the form can cause. */
function explain({ code, message }) {
  const { tick, lot } = market.instrument ?? {};
  if (message.includes("PRICE_FILTER")) return `The price must be a positive multiple of ${tick}, and not too large.`;
  if (message.includes("LOT_SIZE")) return `The quantity must be a positive multiple of ${lot}, and not too large.`;
  if (message.includes("NOTIONAL")) return "Price times quantity is too large.";
  if (message.includes("newClientOrderId")) return "A client id may have at most 36 bytes.";
  if (message.includes("Duplicate")) return "Another order has this client id.";
  return {
    1007: "The node accepted the request, but it is not final yet.",
    1022: "The secret does not match this API key.",
    1100: "Price and quantity must be decimal numbers, such as 0.5.",
    2011: "The order has already ended.",
    2015: "The node does not accept this API key for this request.",
  }[-code] ?? message;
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
  const retry = () => {
    watch.source?.close();
    if (watch === orderWatch) watch.retryTimer ??= setTimeout(watchOrders, retryMilliseconds);
  };
  try {
    // An event stream cannot tell why it was refused, so a plain request checks the key first.
    await signedRequest("GET", "rateLimit/order", {});
    const query = await sign({ apiKey: byId("key").value }, "orders&");
    if (watch !== orderWatch) return;
    watch.source = new EventSource(`rialto/v1/events?${query}`);
    watch.source.addEventListener("order", event => takeOrder(JSON.parse(event.data)));
    watch.source.onopen = () => loadOrders(watch).catch(retry);
    // The browser would reconnect with the same URL, whose signature expires.
    watch.source.onerror = retry;
  } catch (error) {
    if (watch !== orderWatch) return;
    const isKeyRefused = [-1022, -2014, -2015].includes(error.code);
    if (isKeyRefused || !crypto.subtle) noteOrder(explain(error), "warn");
    else retry();
  }
}

/** Catches up on what happened while no stream was open. */
async function loadOrders(watch) {
  const began = performance.now();
  const take = answer => {
    // An event that came meanwhile is newer than this answer.
    if (watch === orderWatch && !(orders.get(answer.orderId)?.heardAt > began)) takeOrder(fromAnswer(answer), true);
  };
  (await signedRequest("GET", "openOrders", {})).forEach(take);
  const missing = [...orders.values()].filter(order => order.heardAt < began && (isOpen(order) || !order.final));
  for (const { symbol, orderId } of missing) {
    if (watch !== orderWatch) return;
    await signedRequest("GET", "order", { symbol, orderId }).then(take, error => {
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
  if (order.sentAt === undefined) return drawSoon(drawOrders);
  // The user waits for this change.
  order.needsHold ||= order.heldFor !== order.sentAt;
  order.heldFor = order.sentAt;
  if (order.final && !(order.isCancelling && isOpen(order))) {
    order.finalAfter = isCatchingUp ? undefined : now - order.sentAt;
    order.sentAt = undefined;
  }
  // A short delay keeps drawing out of the time that is being measured.
  setTimeout(drawNow, 30, drawOrders);
}

function changeKey() {
  show(byId("key-name"), byId("key").value);
  orders.clear();
  noteOrder("");
  drawNow(drawOrders);
  watchOrders();
}

// The form

function resetTicket({ baseAsset, quoteAsset, lot }) {
  show(byId("base"), `(${baseAsset})`);
  show(byId("quote"), `(${quoteAsset})`);
  ticket.quantity.value = decimalsOf(lot) > 1 ? (lot * 10 ** (decimalsOf(lot) - 1)).toFixed(1) : lot;
  ticket.price.value = "";
  wantsPriceSuggestion = true;
}

function suggestPrice(price) {
  if (wantsPriceSuggestion && !ticket.price.value && document.activeElement !== ticket.price) {
    ticket.price.value = price;
  }
  wantsPriceSuggestion = false;
}

function takePrice(price) {
  ticket.type.value = "LIMIT";
  ticket.price.value = price;
  drawTicket();
}

function drawTicket() {
  ticket.price.disabled = ticket.type.value === "MARKET";
  show(byId("place"), ticket.side.value === "BUY" ? "Place buy order" : "Place sell order");
}

async function placeOrder() {
  if (connection === "gone") return noteOrder("The node is gone. Use the page of another node.", "bad");
  if (!market.instrument) return noteOrder(marketTrouble || "Define an instrument first.", "bad");
  const clientId = ticket.client.value || `page-${hex(crypto.getRandomValues(new Uint8Array(5)))}`;
  const parameters = {
    symbol: market.instrument.symbol, side: ticket.side.value, type: ticket.type.value,
    quantity: ticket.quantity.value.trim(), newClientOrderId: clientId, finalWithin: 0,
    ...ticket.type.value === "LIMIT" && { price: ticket.price.value.trim(), timeInForce: "GTC" },
  };
  const watch = orderWatch;
  const earlier = new Set(orders.keys());
  noteOrder("");
  try {
    const answer = await signedRequest("POST", "order", parameters, () => sendTimes.set(clientId, performance.now()));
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
    await signedRequest("DELETE", "order", parameters, () => order.sentAt = performance.now());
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
  const kept = all.filter(order => orders.has(order.orderId));
  const cut = kept.length > ordersShown ? `; newest ${ordersShown} shown` : "";
  show(byId("open-count"), `${formatCount(kept.filter(isOpen).length)} open${cut}`);
  const create = ({ orderId }) => {
    const row = fromTemplate("order");
    row.querySelector("button").onclick = () => cancelOrder(orderId);
    return row;
  };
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
  const instrument = instruments.get(order.symbol)?.name ?? order.symbol;
  const price = +order.price ? order.price : "market";
  show(title, `${order.side === "BUY" ? "Buy" : "Sell"} ${trimZeros(order.origQty)} ${instrument} at ${price}`);
  const after = order.finalAfter === undefined ? "" : ` after ${formatDuration(order.finalAfter)}`;
  show(badge, looksFinal ? `final${after}` : "tentative", `badge ${looksFinal ? "good" : "warn"}`);
  set(badge, "title", after && "Measured in this browser, from sending the request to hearing that it is final");
  const traded = +order.executedQty && order.status !== "FILLED" && `${trimZeros(order.executedQty)} traded`;
  const facts = [statusWords[order.status], traded, order.reason, order.correction && "corrected", order.id];
  show(details, [...facts, order.clientOrderId].filter(Boolean).join(" · "));
  set(row.dataset, "final", String(looksFinal));
  set(cancel, "ariaLabel", `Cancel order ${order.id}`);
  if (!isOpen(order) && document.activeElement === cancel) byId("orders-title").focus();
  set(cancel, "hidden", !isOpen(order));
}
