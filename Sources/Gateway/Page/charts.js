// The charts of candles, depth and the cluster's past. Chart.js draws them; this file gives it data and colours.

/** The steps of the zoom: how many pixels a candle takes. */
const candlePitches = [3, 5, 8, 12, 18, 26];
let candleZoom = 3;

const colours = {};
const charts = [];

function readColours() {
  const style = getComputedStyle(document.documentElement);
  for (const name of ["panel", "line", "text", "muted", "accent", "good", "bad", "warn"]) {
    colours[name] = style.getPropertyValue(`--${name}`);
    colours[`${name}Tint`] = style.getPropertyValue(`--${name}-tint`);
  }
  Object.assign(Chart.defaults, { color: colours.muted, borderColor: colours.line });
  Object.assign(Chart.defaults.font, { family: "system-ui, sans-serif", size: 11 });
}

/** Returns a view. `describe(width)` gives the datasets, scales and tooltip, or nothing for an empty chart. */
function chart(id, describe) {
  const canvas = byId(id);
  let drawing, size, isInSight = false;
  function view() {
    if (!isInSight || !size?.width) return;
    const { datasets = [], scales = { x: { display: false }, y: { display: false } }, tooltip } =
      describe(size.width) ?? {};
    const callbacks = tooltip ?? {};
    const options = {
      animation: false, responsive: false, maintainAspectRatio: false, scales,
      layout: { padding: { left: 12, top: 10, right: 6, bottom: 2 } },
      interaction: { mode: "nearest", axis: "x", intersect: false },
      elements: { point: { radius: 0, hoverRadius: 0 } },
      plugins: {
        legend: false,
        tooltip: { enabled: Boolean(tooltip), displayColors: false, filter: (_, rank) => !rank, callbacks },
      },
    };
    drawing ??= new Chart(canvas, { type: "line", options });
    drawing.options = options;
    // Chart.js keeps the elements of a dataset for as long as it is the same object.
    drawing.data.datasets = datasets.map((next, index) => Object.assign(drawing.data.datasets[index] ?? {}, next));
    drawing.resize(size.width, size.height);
    drawing.update();
  }
  new ResizeObserver(([entry]) => {
    size = entry.contentRect;
    view();
  }).observe(canvas.parentElement);
  new IntersectionObserver(entries => {
    isInSight = entries.at(-1).isIntersecting;
    view();
  }).observe(canvas.parentElement);
  charts.push(view);
  return view;
}

const axis = (format, { ticks, grid, ...rest } = {}) => ({
  type: "linear", offset: false, beginAtZero: false, ...rest,
  grid: { offset: false, drawBorder: false, tickLength: 0, color: colours.line, ...grid },
  ticks: { callback: format, includeBounds: false, maxRotation: 0, padding: 6, color: colours.muted, ...ticks },
});

/** Has its ticks at round local times. */
function timeAxis(min, max, width) {
  const seconds = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];
  const step = 1000 * (seconds.find(count => count * 1000 / (max - min) * width > 90) ?? 172_800);
  const zone = new Date(max).getTimezoneOffset() * 60_000, margin = (max - min) / width * 30, ticks = [];
  for (let value = max - (max - zone) % step; value > min + margin; value -= step) {
    if (value < max - margin) ticks.unshift({ value });
  }
  const format = time => formatTime(time) === "00:00:00" ? formatDate(time)
    : formatTime(time).slice(0, step < 60_000 ? 8 : 5);
  return axis(format, { min, max, afterBuildTicks: scale => scale.ticks = ticks, afterFit: withoutMargins });
}

/** Otherwise the plot would change its width whenever a label reaches its edge. */
const withoutMargins = scale => scale.paddingLeft = scale.paddingRight = 0;

// Candles

function zoomCandles(steps) {
  candleZoom = Math.min(Math.max(candleZoom + steps, 0), candlePitches.length - 1);
  drawNow(drawCandles);
}

