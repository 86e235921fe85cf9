// The forms that act on an account: transfers, cancel-after, and the audit of the ledger.

const transferVerbs = { DEPOSIT: "Deposit", WITHDRAWAL: "Withdraw", PAYMENT: "Transfer" };
const unknownOutcome = "The outcome of this transfer is unknown. Retry with the same id: it is applied only once.";
const demoAdminKey = { name: "demo-0", secret: "demo-0", fingerprint: "1d7c350f" };

const transferForm = byId("transfer").elements;
let isTransferring = false;
let isAuditing = false;

const noteTransfer = (text, tone = "") => show(byId("transfer-note"), text, `note ${tone}`);

/** The key for deposits, withdrawals and audits, or null. Demo keys are no secret, and `demo-0` is their admin. */
function adminKey() {
  if (!account.facts && !operator.isAdmin) return null;
  return isDemoKey() ? demoAdminKey : operator.isAdmin || account.facts.canDeposit ? ownKey() : null;
}

const isDemoKey = ({ name, secret } = ownKey()) => /^demo-\d+$/.test(name) && secret === name;

/** The account of a deposit or withdrawal that names none. */
const usualParty = () => String((isOperating() ? operator.subject?.account : account.facts?.uid) ?? "");

// Transfers

/** A transfer whose outcome is unknown survives a reload, so that its retry has the same id. */
const unsettled = {
  name: () => `transfer ${ownKey().name}`,
  use(act) {
    try {
      return act(sessionStorage);
    } catch {
      return null;  // The browser may forbid storage.
    }
  },
};

function resetTransfer() {
  const saved = JSON.parse(unsettled.use(storage => storage.getItem(unsettled.name())));
  const fields = saved ?? { id: randomId(), amount: "", party: "" };
  for (const [name, value] of Object.entries(fields)) transferForm[name].value = value;
  noteTransfer(saved ? unknownOutcome : "", "warn");
}

function drawTransferForm() {
  const { facts } = account, admin = adminKey();
  for (const radio of transferForm.type) {
    set(radio, "disabled", radio.value === "PAYMENT" ? facts?.canTrade === false : Boolean(facts) && !admin);
  }
  if (facts && !admin && !isOperating()) transferForm.type.value = "PAYMENT";
  const type = transferForm.type.value, isPayment = type === "PAYMENT";
  show(byId("party"), isPayment ? "To account" : "Account");
  set(transferForm.party, "required", isPayment || !usualParty());
  set(transferForm.party, "placeholder", isPayment ? "" : usualParty());
  show(byId("send"), transferVerbs[type]);
  set(byId("send"), "ariaDisabled", String(!(isPayment ? facts?.canTrade : admin)));
  const signer = !facts ? "" : isPayment && isOperating() ? `from your own account, ${facts.uid}`
    : !admin ? "deposits need an admin key"
    : admin === demoAdminKey && !isPayment ? "as demo-0, the demo's admin" : "";
  show(byId("signer"), signer);
  set(byId("run-audit"), "hidden", !admin);

  const assets = facts?.rialto.ledgerAssets ?? [];
  showList(byId("assets"), assets, String, asset => new Option(asset));
}

/** Why the form cannot be sent; empty if it can. The node checks all of this again. */
function transferFlaw({ type, amount, party, id }) {
  if (!isDecimal(amount)) return "The amount must be a positive decimal number, such as 12.5.";
  if (isZero(amount)) return "The amount must be above 0.";
  if (decimalsOf(trimZeros(amount)) > 18) return "The amount may have at most 18 decimals.";
  if (!/^\d*$/.test(party)) return "An account is a whole number, such as 8.";
  if (type === "PAYMENT" && party === String(account.facts.uid)) return "Enter an account other than your own.";
  return new TextEncoder().encode(id).length > 36 ? "An id may have at most 36 bytes." : "";
}

async function sendTransfer() {
  if (isTransferring) return;
  if (connection === "gone") return noteTransfer("The node is unreachable. Open another node's page.", "bad");
  const obstacle = keyTrouble || (isFrozen() ? frozenNotice : "This API key lacks the permission.");
  if (byId("send").ariaDisabled === "true") return noteTransfer(obstacle, "bad");
  const fields = Object.fromEntries(["type", "amount", "asset", "party"].map(name =>
    [name, transferForm[name].value.trim()]));
  fields.id = transferForm.id.value;
  fields.party ||= usualParty();
  const flaw = transferFlaw(fields);
  if (flaw) return noteTransfer(flaw, "bad");

  const { party, ...parameters } = fields, isPayment = fields.type === "PAYMENT";
  parameters[isPayment ? "toAccount" : "account"] = party;
  // An admin's key must name the payer.
  if (isPayment && account.facts) parameters.account = account.facts.rialto.accountText;
  const state = account, name = unsettled.name();
  const wasUnsettled = Boolean(unsettled.use(storage => storage.getItem(name)));
  unsettled.use(storage => storage.setItem(name, JSON.stringify(fields)));
  isTransferring = true;
  noteTransfer("Waiting until the transfer is final…");
  let record, failure;
  try {
    record = await signedRequest("POST", "rialto/v1/transfers", parameters, { key: isPayment ? ownKey() : adminKey() });
  } catch (error) {
    [record, failure] = [error.data, error];
  }
  isTransferring = false;
  // Only the ledger's record settles an id. After any other answer, an earlier attempt may still have taken effect.
  const isUnknown = !record && (!failure.code || failure.code === -1007);
  if (record || !(isUnknown || wasUnsettled)) unsettled.use(storage => storage.removeItem(name));
  if (state !== account) return;
  if (record) transferForm.id.value = randomId();
  if (!failure) transferForm.amount.value = "";
  if (isUnknown) noteTransfer(unknownOutcome, "warn");
  else if (!failure && record.warnings) noteTransfer([tellTransfer(record), ...record.warnings].join(" "), "warn");
  else noteTransfer(record ? tellTransfer(record, failure) : explainTransfer(failure), failure ? "bad" : "good");
  loadTransfers();
  refreshOperator();
}

