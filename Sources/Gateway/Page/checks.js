// The messages at the order form's fields. A flaw keeps the form from sending. A warning does not: it depends on the
// last trade or on a balance, and these may change before the order arrives.

const trailPercentRange = ["0.1", "20"];
const icebergSlicesMax = "1000";
const clientIdBytesMax = 36;

/** The latest press of the button, until the user edits the form: its orders, their client ids, and any refusal. */
let attempt = null;

const isPositive = text => isDecimal(text ?? "") && !isZero(text);
const stepOf = field => market.instrument?.[`${field.dataset.step}Step`];

/** Whether a rising price reaches the order's trigger, or its limit if it has no trigger. */
const waitsForRise = ({ side, type }) => (side === "BUY") === type.startsWith("STOP_LOSS");

/** The price at which an order counts as a leg of an OCO is under this name. */
const legPriceName = ({ type }) => ["LIMIT_MAKER", "TAKE_PROFIT_LIMIT"].includes(type) ? "price" : "stopPrice";

/** Why a leg is not strictly on its own side of a price; empty if it is, or if a price is missing. */
function misplacement(leg, price, what) {
  const own = leg[legPriceName(leg)], isAbove = waitsForRise(leg);
  if (!isPositive(own) || !isPositive(price) || (isAbove ? isLess(price, own) : isLess(own, price))) return "";
  return `be ${isAbove ? "above" : "below"} ${what}, ${price}.`;
}

// Flaws

function numberFlaw(field) {
  const text = textOf(field), step = stepOf(field);
  if (!text) return field.required ? "Enter a number." : "";
  if (!isPositive(text)) return "Enter a decimal number above 0, such as 0.5.";
  return step && isLess(roundToStep(text, step), text) ? `Must be a multiple of ${trimZeros(step)}.` : "";
}

function* orderFlaws({ fields, trail, quantity, icebergQty }) {
  const [least, most] = trailPercentRange;
  if (isPositive(trail) && (isLess(trail, least) || isLess(most, trail) || decimalsOf(trimZeros(trail)) > 2)) {
    yield [fields.trail, `Must be ${least} to ${most}, with at most two decimals.`];
  }
  if (fields.quantity === ticket.heldQuantity && quantity === "0") {
    yield [fields.quantity, "The fee leaves less than one step to sell. Buy more, or enter a quantity that you hold."];
  }
  if (!isPositive(icebergQty) || !isPositive(quantity)) return;
  if (isLess(quantity, icebergQty) || isLess(product(icebergQty, icebergSlicesMax), quantity)) {
    yield [fields.icebergQty, "Must be at most the quantity, and at least a thousandth of it."];
  }
}

/** Yields pairs of a field and a text, which may be empty. */
function* flawsOf(drafts) {
  for (const field of shownFields("[inputmode]")) yield [field, numberFlaw(field)];
  for (const order of drafts) yield* orderFlaws(order);
  if (isShown(ticket.lossType)) {
    const [profit, loss] = drafts.slice(-2), text = misplacement(loss, profit[legPriceName(profit)], "the target");
    if (text) yield [loss.fields.stopPrice, `Must ${text}`];
  }
  if (isShown(ticket.until) && !(drafts[0].goodTillDate > serverNow())) yield [ticket.until, "Enter a future time."];
  // The orders of a list go by its id and a suffix.
  const bytesMax = clientIdBytesMax - (drafts.length > 1 ? ".1".length : 0);
  if (new TextEncoder().encode(ticket.client.value).length > bytesMax) {
    yield [ticket.client, `Must be at most ${bytesMax} bytes long.`];
  }
}

// Warnings

function* warningsOf(drafts) {
  const { funded, minNotional, quote } = market.instrument, last = market.trades.at(-1)?.p, [first] = drafts;
  const isOco = ticket.type.value === "OCO";
  for (const leg of isShown(ticket.lossType) ? drafts.slice(-2) : []) {
    const text = isOco ? misplacement(leg, last, "the last trade") : misplacement(leg, first.price, "the entry price");
    if (text) yield [leg.fields[legPriceName(leg)], `${isOco ? "Must" : "Should"} ${text}`];
  }
  if (drafts.length === 1 && last && isPositive(first.stopPrice)) {
    const isReached = !(waitsForRise(first) ? isLess(last, first.stopPrice) : isLess(first.stopPrice, last));
    const effect = first.fields.trail ? "trailing begins" : "the order triggers";
    if (isReached) yield [first.fields.stopPrice, `The last price, ${last}, has reached this one: ${effect} at once.`];
  }
  for (const order of drafts) {
    const { price, side, fields } = order, [low, high] = bandOf("limit", side), value = worthOf(order);
    if (isPositive(price) && (low && isLess(price, low) || high && isLess(high, price))) {
      yield [fields.price, explainBand(side)];
    }
    if (funded && isPositive(value) && isLess(value, minNotional)) {
      yield [sizeField(order), `An order must be worth at least ${formatMoney(minNotional, quote)}.`];
    }
  }
  if (funded && isShown(ticket.heldQuantity)) yield [ticket.heldQuantity, releaseWarning(drafts)];
}

