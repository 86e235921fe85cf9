// The charts of candles, depth and the cluster's past.

// Candles

/** The steps of the zoom: how many pixels a candle takes. */
const candlePitches = [3, 5, 8, 12, 18, 26];
let candleZoom = 3;

function zoomCandles(steps) {
  candleZoom = Math.min(Math.max(candleZoom + steps, 0), candlePitches.length - 1);
  drawNow(drawCandles);
}

/** Marks the last price. Returns the scale. */
function priceAxis(plot, min, max, last) {
  const height = plot.bottom - plot.top, edge = plot.right;
  const prices = roundValues(min, max, Math.min(8, height / 24), decimalsOf(market.instrument.tick))
    .filter(price => Math.abs(price - last) / (max - min) * height > 16);
  const y = plot.valueAxis(min, max, [...prices, last], formatPrice);
  plot.row(y(last), plot.left, plot.right, 1, colours.accent);
  plot.row(y(last), plot.right + 2, edge - 2, 19, colours.accent);
  plot.text(formatPrice(last), plot.right + 6, y(last), "left", colours.panel);
  return y;
}

const drawCandles = chart("candles", plot => {
  if (!market.candles.length) return;
  const [newest, , , , last] = market.candles.at(-1), { tick, base } = market.instrument;
  const interval = intervalMilliseconds[market.interval], pitch = candlePitches[candleZoom];
  const count = Math.floor((plot.width - plot.roomFor([formatPrice(last)])) / pitch) - 1;
  const oldest = newest - Math.max(1, count) * interval;
  const candles = market.candles.filter(([time]) => time > oldest)
    .map(([time, open, high, low, close, quantity]) => ({ time, open, high, low, close, quantity }));
  const all = name => candles.map(candle => candle[name]);
  const lowest = Math.min(...all("low")), range = Math.max(Math.max(...all("high")) - lowest, 10 * tick);
  const y = priceAxis(plot, lowest - range * 0.28, lowest + range * 1.05, last);
  const x = plot.timeAxis(oldest, newest + interval);
  const volume = linearScale(0, 6 * Math.max(...all("quantity")), plot.bottom, plot.top);
  // An odd width has the wick in its middle.
  const width = Math.floor(pitch * 0.65) | 1;
  for (const { time, open, high, low, close, quantity } of candles) {
    const colour = !quantity ? colours.muted : close < open ? colours.bad : colours.good;
    const top = y(Math.max(open, close)), bottom = y(Math.min(open, close));
    if (quantity) plot.column(x(time), volume(quantity), plot.bottom, width, colours.line);
    plot.column(x(time), y(high), y(low), 1, colour);
    plot.column(x(time), top - 1, bottom + 1, Math.max(width, 2), colour);
    // Rising candles are hollow, so that colour is not the only signal.
    if (close > open && bottom - top > 2 && width > 2) plot.column(x(time), top, bottom, width - 2, colours.goodTint);
  }
  return candles.map(candle => ({
    x: x(candle.time), y: y(candle.close),
    lines: () => [
      `${formatDate(candle.time)} ${formatTime(candle.time)}`,
      ...["open", "high", "low", "close"].map(name => `${name} ${formatPrice(candle[name])}`),
      `volume ${formatAmount(candle.quantity)} ${base}`,
    ],
  }));
});

// Depth

const drawDepth = chart("depth", plot => {
  const { bids, asks } = market.depth;
  if (!bids.length && !asks.length) return;
  const { tick, base } = market.instrument;
  const middle = (+(bids[0] ?? asks[0])[0] + +(asks[0] ?? bids[0])[0]) / 2;
  // The outermost tenth of the levels is left out, since one far order would squeeze all others.
  const reachOf = levels => levels.length ? Math.abs(levels[Math.floor(levels.length * 0.9)][0] - middle) : 0;
  const reach = Math.max(reachOf(bids), reachOf(asks)) * 1.05 + 2 * tick, min = middle - reach, max = middle + reach;
  const sides = [["bids", "good", min], ["asks", "bad", max]].map(([name, tone, edge]) => {
    let sum = 0;
    const levels = market.depth[name].filter(([price]) => Math.abs(price - middle) <= reach)
      .map(([price, quantity]) => ({ price: +price, before: sum, sum: sum += +quantity }));
    return { name, tone, edge, levels, total: sum };
  }).filter(({ levels }) => levels.length);
  const most = Math.max(...sides.map(({ total }) => total)) * 1.05;
  const y = plot.valueAxis(0, most, roundValues(0, most, 5), formatAmount);
  const x = linearScale(min, max, plot.left, plot.right);
  for (const price of roundValues(min, max, plot.width / (plot.roomFor([formatPrice(max)]) + 16), decimalsOf(tick))) {
    plot.labelBelow(formatPrice(price), x(price));
  }
  for (const { tone, edge, levels, total } of sides) {
    const stairs = levels.flatMap(({ price, before, sum }) => [[x(price), y(before)], [x(price), y(sum)]]);
    // Beyond the last level of a full snapshot the book is unknown, not flat.
    if (levels.length < depthLevels) stairs.push([x(edge), y(total)]);
    plot.path([...stairs, [stairs.at(-1)[0], plot.bottom]], "fill", colours[`${tone}Tint`]);
    plot.path(stairs, "stroke", colours[tone]);
  }
  return sides.flatMap(({ name, levels }) => levels.map(({ price, sum }) => ({
    x: x(price), y: y(sum), lines: () => [`${name} to ${formatPrice(price)}: ${formatAmount(sum)} ${base}`],
  })));
});

// The cluster's past: a lane for each member, and a mark where each view began.

const drawTimeline = chart("timeline", plot => {
  if (!cluster) return;
  const now = serverNow(), known = Math.min(openedAt + clockOffsetMilliseconds, cluster.events[0]?.at_ms ?? now);
  const min = now - Math.min(Math.max(now - known, timelineMillisecondsMin), timelineMillisecondsMax);
  const start = Math.max(min, known);
  const names = cluster.members.map(({ name }) => shortened(name));
  plot.left += plot.roomFor(names);
  plot.top += 16;
  const x = plot.timeAxis(min, now), laneHeight = (plot.bottom - plot.top) / names.length;
  // Of views that began in quick succession, the last one is marked.
  const views = cluster.events.filter(({ kind, at_ms }) => kind === "entered" && at_ms >= start)
    .filter(({ at_ms }, index, all) => !(x(all[index + 1]?.at_ms) - x(at_ms) < 60));
  for (const { view, at_ms } of views) {
    plot.column(x(at_ms), plot.top, plot.bottom, 1, colours.accent);
    plot.text(`view ${view}`, x(at_ms), plot.top - 10, "right", colours.accent);
  }
  const looks = { member: [6, colours.good], suspected: [2, colours.warn], idle: [2, colours.warn] };
  cluster.members.forEach((member, lane) => {
    const y = plot.top + (lane + 0.5) * laneHeight;
    if (lane % Math.ceil(12 / laneHeight) === 0) plot.text(names[lane], plot.left - 6, y, "right", colours.text);
    spansOf(member).forEach(([since, condition], index, spans) => {
      const from = Math.max(since, start), to = spans[index + 1]?.[0] ?? now;
      if (looks[condition] && from < to) plot.row(y, x(from), x(to), ...looks[condition]);
    });
    for (const { node, until_ms } of cluster.verdict.incidents) {
      const at = x(until_ms ?? now), diamond = [[at - 7, y], [at, y - 7], [at + 7, y], [at, y + 7]];
      if (node === member.name && (until_ms ?? now) >= start) plot.path(diamond, "fill", colours.bad);
    }
  });
});
