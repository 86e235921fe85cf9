// The order form: which fields it shows, the orders that they describe, and the request that places them.

/** The price fields of each type of order: those that it needs, and those that it also takes. */
const orderTypes = {
  LIMIT: { needs: ["price"] },
  LIMIT_MAKER: { needs: ["price"] },
  MARKET: { needs: [] },
  STOP_LOSS: { needs: ["trigger"] },
  STOP_LOSS_LIMIT: { needs: ["trigger", "limit"] },
  TAKE_PROFIT: { needs: ["trigger"], takes: ["limit"] },
  TRAILING: { needs: ["trail"], takes: ["start", "limit"] },
};
/** The parts of the form that each kind of list uses, one for each order. A single order uses only `first`. */
const listParts = { OCO: ["profit", "loss"], OTO: ["first", "next"], OTOCO: ["first", "profit", "loss"] };

const ticket = byId("ticket").elements;
/** The client id of the form's newest order, or of its list's first. A phone shows that order below the button. */
let lastClientId = "";
/** The price field that had the focus last. A click in the book fills it. */
let lastPriceField = null;
let wantsPriceSuggestion = false;

const capitalized = text => text[0].toUpperCase() + text.slice(1);
const otherSide = side => side === "BUY" ? "SELL" : "BUY";
const isShown = field => !field.closest("[hidden]");
const textOf = field => isShown(field) ? field.value.trim() : "";
const shownFields = selector => [...byId("ticket").querySelectorAll(selector)].filter(isShown);
const nameInPart = (part, name) => part === "first" ? name : part + capitalized(name);
const partField = (part, name) => ticket[nameInPart(part, name)];
const ticketParts = () => listParts[ticket.type.value] ?? ["first"];
const typeOfPart = part => part === "first" && listParts[ticket.type.value] ? "LIMIT" : partField(part, "type").value;

/** Gives each part its price fields, and each field a place for its message. */
function buildTicket() {
  for (const box of byId("ticket").querySelectorAll("[data-part]")) {
    const fields = byId("price-fields").content.cloneNode(true);
    for (const input of fields.querySelectorAll("input")) input.name = nameInPart(box.dataset.part, input.name);
    box.append(fields);
  }
  for (const input of byId("ticket").querySelectorAll(".field input")) {
    const id = `${input.name}-message`;
    input.closest(".field").append(Object.assign(element("small"), { id, ariaLive: "polite" }));
    input.setAttribute("aria-describedby", id);
  }
}

// Input

function resetTicket({ base, quote, lot, quantityStep }) {
  for (const [name, asset] of Object.entries({ base, quote })) {
    for (const unit of byId("ticket").querySelectorAll(`.${name}`)) show(unit, `(${asset})`);
  }
  for (const field of byId("ticket").querySelectorAll("[inputmode]")) field.value = "";
  const usual = decimalsOf(lot) > 1 ? fromUnits(unitsOf(lot), 1) : lot;
  ticket.quantity.value = trimZeros(roundToStep(usual, quantityStep, true));
  wantsPriceSuggestion = true;
  attempt = null;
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
  if (ticket.type.value === "MARKET") ticket.type.value = "LIMIT";
  showFields();
  const fields = shownFields("[data-step=price]");
  (fields.includes(lastPriceField) ? lastPriceField : fields[0]).value = priceOnStep(price);
  onTicketEdit();
}

function onTicketEdit({ target } = {}) {
  // A market order has an amount or a quantity, so typing one clears the other.
  if (target === ticket.amount) ticket.quantity.value = "";
  if (target === ticket.quantity) ticket.amount.value = "";
  attempt = null;
  drawTicket();
}

/** The arrow keys move a price or a quantity to the next step. */
function stepTicket(event) {
  const { target, key } = event, step = stepOf(target);
  if (!step || !["ArrowUp", "ArrowDown"].includes(key) || !isDecimal(target.value)) return;
  event.preventDefault();
  const isUp = key === "ArrowUp";
  const next = difference(roundToStep(target.value, step, !isUp), isUp ? `-${step}` : step);
  if (isLess("0", next)) target.value = next;
  onTicketEdit();
}

// Fields

function showField(field, isWanted, isNeeded = false) {
  set(field.closest(".field"), "hidden", !isWanted);
  set(field, "required", isWanted && isNeeded);
}

function showFields() {
  const type = ticket.type.value, parts = ticketParts();
  for (const box of byId("ticket").querySelectorAll("[data-part]")) {
    const { part } = box.dataset;
    set(box, "hidden", !parts.includes(part));
    if (box.hidden) continue;
    const { needs, takes = [] } = orderTypes[typeOfPart(part)];
    for (const name of ["price", "trail", "trigger", "start", "limit"]) {
      // A start price makes a trailing order a take-profit, which cannot be the stop-loss of a pair.
      const isOptional = takes.includes(name) && !(part === "loss" && name === "start");
      showField(partField(part, name), needs.includes(name) || isOptional, needs.includes(name));
    }
    set(partField(part, "limit"), "placeholder", takes.includes("limit") ? "market" : "");
  }
  showField(ticket.amount, type === "MARKET");
  showField(ticket.quantity, true, !textOf(ticket.amount));
  set(ticket.quantity, "placeholder", type === "MARKET" ? "or an amount" : "");
  set(byId("held-part"), "hidden", !type.startsWith("OTO"));
  showField(ticket.heldSide, type === "OTO");
  const sides = [otherSide(ticket.side.value), ticket.side.value];
  sides.forEach((side, i) => show(ticket.heldSide.options[i], capitalized(side.toLowerCase())));
  showConditions(parts.includes("first") ? typeOfPart("first") : "", parts.length > 1);
}

