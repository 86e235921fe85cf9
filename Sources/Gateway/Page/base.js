// Shared by the other scripts: elements, throttled drawing, requests and formats.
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

/** Fills an empty field, unless the user is in its form. */
// Never call this while drawing. Leaving a field may draw, and no element has the focus until the next one gets it.
function suggest(field, value) {
  if (!field.value && !field.form.contains(document.activeElement)) field.value = value;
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

// Requests

let clockOffsetMilliseconds = 0;
const serverNow = () => Date.now() + clockOffsetMilliseconds;

/** Keeps an integer that no float holds, such as a large account, as its text. */
const quoteLargeIntegers = json => json.replace(/"(?:[^"\\]|\\.)*"|[-\d][-+.\deE]*/g,
  token => /^\d+$/.test(token) && Number(token) > Number.MAX_SAFE_INTEGER ? `"${token}"` : token);

/** Returns the JSON answer. Throws an error with the API's `code` and `data`, or without them if no answer came. */
async function request(path, { isFile, ...options } = {}, timeoutMilliseconds = 20_000) {
  let response, body;
  try {
    response = await fetch(path, { ...options, cache: "no-store", signal: AbortSignal.timeout(timeoutMilliseconds) });
    if (isFile && response.ok) return await response.blob();
    const text = await response.text();
    body = JSON.parse(path.includes("signature=") ? quoteLargeIntegers(text) : text);
  } catch {
    throw new Error(isFile && response?.ok ? "Download interrupted. Try again." : "The node did not answer.");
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

/** Keeps the end of a long name, where nodes usually differ. */
const shortened = ([...letters]) => (letters.length > 9 ? letters.toSpliced(5, letters.length - 8, "…") : letters)
  .join("");

function formatTime(milliseconds) {
  const date = new Date(milliseconds);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map(part => String(part).padStart(2, "0")).join(":");
}

function formatDate(milliseconds) {
  return new Date(milliseconds - new Date(milliseconds).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

function formatDuration(milliseconds) {
  if (milliseconds == null) return "–";
  if (milliseconds < 1000) return `${Math.round(milliseconds)}\u00a0ms`;
  return milliseconds < 120_000 ? `${(milliseconds / 1000).toFixed(1)} s` : `${Math.round(milliseconds / 60_000)} min`;
}
