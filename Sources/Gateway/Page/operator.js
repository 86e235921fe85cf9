// The operator's view: the terms of an account and of an instrument, and the newest changes by admins.

const changesShown = 50;

const emptyOperator = () =>
  ({ troubles: {}, isAdmin: false, refusal: "", subject: null, changes: [], keys: [], findings: [], verdict: null });
/** Replaced when the key changes. `subject` is the account that was looked up. */
let operator = emptyOperator();

const isOperating = () => location.hash === "#operator";
const adminRequest = (method, path, parameters = {}, options = {}) =>
  signedRequest(method, `rialto/v1/${path}`, parameters, { key: isDemoKey() ? demoAdminKey : ownKey(), ...options });

/** Both views use the instrument picker, the key's fields and the transfer form, so these move along. */
function showView() {
  const view = isOperating() ? "operator" : "trade";
  document.body.dataset.view = view;
  for (const link of document.querySelectorAll("nav a")) link.ariaCurrent = link.hash === `#${view}` ? "page" : null;
  for (const slot of document.querySelectorAll(`[data-${view}-slot]`)) slot.append(byId(slot.dataset[`${view}Slot`]));
  drawNow(drawTransferForm, drawOperator, drawInstrumentForm);
  drawFindings();
  refreshOperator();
}

function resetOperator() {
  operator = emptyOperator();
  for (const note of byId("tasks").querySelectorAll(".note:not(#transfer-note)")) show(note, "");
  forgetNewKey();
  drawNow(drawOperator);
  drawFindings();
  refreshOperator();
}

/** Runs every few seconds, since other admins change things too. */
async function refreshOperator(state = operator) {
  if (!isOperating() || !isWatching || state.refusal) return;
  if (state.isRefreshing) return void (state.isStale = true);
  Object.assign(state, { isRefreshing: true, isStale: false });
  try {
    // Only an admin may read the changes, so this also tests the key.
    state.changes = (await adminRequest("GET", "changes", { limit: changesShown })).changes;
    state.troubles.changes = "";
    state.isAdmin = true;
  } catch (error) {
    state.troubles.changes = explainTask(error);
    if (!crypto.subtle || [-1022, -2014, -2015].includes(error.code)) {
      state.refusal = error.code === -2015 ? "This API key is unknown, or lacks the admin scope." : explain(error);
      state.isAdmin = false;
      if (state === operator) byId("key-details").open = true;
    }
  }
  if (state === operator && !state.refusal && adminKey()) {
    const first = state.wasShown ? [] : [loadKeys(), isDemoKey() && lookUp(ownKey().name.slice("demo-".length))];
    state.wasShown = true;
    await Promise.all([...first, refreshSubject(state), loadFindings(state)]);
  }
  state.isRefreshing = false;
  drawNow(drawOperator, drawTransferForm);
  if (state.isStale) refreshOperator();
}

/** The page's stream is not signed, so a secure cluster sends it only the summaries of findings and verdict. */
async function loadFindings(state) {
  if (!cluster?.findings.some(finding => finding.details_withheld)) return;
  const isLoaded = !cluster.findings.some(finding => detailed(finding).details_withheld);
  if (isLoaded && detailedVerdict() === state.verdict) return;
  // The summaries stay until a later refresh succeeds.
  const { findings, verdict } = await adminRequest("GET", "cluster").catch(() => state);
  Object.assign(state, { findings, verdict });
  drawFindings();
}

/** A finding with its details, if the operator's view has loaded them. */
const detailed = finding => isOperating() && operator.findings.find(whole =>
  ["node", "number", "state", "changed_ms"].every(field => whole[field] === finding[field])) || finding;

function drawFindings() {
  if (cluster) drawNow(drawHistory, drawDamage, drawVerdict);
}

function drawOperator() {
  const isAdmitted = !operator.refusal && Boolean(adminKey());
  const welcome = isDemoKey() ? "This gateway accepts demo keys, so you act as its admin, demo-0."
    : "Each change is recorded with the label of your key.";
  const trouble = operator.refusal || operator.troubles.changes;
  const advice = trouble ? `${trouble} This view needs an admin key.` : "Checking your key…";
  show(byId("admission"), isAdmitted ? welcome : advice, !isAdmitted && trouble ? "warn" : "");
  set(byId("tasks"), "hidden", !isAdmitted);
  drawSubject();
  drawChanges();
  drawKeys();
}