/** Marks the last price. */
function priceAxis(min, max, last) {
  const isLast = ({ tick }) => tick?.value === last;
  const isClear = ({ value }) => value >= 0 && Math.abs(value - last) > (max - min) / 16;
  return axis(formatPrice, {
    min, max, position: "right",
    afterBuildTicks: scale => scale.ticks = [...scale.ticks.filter(isClear), { value: last }],
    afterFit: scale => scale.paddingTop = scale.paddingBottom = 0,
    grid: { color: tick => isLast(tick) ? colours.accent : colours.line },
    ticks: {
      autoSkip: false, maxTicksLimit: 9, precision: decimalsOf(market.instrument.tick), showLabelBackdrop: isLast,
      backdropColor: colours.accent, backdropPadding: 3, color: tick => isLast(tick) ? colours.panel : colours.muted,
    },
  });
}

const drawCandles = chart("candles", width => {
  if (!market.candles.length) return;
  const [newest, , , , last] = market.candles.at(-1);
  const interval = intervalMilliseconds[market.interval], pitch = candlePitches[candleZoom];
  const oldest = newest - Math.max(1, Math.floor((width - 90) / pitch)) * interval;
  const candles = market.candles.filter(([time]) => time > oldest)
    .map(([time, open, high, low, close, quantity]) => ({ time, open, high, low, close, quantity }));
  const low = Math.min(...candles.map(candle => candle.low)), high = Math.max(...candles.map(candle => candle.high));
  const range = Math.max(high - low, 10 * market.instrument.tick);
  const bars = (some, valueOf, backgroundColor, rest) => ({
    type: "bar", grouped: false, barThickness: Math.round(pitch * 0.7), backgroundColor, ...rest,
    data: some.map(candle => ({ x: candle.time, y: valueOf(candle), candle })),
  });
  // A candle without a change is still a line.
  const body = ({ open, close }) => [Math.min(open, close) - range / 400, Math.max(open, close) + range / 400];
  const wicks = (some, colour) => bars(some, candle => [candle.low, candle.high], colour, { barThickness: 1 });
  const traded = candles.filter(({ quantity }) => quantity);
  const rising = traded.filter(({ open, close }) => close >= open);
  // Rising candles are hollow, so that colour is not the only signal.
  const isThin = ({ open, close }) => close - open < range / 80, hollow = rising.filter(candle => !isThin(candle));
  const falling = traded.filter(({ open, close }) => close < open);
  return {
    datasets: [
      bars(rising.filter(isThin), body, colours.good),
      bars(hollow, body, colours.goodTint, { borderColor: colours.good, borderWidth: 1.5, borderSkipped: false }),
      bars(falling, body, colours.bad), bars(candles.filter(({ quantity }) => !quantity), body, colours.muted),
      wicks(rising, colours.good), wicks(falling, colours.bad),
      bars(traded, ({ quantity }) => quantity, colours.line, { yAxisID: "volume" }),
    ],
    scales: {
      x: timeAxis(oldest, newest + interval, width), y: priceAxis(low - range * 0.28, low + range * 1.05, last),
      volume: { axis: "y", display: false, min: 0, max: 6 * Math.max(...candles.map(({ quantity }) => quantity)) },
    },
    tooltip: {
      title: ([item]) => item?.raw ? `${formatDate(item.raw.x)} ${formatTime(item.raw.x)}` : "",
      label: ({ raw }) => !raw ? "" : [
        ...["open", "high", "low", "close"].map(name => `${name} ${formatPrice(raw.candle[name])}`),
        `volume ${formatAmount(raw.candle.quantity)} ${market.instrument.base}`,
      ],
    },
  };
});

// Depth