const sizeField = ({ quoteOrderQty, fields }) => quoteOrderQty ? fields.quoteOrderQty : fields.quantity;

/** Held orders lock nothing. If the account cannot pay for them on release, they shrink. */
function releaseWarning([first, ...held]) {
  const { base, quote } = market.instrument, { side, quantity } = held[0];
  if (side === first.side || !isPositive(quantity) || !worthOf(first)) return "";
  const [asset, received, needs] = side === "SELL" ? [base, first.quantity, [quantity]]
    : [quote, worthOf(first), held.map(worthOf).filter(Boolean)];
  const left = afterFee(received, first), free = account.balances.get(asset)?.free ?? "0";
  if (!needs.some(need => isLess(left, need) && isLess(free, difference(need, left)))) return "";
  return `The fee may leave only ${formatMoney(left, asset)}, and ${formatMoney(free, asset)} is free. `
    + "The book then reduces this quantity to fit.";
}

/** Tells why the form proposes to sell less than it buys. */
function* hintsOf([first, second]) {
  if (!isShown(ticket.heldQuantity) || textOf(ticket.heldQuantity) || !isPositive(second.quantity)) return;
  if (!isLess(second.quantity, roundToStep(first.quantity, market.instrument.quantityStep))) return;
  const fee = formatMoney(difference(first.quantity, afterFee(first.quantity, first)), market.instrument.base);
  yield [ticket.heldQuantity, `The fee for the buy may be up to ${fee}, so this order sells less.`];
}

// Showing them

function drawMessages(drafts) {
  // Until the user presses the button, an empty field or the start of a number is no mistake.
  const isTyping = field => !attempt && (field.value ? /^[0.]+$|\.$/.test(field.value) : field.required);
  const flaws = [...flawsOf(drafts)].filter(([field]) => !isTyping(field));
  const toned = (pairs, tone) => [...pairs].map(pair => [...pair, tone]);
  const messages = [
    ...toned(attempt?.refusal ? [attempt.refusal] : [], "bad"), ...toned(flaws, "bad"),
    ...toned(warningsOf(drafts), "warn"), ...toned(hintsOf(drafts), ""),
  ];
  for (const input of byId("ticket").querySelectorAll(".field input")) {
    const [, text = "", tone = ""] = messages.find(([field, text]) => field === input && text) ?? [];
    show(byId(`${input.name}-message`), text, tone);
    set(input, "ariaInvalid", tone === "bad" ? "true" : null);
  }
}

/** Returns whether there is a flaw. */
function focusFirstFlaw(drafts) {
  const flawed = [...flawsOf(drafts)].filter(([, text]) => text).map(([field]) => field);
  const field = [...ticket].find(field => flawed.includes(field));
  if (byId("conditions").contains(field ?? null)) byId("conditions").open = true;
  field?.focus();
  return Boolean(field);
}

/** Shows a refusal at its field, if the form still holds that order. `cause` is the API's message or reason. */
function tellRefusal(clientId, cause, text) {
  const field = attempt?.ids.includes(clientId) && fieldAtFault(cause, attempt.drafts);
  if (!field) return noteOrder(text, "bad");
  attempt.refusal = [field, text];
  drawTicket();
}

function fieldAtFault(cause, [first, ...others]) {
  if (/duplicate/i.test(cause)) return ticket.client;
  if (/insufficient.balance|quoteOrderQty/i.test(cause)) return sizeField(first);
  // Only the first order of a list enters the book at once. The node does not say which order has any other fault.
  if (/immediately match|WOULD_MATCH/.test(cause)) return first.fields.price;
  if (others.length) return null;
  if (/NOTIONAL|BELOW_MINIMUM|LOT_SIZE/.test(cause)) return sizeField(first);
  return /PERCENT_PRICE|OUTSIDE_PRICE_BAND/.test(cause) ? first.fields.price : null;
}
