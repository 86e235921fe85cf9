// Orders in words: the sentence below the order form, and the terms in the list of orders.

const timeInForceWords = { IOC: "immediate or cancel", FOK: "fill or kill" };
const selfTradeWords = {
  EXPIRE_TAKER: ["cancel newest", "the newer one is cancelled"],
  EXPIRE_MAKER: ["cancel oldest", "the older one is cancelled"],
  EXPIRE_BOTH: ["cancel both", "both are cancelled"],
  DECREMENT: ["decrement", "both are reduced by the smaller quantity"],
};

const formatMoment = milliseconds => `${formatDate(milliseconds)} ${formatTime(milliseconds)}`;
const typedNumber = text => isPositive(text) ? text : "…";

/** The conditions that an order has, in a word or two each. */
function conditionsOf({ type, timeInForce, goodTillDate, icebergQty, selfTradePreventionMode: mode }) {
  return [
    timeInForce === "GTD" ? `until ${goodTillDate ? formatMoment(goodTillDate) : "…"}` : timeInForceWords[timeInForce],
    type === "LIMIT_MAKER" && "post-only",
    isPositive(icebergQty) && `iceberg of ${trimZeros(icebergQty)}`,
    selfTradeWords[mode] && `self-trade: ${selfTradeWords[mode][0]}`,
  ].filter(Boolean);
}

/** What an order of the list waits for, or has waited for; empty if it has no trigger. */
function triggerOf(order) {
  const { type, stopPrice, trailingDelta } = order;
  if (!/^(STOP_LOSS|TAKE_PROFIT)/.test(type)) return "";
  const price = isZero(stopPrice) ? "" : `${waitsForRise(order) ? "≥" : "≤"}\u00a0${stopPrice}`;
  if (!trailingDelta) return `${type.startsWith("STOP_LOSS") ? "stop" : "take-profit"} at ${price}`;
  return `trails by ${formatRate(fromUnits(BigInt(trailingDelta), 4))}${price && ` from ${price}`}`;
}

// The form's sentence

function describeSize({ side, quantity, quoteOrderQty }) {
  const { base, quote } = market.instrument;
  const verb = side.toLowerCase();
  if (quoteOrderQty) return `${verb} ${base} for ${typedNumber(quoteOrderQty)} ${quote}`;
  return `${verb} ${typedNumber(quantity)} ${base}`;
}

function describePrices(order) {
  const { side, type, price, stopPrice, trail, fields } = order, isBuy = side === "BUY";
  const limit = type.includes("LIMIT") ? `at ${typedNumber(price)} or ${isBuy ? "less" : "more"}` : "at market";
  const reached = `a trade is at or ${waitsForRise(order) ? "above" : "below"} ${typedNumber(stopPrice)}`;
  if (!fields.trail) return fields.stopPrice ? `${limit} when ${reached}` : limit;
  const turn = `${isBuy ? "rises" : "falls"} ${typedNumber(trail)}\u00a0% from its ${isBuy ? "low" : "high"}`;
  return `${limit} when the price ${turn}${stopPrice && `, starting once ${reached}`}`;
}

function describeConditions({ type, timeInForce, goodTillDate, icebergQty }) {
  return [
    type === "LIMIT_MAKER" && "It is rejected if it would trade immediately.",
    {
      IOC: "Any part that cannot fill immediately is cancelled.", FOK: "It fills in full immediately, or not at all.",
      GTD: `It expires at ${goodTillDate ? formatMoment(goodTillDate) : "…"}.`,
    }[timeInForce],
    icebergQty && `The book shows ${typedNumber(icebergQty)} ${market.instrument.base} at a time.`,
  ];
}

function describeTicket(drafts) {
  const type = ticket.type.value, [first, ...held] = drafts, selfTrade = selfTradeWords[ticket.selfTrade.value];
  const deed = legs => `${describeSize(legs[0])} ${legs.map(describePrices).join(", or ")}.`;
  return [
    ...type === "OCO" ? [capitalized(deed(drafts))] : [
      capitalized(deed([first])), ...describeConditions(first),
      held.length && `Once all of it is filled, ${deed(held)}`,
    ],
    isShown(ticket.lossType) && "When one of the two trades or triggers, the other one expires.",
    selfTrade && `If two of your orders would trade, ${selfTrade[1]}.`,
  ].filter(Boolean).join(" ");
}