const drawDepth = chart("depth", width => {
  const { bids, asks } = market.depth;
  if (!bids.length && !asks.length) return;
  const { tick, base } = market.instrument;
  const middle = (+(bids[0] ?? asks[0])[0] + +(asks[0] ?? bids[0])[0]) / 2;
  // The outermost tenth of the levels is left out, since one far order would squeeze all others.
  const reachOf = levels => levels.length ? Math.abs(levels[Math.floor(levels.length * 0.9)][0] - middle) : 0;
  const reach = Math.max(reachOf(bids), reachOf(asks)) * 1.05 + 2 * tick;
  const side = (label, levels, tone, edge) => {
    let sum = 0;
    const data = levels.filter(([price]) => Math.abs(price - middle) <= reach)
      .map(([price, quantity]) => ({ x: +price, y: sum += +quantity }));
    // Beyond the last level of a full snapshot the book is unknown, not flat.
    if (data.length && data.length < depthLevels) data.push({ x: edge, y: sum });
    return {
      label, data: edge < middle ? data.reverse() : data, stepped: edge < middle ? "after" : "before", fill: "origin",
      borderWidth: 1.5, borderColor: colours[tone], backgroundColor: colours[`${tone}Tint`],
    };
  };
  const ticks = { maxTicksLimit: Math.ceil(width / 90) + 1, precision: decimalsOf(tick) };
  return {
    datasets: [side("bids", bids, "good", middle - reach), side("asks", asks, "bad", middle + reach)],
    scales: {
      x: axis(formatPrice, { min: middle - reach, max: middle + reach, ticks, grid: { display: false } }),
      y: axis(formatAmount, { min: 0, position: "right", ticks: { maxTicksLimit: 5 } }),
    },
    tooltip: {
      title: () => "",
      label: ({ raw, dataset }) => raw && `${dataset.label} to ${formatPrice(raw.x)}: ${formatAmount(raw.y)} ${base}`,
    },
  };
});

// The cluster's past: a lane for each member, and a mark where each view began.

const drawTimeline = chart("timeline", width => {
  if (!cluster) return;
  const now = serverNow(), names = cluster.members.map(({ name }) => name);
  const known = Math.min(openedAt + clockOffsetMilliseconds, cluster.events[0]?.at_ms ?? now);
  const min = now - Math.min(Math.max(now - known, timelineMillisecondsMin), timelineMillisecondsMax);
  const start = Math.max(min, known);
  const lanes = (conditions, backgroundColor, barThickness) => ({
    type: "bar", indexAxis: "y", grouped: false, backgroundColor, barThickness,
    data: cluster.members.flatMap((member, y) => spansOf(member).flatMap(([since, condition], index, spans) => {
      const x = [Math.max(since, start), spans[index + 1]?.[0] ?? now];
      return conditions.includes(condition) && x[0] < x[1] ? [{ x, y }] : [];
    })),
  });
  const findings = cluster.findings.map(({ node, noticed_ms }) => ({ x: noticed_ms, y: names.indexOf(node) }))
    .filter(({ x, y }) => x >= start && y >= 0);
  // Of views that began in quick succession, the last one is marked.
  const views = cluster.events.filter(({ kind, at_ms }) => kind === "entered" && at_ms >= start)
    .filter(({ at_ms }, index, all) => !(all[index + 1]?.at_ms - at_ms < (now - min) / width * 60));
  const shortened = ([...letters]) => letters.length > 9 ? `${letters.slice(0, 8).join("")}…` : letters.join("");
  return {
    datasets: [
      {
        data: findings, showLine: false, pointStyle: "rectRot", pointRadius: 7, pointHoverRadius: 7,
        backgroundColor: colours.bad, borderColor: colours.panel,
      },
      lanes(["member"], colours.good, 6), lanes(["suspected", "idle"], colours.warn, 2),
    ],
    scales: {
      x: timeAxis(min, now, width),
      y: axis(lane => shortened(names[lane]), {
        min: -0.5, max: names.length - 0.5, reverse: true, grid: { display: false }, ticks: { color: colours.text },
        afterBuildTicks: scale => scale.ticks = names.map((_, value) => ({ value })),
      }),
      views: axis((_, index) => `view ${views[index].view}`, {
        axis: "x", position: "top", min, max: now, grid: { color: colours.accent }, afterFit: withoutMargins,
        ticks: { color: colours.accent, align: "end", autoSkip: false },
        afterBuildTicks: scale => scale.ticks = views.map(({ at_ms }) => ({ value: at_ms })),
      }),
    },
  };
});
