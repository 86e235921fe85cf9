// What all charts share: a canvas that follows its box and the theme, axes, and the tooltip.

const colours = {};
const charts = [];

function readColours() {
  const style = getComputedStyle(document.documentElement);
  for (const name of ["panel", "line", "text", "muted", "accent", "good", "bad", "warn"]) {
    colours[name] = style.getPropertyValue(`--${name}`);
    colours[`${name}Tint`] = style.getPropertyValue(`--${name}-tint`);
  }
}

/** Returns a view. `paint(plot)` draws, and may return points with a tooltip: `{ x, y, lines() }`, in pixels. */
function chart(id, paint) {
  const canvas = byId(id), tooltip = element("div", "tooltip");
  let size, pointerX, points = [], isInSight = false;
  function view() {
    if (!isInSight || !size?.width) return;
    points = paint(new Plot(canvas, size)) ?? [];
    showTooltip();
  }
  function showTooltip() {
    if (pointerX === undefined || !points.length) return show(tooltip, "");
    const distance = ({ x }) => Math.abs(x - pointerX);
    const { x, y, lines } = points.reduce((best, next) => distance(next) < distance(best) ? next : best);
    show(tooltip, lines().join("\n"));
    const { offsetWidth: width, offsetHeight: height } = tooltip;
    const within = (start, room) => `${Math.round(Math.max(0, Math.min(start, room)))}px`;
    tooltip.style.left = within(x > size.width / 2 ? x - width - 8 : x + 8, size.width - width);
    tooltip.style.top = within(y - height / 2, size.height - height);
  }
  canvas.after(tooltip);
  canvas.onpointerdown = canvas.onpointermove = ({ offsetX }) => {
    pointerX = offsetX;
    showTooltip();
  };
  // Unlike `pointerleave`, this keeps the tooltip of a tap until the next tap elsewhere.
  canvas.onmouseleave = canvas.onpointercancel = () => {
    pointerX = undefined;
    showTooltip();
  };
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

/** Returns a function from values to pixels. */
const linearScale = (min, max, from, to) => value => from + (value - min) / (max - min || 1) * (to - from);

/** Round values from `min` to `max`, none below zero, in at most `count` steps that `decimals` digits can show. */
function roundValues(min, max, count, decimals = 18) {
  const least = Math.max((max - min) / Math.max(count, 1), 10 ** -decimals);
  const step = [1, 2, 5, 10].map(digit => digit * 10 ** Math.floor(Math.log10(least))).find(size => size >= least);
  const first = Math.ceil(Math.max(min, 0) / step);
  return Array.from({ length: Math.floor(max / step) - first + 1 }, (_, index) => (first + index) * step);
}

/** One drawing on a cleared canvas, in CSS pixels. The data lie between `left`, `right`, `top` and `bottom`. */
class Plot {
  constructor(canvas, { width, height }) {
    set(canvas, "width", Math.round(width * devicePixelRatio));
    set(canvas, "height", Math.round(height * devicePixelRatio));
    const pen = canvas.getContext("2d");
    pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    pen.clearRect(0, 0, width + 1, height + 1);
    Object.assign(pen, { font: "11px system-ui, sans-serif", textBaseline: "middle", lineWidth: 1.5 });
    Object.assign(this, { pen, left: 12, right: width - 6, top: 10, bottom: height - 26 });
  }

  get width() { return this.right - this.left; }

  /** The width of the widest text, with a margin on both sides. */
  roomFor(texts) {
    return Math.ceil(Math.max(0, ...texts.map(text => this.pen.measureText(text).width))) + 12;
  }

  text(text, x, y, textAlign, fillStyle = colours.muted) {
    Object.assign(this.pen, { textAlign, fillStyle }).fillText(text, x, y);
  }

  /** Fills whole pixels of the screen, and at least one, so that edges are sharp. */
  box(x, y, width, height, colour) {
    const whole = (length, least = -Infinity) =>
      Math.max(Math.round(length * devicePixelRatio), least) / devicePixelRatio;
    this.pen.fillStyle = colour;
    this.pen.fillRect(whole(x), whole(y), whole(width, 1), whole(height, 1));
  }

  column(x, top, bottom, width, colour) {
    this.box(Math.round(x) - width / 2, Math.round(top), width, Math.round(bottom) - Math.round(top), colour);
  }

  row(y, left, right, height, colour) {
    this.box(left, y - height / 2, right - left, height, colour);
  }

  /** `method` is "fill" or "stroke". */
  path(corners, method, colour) {
    this.pen.beginPath();
    for (const [x, y] of corners) this.pen.lineTo(x, y);
    this.pen[`${method}Style`] = colour;
    this.pen[method]();
  }

  /** Draws lines with labels at the right, and narrows the plot by those. Returns the scale. */
  valueAxis(min, max, values, format) {
    const y = linearScale(min, max, this.bottom, this.top);
    this.right -= this.roomFor(values.map(format));
    for (const value of values) {
      this.row(y(value), this.left, this.right, 1, colours.line);
      this.text(format(value), this.right + 6, y(value), "left");
    }
    return y;
  }

  /** Omits a label that would reach beyond the plot. */
  labelBelow(text, x) {
    const half = this.pen.measureText(text).width / 2;
    if (x - half >= this.left && x + half <= this.right) this.text(text, x, this.bottom + 13, "center");
  }

  /** Draws lines with labels at round local times. Returns the scale. */
  timeAxis(min, max) {
    const x = linearScale(min, max, this.left, this.right), zone = new Date(max).getTimezoneOffset() * 60_000;
    const seconds = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];
    const step = 1000 * (seconds.find(count => x(min + count * 1000) - this.left > 80) ?? 172_800);
    for (let time = max - (max - zone) % step; time > min; time -= step) {
      const text = formatTime(time);
      this.column(x(time), this.top, this.bottom, 1, colours.line);
      this.labelBelow(text === "00:00:00" ? formatDate(time) : text.slice(0, step < 60_000 ? 8 : 5), x(time));
    }
    return x;
  }
}