function explainTransfer(error) {
  if (error.code === -2015 && transferForm.type.value === "PAYMENT") return "Transfers need a key with trade scope.";
  if (error.message.includes("'asset'")) return "An asset name is up to 16 of A-Z 0-9 - . _ /, such as USD.";
  if (error.message.includes("'amount'")) return "The amount may be at most 10^20.";
  return /'(toA|a)ccount'/.test(error.message) ? "The account number is too large." : explain(error);
}

function tellTransfer({ id, type, amount, asset, account: from, toAccount, status, reason, repeated }, failure) {
  const money = formatMoney(amount, asset);
  const deed = {
    DEPOSIT: `deposit of ${money} to account ${from}`, WITHDRAWAL: `withdrawal of ${money} from account ${from}`,
    PAYMENT: `transfer of ${money} to account ${toAccount}`,
  }[type];
  if (failure?.message.startsWith("Another transfer")) return `Nothing moved: the id ${id} belongs to a ${deed}.`;
  if (status !== "DONE") return `The ${deed} was refused: ${reasonInWords(reason)}.`;
  return repeated ? `The ${deed} was already done under this id. Nothing moved again.` : `The ${deed} is final.`;
}

// Cancel-after

function drawCancelAfter() {
  const left = account.cancelTime - serverNow();
  const state = !account.facts ? "unknown" : !account.cancelTime ? "off" : left <= 0 ? "due"
    : `cancels all your orders in ${left < 120_000 ? `${Math.ceil(left / 1000)} s` : formatDuration(left)}`;
  show(byId("deadline"), state, account.cancelTime ? "warn" : "");
}

async function setCancelAfter(seconds) {
  if (!isDecimal(seconds) || decimalsOf(seconds) > 3 || isLess("86400", seconds)) {
    return noteOrder("Cancel-after must be 0 to 86400 seconds, with at most three decimals.", "bad");
  }
  const state = account;
  noteOrder("");
  try {
    const { cancelTime } = await signedRequest("POST", "rialto/v1/cancelAfter", { timeout: unitsOf(seconds, 3) });
    Object.assign(state, { cancelTime, cancelTimeSetAt: performance.now() });
  } catch (error) {
    noteOrder(explain(error), "bad");
  }
  drawNow(drawCancelAfter);
}

// The audit reads every balance, so it runs only on request.

async function runAudit() {
  if (isAuditing) return;
  isAuditing = true;
  byId("audit").hidden = false;
  drawAudit(["working…", "badge"], "", []);
  byId("audit").scrollIntoView({ block: "nearest" });
  try {
    const { time, conserved, assets } = await signedRequest("GET", "rialto/v1/audit", {}, { key: adminKey() });
    const verdict = !assets.length ? ["no assets yet", "badge"]
      : conserved ? ["all money is accounted for", "badge good"] : ["the ledger does not balance", "badge bad"];
    const advice = conserved ? "" : " Run `rialto findings`, and audit another node.";
    drawAudit(verdict, `Final balances at ${formatTime(time)}.${advice}`, assets);
    byId("audit").scrollIntoView({ block: "nearest" });
  } catch (error) {
    drawAudit(["not done", "badge warn"], explain(error), []);
  }
  isAuditing = false;
}

function drawAudit(verdict, remark, assets) {
  show(byId("audit-verdict"), ...verdict);
  show(byId("audit-facts"), remark);
  showList(byId("audit-assets"), assets, ({ asset }) => asset, () => fromTemplate("audited"), (row, sums) => {
    const [name, result, ...numbers] = row.cells;
    const wrong = sums.wrongAccounts ? `; ${formatCount(sums.wrongAccounts)} inconsistent accounts` : "";
    show(name, sums.asset);
    show(result.firstChild, ...sums.conserved ? ["conserved", "badge good"] : [`not conserved${wrong}`, "badge bad"]);
    ["supply", "free", "locked", "needed"].forEach((field, i) => show(numbers[i], formatExact(sums[field])));
    show(numbers.at(-1), formatCount(sums.accounts));
  });
}
