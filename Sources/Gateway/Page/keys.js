// The operator's list of API keys, and the form that adds one. Only a secure cluster keeps keys.

const keysShown = 100;
const keyKinds = { hmac: "secret", ed25519: "Ed25519", rsa: "RSA" };

/** The list may be long, so it is loaded only at first, after a change, and on request. */
async function loadKeys(state = operator) {
  try {
    state.keys = (await adminRequest("GET", "keys")).keys;
    state.troubles.keys = "";
  } catch (error) {
    state.troubles.keys = explainTask(error);
  }
  drawNow(drawKeys);
}

/** A change that no majority has stored is in force all the same. Its answer comes as the `data` of an error. */
const changeKeys = (method, body) => sendChange(byId("add-key"), method, "keys", {}, { body }).catch(error => {
  if (error.code !== -1007 || !error.data) throw error;
  return { ...error.data, warning: error.message };
}).finally(loadKeys);

/** Throws the text if it has a warning, so that the note does not look like a success. */
function tellKeyChange(done, { lacking, warning }) {
  const text = done + (lacking?.length ? ` The change has not reached these nodes yet: ${lacking.join(", ")}.` : "");
  if (warning) throw new Error(`${text} ${warning}`);
  return text;
}

const addKey = (state = operator) => runTask("keys-note", async () => {
  const form = byId("add-key"), data = new FormData(form);
  if (!data.has("scopes")) throw new Error("Choose at least one scope.");
  const fields = ["label", "account", "scopes", "publicKey"].map(name => [name, data.getAll(name).join().trim()]);
  const body = Object.fromEntries(fields.filter(([, value]) => value));
  if (body.publicKey?.includes("PRIVATE KEY")) {
    throw new Error("That is a private key, so it was not sent. Paste the output of `openssl pkey -pubout -in FILE`.");
  }
  const added = await changeKeys("POST", body);
  if (state !== operator) return;
  form.reset();
  byId("new-key").hidden = false;
  byId("new-key-name").value = added.key;
  byId("new-key-secret").value = added.secret ?? "";
  byId("new-key-secret").parentElement.hidden = !added.secret;
  byId("new-key-name").focus();
  return tellKeyChange(`Added ${added.label} for account ${added.account}.`, added);
});

function forgetNewKey() {
  byId("new-key").hidden = true;
  byId("new-key-name").value = byId("new-key-secret").value = "";
}

function removeKey({ key, label, account: number }) {
  const name = label ?? key, own = key === ownKey().name ? " This page is using that key." : "";
  const consequences = `The key is revoked permanently. The orders of account ${number} stay open.${own}`;
  runConfirmedTask("keys-note", `Remove the key ${name}?`, consequences, "Remove", async () => {
    const answer = await changeKeys("DELETE", { key });
    if (byId("new-key-name").value === key) forgetNewKey();
    byId("key-filter").focus();
    return tellKeyChange(`Removed ${name}.`, answer);
  });
}

function drawKeys() {
  const trouble = operator.troubles.keys ?? "Loading…", wanted = byId("key-filter").value.trim();
  show(byId("no-keys"), trouble);
  set(byId("no-keys"), "hidden", !trouble);
  for (const id of ["key-tasks", "key-filter"]) set(byId(id), "hidden", Boolean(trouble));
  const found = operator.keys.filter(({ key, label, account: number, fingerprint }) =>
    (label ?? "").includes(wanted) || [key, String(number), fingerprint].includes(wanted));
  const shown = found.toSorted((one, other) => other.createTime - one.createTime).slice(0, keysShown);
  show(byId("key-count"), trouble ? "" : `${shown.length} of ${formatCount(operator.keys.length)}`);
  showList(byId("key-list"), shown, ({ key }) => key, row => {
    const name = row.label ?? row.key;
    const facts = [`account ${row.account}`, row.scopes.join(", "), keyKinds[row.kind], row.fingerprint, row.comment];
    const remove = { ariaLabel: `Remove ${name}`, onclick: () => removeKey(row) };
    return element("li", "", element("b", "", name), element("small", "", facts.filter(Boolean).join(" · ")),
      Object.assign(element("button", "", "Remove…"), remove));
  });
}
