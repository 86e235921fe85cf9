// The terms that bind the user's orders: fees, minimum, steps, price bands, status and a freeze.
// The form only warns. The book decides, since the last trade may change before the order arrives.

/** The API's names of a band's multipliers, without `Down` and `Up`. */
const bandNames = {
  limit: { BUY: "bidMultiplier", SELL: "askMultiplier" }, fill: { BUY: "bidLimitMult", SELL: "askLimitMult" },
};
const frozenNotice = "This account is frozen: it cannot trade, transfer or withdraw. Contact the operator.";

const isFrozen = () => Boolean(account.facts?.rialto.frozen);
const takesOrders = ({ status }) => status === "TRADING" || status === "POST_ONLY";

/** The lowest and highest price of a band around the last trade. A missing end is null. */
function bandOf(kind, side, { instrument, trades } = market) {
  return ["Down", "Up"].map(end => {
    const multiplier = instrument[bandNames[kind][side] + end], last = trades.at(-1)?.p;
    return multiplier && last ? roundToStep(product(last, multiplier), instrument.tick, end === "Down") : null;
  });
}

const formatBand = ([low, high]) => low && high ? `${low} to ${high}` : low ? `from ${low}` : high && `up to ${high}`;

/** Why the form can place no order at all; empty if it can. */
function ticketClosure() {
  if (isFrozen()) return frozenNotice;
  const closures = { CANCEL_ONLY: "Cancel-only: no new orders for now.", DELISTED: "Delisted: no more orders." };
  return closures[market.instrument.status] ?? "";
}

function explainBand(side = ticket.side.value) {
  return `The price is outside the band (${formatBand(bandOf("limit", side)) ?? "around the last trade"}).`;
}

/** A price of the book may be off the step. It is rounded in the user's favour. */
function priceOnStep(price) {
  const rounded = roundToStep(price, market.instrument.priceStep, ticket.side.value === "SELL");
  return isZero(rounded) ? market.instrument.priceStep : rounded;
}

/** The least that is left of what an order receives. It may trade as a maker or, unless post-only, as a taker. */
function afterFee(received, { type }) {
  const { funded, makerFee, takerFee } = market.instrument, own = account.facts?.rialto ?? {};
  const rates = [own.makerFee ?? makerFee, ...type === "LIMIT_MAKER" ? [] : [own.takerFee ?? takerFee]];
  // A negative rate is a rebate, which is paid in the other asset.
  const charged = rates.filter(rate => funded && isDecimal(rate));
  const rate = charged.reduce((most, one) => isLess(most, one) ? one : most, "0");
  return difference(received, product(received, rate));
}

function drawTerms() {
  if (!market.instrument) return;
  const { status, funded, makerFee, takerFee, minNotional, quote, priceStep, quantityStep } = market.instrument;
  const own = account.facts?.rialto ?? {};
  show(byId("status"), ...statusBadges[status] ?? ["trading", "badge good"]);
  set(byId("status"), "hidden", false);
  const rates = funded && `${formatRate(own.makerFee ?? makerFee)} / ${formatRate(own.takerFee ?? takerFee)}`;
  const terms = {
    fees: rates || "none: not funded",
    minimum: funded && !isZero(minNotional) ? formatMoney(minNotional, quote) : "none",
    steps: `${trimZeros(priceStep)} / ${trimZeros(quantityStep)}`,
    "limit-band": formatBand(bandOf("limit", ticket.side.value)),
    "fill-band": formatBand(bandOf("fill", ticket.side.value)),
    cap: own.maxOpenOrders == null ? "" : `at most ${formatCount(own.maxOpenOrders)}`,
  };
  for (const [id, text] of Object.entries(terms)) {
    show(byId(id), text ?? "");
    set(byId(id).parentElement, "hidden", !text);
  }
}