// Forms of terms. Each field remembers the value that it was given, so only the operator's edits are sent.

const fieldsOf = form => [...form.elements].filter(field => field.name);
const isEdited = field => field.value.trim() !== field.given;

/** Edits survive for as long as the form has the same owner. */
function fillTerms(form, owner, terms) {
  for (const field of fieldsOf(form)) {
    const given = trimZeros(String(terms[field.name] ?? ""));
    if ((form.owner !== owner || !isEdited(field)) && field.value !== given) {
      field.value = given;
      // The user may be about to type over the old value, and must not append to the new one.
      if (field === document.activeElement) field.select?.();
    }
    field.given = given;
  }
  form.owner = owner;
  markEdits(form);
}

function markEdits(form) {
  for (const field of fieldsOf(form)) {
    field.classList.toggle("edited", isEdited(field));
    const percent = field.parentElement.querySelector(".percent"), value = field.value.trim();
    if (percent) show(percent, isDecimal(value.replace(/^-/, "")) ? `= ${formatRate(value)}` : "");
  }
}

/** An emptied field removes its term, by the value in `removals` or else by NONE. */
function editsOf(form, removals = {}) {
  const edits = fieldsOf(form).filter(isEdited).map(({ name, value }) =>
    [name, /^(none)?$/i.test(value.trim()) ? removals[name] ?? "NONE" : value.trim()]);
  if (!edits.length) throw new Error("Change a field first.");
  return Object.fromEntries(edits);
}

/** Sends a change. If the error names a parameter, its field gets the focus. */
async function sendChange(form, method, path, parameters, options) {
  for (const field of fieldsOf(form)) field.ariaInvalid = null;
  try {
    return await adminRequest(method, path, parameters, options);
  } catch (error) {
    const field = fieldsOf(form).find(({ name }) => error.message.includes(`'${name}'`));
    if (field) {
      field.ariaInvalid = "true";
      field.focus();
    }
    if (!error.code) error.message += " The change may still take effect.";
    throw error;
  } finally {
    refreshOperator();
  }
}

function discardEdits(form) {
  for (const field of fieldsOf(form)) Object.assign(field, { value: field.given ?? "", ariaInvalid: null });
  markEdits(form);
}

// An account

const lookUp = (number, state = operator) => runTask("lookup-note", async () => {
  byId("lookup").elements.account.value = number;
  state.subject = null;
  for (const id of ["subject-note", "freeze-note"]) show(byId(id), "");
  try {
    if (!/^\d+$/.test(number)) throw new Error("An account is a whole number, such as 8.");
    state.subject = await adminRequest("GET", "account", { account: number });
  } finally {
    drawNow(drawSubject, drawTransferForm);
  }
});

async function refreshSubject(state) {
  const before = state.subject;
  if (!before) return;
  try {
    const fresh = await adminRequest("GET", "account", { account: before.account });
    // The answer to a change or to another look-up is newer.
    if (state.subject === before) state.subject = fresh;
  } catch (error) {
    before.trouble = `These figures may be out of date. ${explainTask(error)}`;
  }
}

async function changeSubject(number, terms, state = operator) {
  const changed = await sendChange(byId("subject-terms"), "PUT", "account", { account: number, ...terms });
  if (state.subject?.account === number) state.subject = changed;
  drawNow(drawSubject);
  loadBalances();
}

const saveSubject = () => runTask("subject-note", async () => {
  const form = byId("subject-terms"), number = operator.subject.account;
  await changeSubject(number, editsOf(form));
  discardEdits(form);
  return `The new terms of account ${number} are final.`;
});

function toggleFreeze() {
  const { account: number, frozen, openOrders } = operator.subject, verb = frozen ? "Unfreeze" : "Freeze";
  const consequences = frozen ? "It can trade, transfer and withdraw again. Its cancelled orders are not restored."
    : `This cancels all its open orders (now ${formatCount(openOrders)}). Until you unfreeze it, it cannot trade, `
      + "transfer or withdraw. It keeps its money, and still receives deposits and payments.";
  const change = () => changeSubject(number, { frozen: !frozen });
  runConfirmedTask("freeze-note", `${verb} account ${number}?`, consequences, verb, change);
}