/** The conditions belong to the first order. Only self-trade prevention holds for a whole list. */
function showConditions(type, isList) {
  const hasLimit = ["LIMIT", "STOP_LOSS_LIMIT"].includes(type) || Boolean(textOf(ticket.limit));
  const offered = { "": true, GTD: hasLimit && !isList, IOC: hasLimit, FOK: hasLimit || type === "MARKET" };
  const { timeInForce } = ticket;
  for (const option of timeInForce.options) {
    for (const property of ["hidden", "disabled"]) set(option, property, !offered[option.value]);
  }
  if (!offered[timeInForce.value]) timeInForce.value = "";
  show(timeInForce.options[0], type === "MARKET" ? "Immediate or cancel" : "Good till cancelled");
  const rests = hasLimit && ["", "GTD"].includes(timeInForce.value);
  showField(timeInForce, offered.FOK);
  showField(ticket.until, timeInForce.value === "GTD", true);
  showField(ticket.iceberg, rests);
  showField(ticket.postOnly, rests && type === "LIMIT");
}

// Orders. They use the API's names, hold whatever the user has typed, and know the field of each value.

function readOrder(part) {
  const field = name => partField(part, name), chosen = typeOfPart(part);
  const shownOf = (...names) => names.map(field).find(isShown);
  const fields = {
    price: shownOf("price", "limit"), stopPrice: shownOf("trigger", "start"), trail: shownOf("trail"),
    quantity: part === "first" || ticket.type.value === "OCO" ? ticket.quantity : ticket.heldQuantity,
    ...part === "first" && { quoteOrderQty: ticket.amount, icebergQty: ticket.iceberg },
  };
  const texts = Object.entries(fields).map(([name, input]) => [name, input ? textOf(input) : ""]);
  const order = { ...Object.fromEntries(texts), fields, side: ticket.side.value, type: chosen };
  if (chosen === "TRAILING") order.type = order.stopPrice ? "TAKE_PROFIT" : "STOP_LOSS";
  if (order.price && ["STOP_LOSS", "TAKE_PROFIT"].includes(order.type)) order.type += "_LIMIT";
  if (/(^|_)LIMIT$/.test(order.type)) order.timeInForce = "GTC";
  if (part !== "first") return order;
  const isPostOnly = isShown(ticket.postOnly) && ticket.postOnly.checked;
  if (isPostOnly) Object.assign(order, { type: "LIMIT_MAKER", timeInForce: "" });
  order.timeInForce = textOf(ticket.timeInForce) || order.timeInForce;
  if (textOf(ticket.until)) order.goodTillDate = new Date(ticket.until.value).getTime();
  return order;
}

/** The form's orders, in the order of its parts. */
function readOrders() {
  const drafts = ticketParts().map(readOrder), [first, ...held] = drafts;
  if (!isShown(ticket.heldQuantity)) return drafts;
  for (const order of held) {
    if (textOf(ticket.heldSide) !== "same") order.side = otherSide(first.side);
    order.quantity ||= usualHeldQuantity(first, order.side);
  }
  return drafts;
}

/** A buyer pays the fee in coins, so a sale of the whole quantity might find too few. */
function usualHeldQuantity(first, side) {
  if (!isDecimal(first.quantity) || !market.instrument) return "";
  const quantity = first.side === "BUY" && side === "SELL" ? afterFee(first.quantity, first) : first.quantity;
  return trimZeros(roundToStep(quantity, market.instrument.quantityStep));
}

/** An order's value in the quote asset; null if only the book can tell. */
function worthOf({ price, stopPrice, quantity, quoteOrderQty }) {
  if (quoteOrderQty) return isDecimal(quoteOrderQty) ? quoteOrderQty : null;
  return isDecimal(price || stopPrice) && isDecimal(quantity) ? product(price || stopPrice, quantity) : null;
}

