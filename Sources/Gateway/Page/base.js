// Shared by the other scripts: elements, throttled drawing, canvases, requests and formats.
// The server joins all scripts into one module, in the order that CPage.c gives.

const frameGapMilliseconds = 500;
const retryMilliseconds = 1000;

// Elements. Data reaches the document only as text, never as markup.

const byId = id => document.getElementById(id);
const fromTemplate = id => byId(id).content.firstElementChild.cloneNode(true);

function element(tag, className = "", ...children) {
  const made = document.createElement(tag);
  made.className = className;
  made.append(...children);
  return made;
}

/** Writes only what differs, so that unchanged parts need no layout. */
function set(target, property, value) {
  if (target[property] !== value) target[property] = value;
}

function show(target, text, className) {
  if (target.firstChild) set(target.firstChild, "data", text);
  else if (text) target.append(text);
  if (!text) target.firstChild?.remove();
  if (className !== undefined) set(target, "className", className);
}

/** Shows one child for each item. An item keeps its element, so focus and selection survive a refresh. */
function showList(parent, items, keyOf, create, update) {
  const previous = parent.childrenByKey ?? new Map();
  const current = parent.childrenByKey = new Map();
  for (const item of items) {
    let key = String(keyOf(item));
    while (current.has(key)) key += "+";
    const child = previous.get(key) ?? create(item);
    current.set(key, child);
    update?.(child, item);
  }
  for (const [key, child] of previous) if (!current.has(key)) child.remove();
  let next = parent.firstChild;
  for (const child of current.values()) {
    if (child === next) next = next.nextSibling;
    else parent.insertBefore(child, next);
  }
}

// Drawing. Data may change a thousand times a second; the page draws twice a second, and at once for the user.

const staleViews = new Set();
let frameTimer = 0;
let lastFrameTime = -Infinity;

function drawSoon(...views) {
  for (const view of views) staleViews.add(view);
  frameTimer ||= setTimeout(drawNow, lastFrameTime + frameGapMilliseconds - performance.now());
}

function drawNow(...views) {
  clearTimeout(frameTimer);
  frameTimer = 0;
  for (const view of views) staleViews.add(view);
  if (document.hidden) return;
  lastFrameTime = performance.now();
  const due = [...staleViews];
  staleViews.clear();
  for (const view of due) view();
}

// Canvases

const colours = {};
const charts = [];

function readColours() {
  const style = getComputedStyle(document.documentElement);
  for (const name of ["panel", "line", "text", "muted", "accent", "good", "bad", "warn"]) {
    colours[name] = style.getPropertyValue(`--${name}`);
    colours[`${name}Tint`] = style.getPropertyValue(`--${name}-tint`);
  }
}

/** Returns a view that clears the canvas and calls `paint(pen, width, height)` in CSS pixels. */
function chart(id, paint) {
  const canvas = byId(id);
  const pen = canvas.getContext("2d");
  let width = 0, height = 0;
  function view() {
    if (!width || !height) return;
    set(canvas, "width", Math.round(width * devicePixelRatio));
    set(canvas, "height", Math.round(height * devicePixelRatio));
    pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    pen.clearRect(0, 0, width, height);
    pen.font = "11px system-ui, sans-serif";
    pen.textBaseline = "middle";
    paint(pen, width, height);
  }
  new ResizeObserver(([entry]) => {
    ({ width, height } = entry.contentRect);
    view();
  }).observe(canvas);
  charts.push(view);
  return view;
}

function box(pen, colour, x, y, width, height) {
  pen.fillStyle = colour;
  pen.fillRect(Math.round(x), Math.round(y), Math.max(1, Math.round(width)), Math.max(1, Math.round(height)));
}

function label(pen, text, x, y, align = "left", colour = colours.muted) {
  pen.fillStyle = colour;
  pen.textAlign = align;
  pen.fillText(text, x, y);
}

/** At most about `count` round values from `low` to `high`, at least `stepMin` apart. */
function axisValues(low, high, count, stepMin = 0) {
  const rough = Math.max((high - low) / Math.max(1, count), stepMin);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find(factor => power * factor >= rough * 0.999);
  const first = Math.ceil(low / step);
  return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, index) => (first + index) * step);
}

// Requests

let clockOffsetMilliseconds = 0;
const serverNow = () => Date.now() + clockOffsetMilliseconds;

/** Keeps an integer that no float holds, such as a large account, as its text. */
const keepLargeIntegers = (_, value, context) =>
  typeof value === "number" && value > Number.MAX_SAFE_INTEGER ? context?.source ?? value : value;

/** Returns the JSON answer. Throws an error with the API's `code` and `data`, or without them if no answer came. */
async function request(path, options = {}, timeoutMilliseconds = 20_000) {
  let response, body;
  try {
    response = await fetch(path, { ...options, cache: "no-store", signal: AbortSignal.timeout(timeoutMilliseconds) });
    body = JSON.parse(await response.text(), path.includes("signature=") ? keepLargeIntegers : undefined);
  } catch {
    throw new Error("The node did not answer.");
  }
  if (!response.ok) throw Object.assign(new Error(body.msg), { code: body.code, data: body.data });
  return body;
}

const openSocket = path => new WebSocket(new URL(path, location.href).href.replace("http", "ws"));

function closeSocket(socket) {
  if (!socket) return;
  socket.onopen = socket.onmessage = socket.onclose = null;
  // Closing a socket that still connects is an error in the console.
  if (socket.readyState === WebSocket.CONNECTING) socket.onopen = () => socket.close();
  else socket.close();
}

// Formats

const wholeNumbers = new Intl.NumberFormat("en-US");
const formatCount = count => count == null ? "–" : wholeNumbers.format(count);

function formatTime(milliseconds) {
  const date = new Date(milliseconds);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map(part => String(part).padStart(2, "0")).join(":");
}

function formatDuration(milliseconds) {
  if (milliseconds == null) return "–";
  if (milliseconds < 1000) return `${Math.round(milliseconds)}\u00a0ms`;
  return milliseconds < 120_000 ? `${(milliseconds / 1000).toFixed(1)} s` : `${Math.round(milliseconds / 60_000)} min`;
}