function drawSubject() {
  const { subject } = operator;
  set(byId("subject"), "hidden", !subject);
  set(byId("no-subject"), "hidden", Boolean(subject));
  if (!subject) return;
  show(byId("subject-name"), `Account ${subject.account}`);
  show(byId("subject-state"), ...subject.frozen ? ["frozen", "badge bad"] : ["active", "badge good"]);
  const open = `${formatCount(subject.openOrders)} open ${subject.openOrders === 1 ? "order" : "orders"}`;
  show(byId("subject-facts"), subject.trouble ?? open, subject.trouble ? "warn" : "");
  show(byId("freeze"), subject.frozen ? "Unfreeze…" : "Freeze…", subject.frozen ? "" : "bad");
  showBalances(byId("subject-balances"), subject.balances);
  fillTerms(byId("subject-terms"), subject.account, subject);
}

// An instrument

const saveInstrument = () => runTask("instrument-note", async () => {
  const form = byId("instrument-terms"), { instrument } = market, { name, tick, lot } = instrument;
  const edits = editsOf(form, { priceStep: tick, quantityStep: lot, minNotional: "0" });
  const consequences = "This cancels all its orders and cannot be undone. To pause trading, choose cancel-only.";
  if (edits.status === "DELISTED" && !await confirmed(`Delist ${name}?`, consequences, "Delist")) return;
  const { warnings = [], ...listing } = await sendChange(form, "PUT", "instruments", { symbol: name, ...edits });
  Object.assign(instrument, fromListing(listing));
  discardEdits(form);
  drawNow(drawInstrumentForm, drawTicket);
  return [`The new terms of ${name} are final.`, ...warnings];
});

function drawInstrumentForm() {
  const form = byId("instrument-terms"), { instrument } = market;
  const obstacle = !instrument ? marketTrouble || "No instrument yet. The Trade tab shows how to define one."
    : isListed(instrument) ? "" : `${instrument.name} is delisted, so its terms cannot change.`;
  show(byId("no-instrument"), obstacle);
  set(byId("no-instrument"), "hidden", !obstacle);
  set(form, "hidden", Boolean(obstacle));
  if (obstacle) return;
  const { id, tick, lot, funded } = instrument;
  if (form.owner !== id) show(byId("instrument-note"), "");
  const fees = funded ? "" : " This instrument is not funded, so it has no fees and no minimum.";
  show(byId("instrument-facts"), `Steps are multiples of the tick, ${tick}, and of the lot, ${lot}.${fees}`);
  for (const name of ["makerFee", "takerFee", "minNotional"]) set(form.elements[name], "disabled", !funded);
  const hasBound = fieldsOf(byId("bounds")).some(({ name }) => instrument[name]);
  set(form.elements.priceBand, "placeholder", hasBound ? "as below" : "none");
  fillTerms(form, id, instrument);
}

// Changes

function describeChange({ action, account: number, toAccount, symbol, asset, amount }) {
  const money = amount && formatMoney(amount, asset);
  return {
    "define-instrument": `Define ${symbol}`, "set-instrument": `Change ${symbol ?? "an instrument"}`,
    "set-account": `Change account ${number}`, deposit: `Deposit ${money} to account ${number}`,
    withdrawal: `Withdraw ${money} from account ${number}`,
    payment: `Pay ${money} from account ${number} to account ${toAccount}`,
  }[action] ?? action.replaceAll("-", " ");
}

function drawChanges() {
  show(byId("changes-scope"), `newest ${changesShown}; for all, run: rialto export admin`);
  show(byId("changes-note"), operator.troubles.changes ?? "", "note warn");
  showList(byId("changes"), operator.changes, ({ entry }) => entry, change => {
    const { time, author, authorFingerprint, via, terms, id, status, reason } = change;
    const refusal = status === "DONE" ? "" : `; rejected: ${reasonInWords(reason)}`;
    // A demo key has no label.
    const name = authorFingerprint === demoAdminKey.fingerprint && author === "(no label)" ? demoAdminKey.name
      : author ?? "(no key)";
    const gateway = via === "(no key)" ? "a gateway without a key" : via;
    return element("li", "",
      element("small", "", `${formatDate(time)} ${formatTime(time)}`),
      element("span", "", element("bdi", "", name), " ",
        element("small", "", [authorFingerprint, via && `via ${gateway}`].filter(Boolean).join(" "))),
      element("span", refusal && "bad", describeChange(change) + refusal, " ", element("code", "", terms ?? id ?? "")));
  });
}