function drawTicket() {
  showFields();
  const type = ticket.type.value, side = ticket.side.value.toLowerCase();
  show(byId("place"), `Place ${side} ${listWords[type] ?? "order"}`);
  if (!market.instrument) return;
  const { base, quote, funded, status } = market.instrument, drafts = readOrders(), [first, second] = drafts;
  if (isShown(ticket.heldQuantity)) {
    show(byId("held-label"), `Quantity to ${second.side.toLowerCase()}`);
    set(ticket.heldQuantity, "placeholder", usualHeldQuantity(first, second.side));
  }
  const value = type !== "OCO" && worthOf(first);
  const balance = funded && account.balances.get(side === "buy" ? quote : base);
  const facts = [
    value && `Value ${formatMoney(value, quote)}`, balance && `Free ${formatMoney(balance.free, balance.asset)}`,
  ];
  show(byId("ticket-facts"), facts.filter(Boolean).join(" · "));
  show(byId("ticket-sentence"), describeTicket(drafts));
  const conditions = conditionsOf({ ...type !== "OCO" && first, selfTradePreventionMode: ticket.selfTrade.value });
  show(byId("conditions-chosen"), conditions.join(", ") || "none");
  const closure = ticketClosure();
  const caution = status === "POST_ONLY" ? "Post-only: an order that would trade immediately is rejected." : "";
  show(byId("ticket-warning"), closure || caution);
  set(byId("place"), "ariaDisabled", String(Boolean(closure)));
  drawMessages(drafts);
  drawTerms();
}

// Placing

/** An order's parameters, but for side and quantity. In a list, each name has the prefix of its order. */
function parametersOf(order, prefix = "") {
  const { type, price, stopPrice, trail, timeInForce, icebergQty, goodTillDate, clientOrderId } = order;
  const trailingDelta = trail && unitsOf(trimZeros(trail), 2);
  const values = { type, price, stopPrice, trailingDelta, timeInForce, icebergQty, goodTillDate };
  if (!prefix) return { ...values, newClientOrderId: clientOrderId };
  return Object.fromEntries(Object.entries({ ...values, clientOrderId })
    .map(([name, value]) => [prefix + capitalized(name), value]));
}

/** Returns the path and the parameters, of which some may be empty. */
function requestOf(drafts, clientId) {
  const type = ticket.type.value, [first, second] = drafts, { side, quantity, quoteOrderQty } = first;
  if (!second) return ["order", { side, quantity, quoteOrderQty, ...parametersOf(first) }];
  const pair = (above, below) => {
    const [profit, loss] = drafts.slice(-2), isSell = profit.side === "SELL";
    return { ...parametersOf(profit, isSell ? above : below), ...parametersOf(loss, isSell ? below : above) };
  };
  const parameters = type === "OCO" ? { side, quantity, ...pair("above", "below") } : {
    workingSide: side, workingQuantity: quantity, ...parametersOf(first, "working"),
    pendingSide: second.side, pendingQuantity: second.quantity,
    ...type === "OTO" ? parametersOf(second, "pending") : pair("pendingAbove", "pendingBelow"),
  };
  return [`orderList/${type.toLowerCase()}`, { listClientOrderId: clientId, ...parameters }];
}

async function placeOrder() {
  if (connection === "gone") return noteOrder("The node is unreachable. Open another node's page.", "bad");
  if (!market.instrument) return noteOrder(marketTrouble || "Define an instrument first.", "bad");
  if (!takesOrders(market.instrument)) return noteOrder(explain({ message: "Market is closed" }), "bad");
  noteOrder("");
  const drafts = readOrders(), clientId = ticket.client.value || randomId();
  const ids = drafts.map((order, i) => order.clientOrderId = drafts.length > 1 ? `${clientId}.${i + 1}` : clientId);
  attempt = { ids, drafts };
  drawTicket();
  if (focusFirstFlaw(drafts)) return;
  lastClientId = ids[0];
  const [path, terms] = requestOf(drafts, clientId);
  const all = { symbol: market.instrument.symbol, ...terms, selfTradePreventionMode: ticket.selfTrade.value };
  const parameters = { ...Object.fromEntries(Object.entries(all).filter(([, value]) => value)), finalWithin: 0 };
  const watch = orderWatch, earlier = new Set(orders.keys());
  let wasSent = false;
  const onSend = () => {
    wasSent = true;
    for (const id of ids) sendTimes.set(id, performance.now());
  };
  try {
    const answer = await signedRequest("POST", `api/v3/${path}`, parameters, { onSend });
    for (const report of answer.orderReports ?? [answer]) {
      if (earlier.has(report.orderId)) noteOrder("The node already has this order, and did not place it again.");
      // Events may overtake the answer, and are newer then.
      if (!orders.has(report.orderId) && watch === orderWatch) takeOrder(fromAnswer(report));
      setTimeout(recoverOrder, retryMilliseconds, report.orderId);
    }
    for (const report of answer.orderReports ?? [answer]) warnOfEndedStop(fromAnswer(report), true);
    if (ticket.client.value === clientId) ticket.client.value = "";
  } catch (error) {
    const isUnknown = wasSent && !error.code;
    // With the same client id, a second try cannot place the order twice.
    if (isUnknown) ticket.client.value = clientId;
    const advice = isUnknown
      ? " Send the order again now: its client order id prevents a duplicate for about ten minutes." : "";
    tellRefusal(ids[0], error.message, explain(error) + advice);
  }
  for (const id of ids) sendTimes.delete(id);
}
