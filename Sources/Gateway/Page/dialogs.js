// The dialogs: a confirmation, and the download of a statement.

const statementMillisecondsMax = 10 * 60_000;
const dayMilliseconds = 86_400_000;

/** Resolves to whether the user has pressed the button named `verb`. */
function confirmed(question, consequences, verb) {
  const dialog = byId("confirmation");
  // The event `close` comes late, so the last question's may still be on its way. It must not answer this one.
  dialog.onclose?.();
  show(byId("question"), question);
  show(byId("consequences"), consequences);
  show(byId("confirm"), verb);
  byId("confirm").onclick = () => dialog.close("yes");
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise(resolve => dialog.onclose = () => dialog.open || resolve(dialog.returnValue === "yes"));
}

/** Runs one task of a form at a time. The form's note shows the text that the task returns, or its error. */
async function runTask(noteId, task) {
  const note = byId(noteId);
  if (note.isBusy) return;
  note.isBusy = true;
  show(note, "Working…", "note");
  try {
    // Sentences after the first are warnings.
    const sentences = [await task() ?? ""].flat();
    show(note, sentences.join(" "), sentences.length > 1 ? "note warn" : "note good");
  } catch (error) {
    show(note, explainTask(error), "note bad");
  }
  note.isBusy = false;
  if (note.textContent) note.scrollIntoView({ block: "nearest" });
}

/** Asks, and then runs the task. While the form is busy it does not ask, because `runTask` would drop the answer. */
async function runConfirmedTask(noteId, question, consequences, verb, task) {
  if (!byId(noteId).isBusy && await confirmed(question, consequences, verb)) runTask(noteId, task);
}

const explainTask = error => [-1007, -1022].includes(error.code) ? explain(error) : error.message;

function offerStatement(number, key) {
  show(byId("statement-title"), `Statement of account ${number}`);
  show(byId("statement-note"), "");
  byId("period").onsubmit = event => {
    event.preventDefault();
    runTask("statement-note", () => downloadStatement(number, key));
  };
  byId("statement").showModal();
}

async function downloadStatement(number, key) {
  const { first, last } = byId("period").elements;
  if (last.valueAsNumber < first.valueAsNumber) throw new Error("The last day is before the first.");
  const until = last.valueAsNumber + dayMilliseconds;
  const period = { ...first.value && { since: first.value }, ...until < serverNow() && { until } };
  const query = await sign({ account: number, format: "csv", ...period }, key);
  const options = { headers: { "X-MBX-APIKEY": key.name }, isFile: true };
  const href = URL.createObjectURL(await request(`rialto/v1/statement?${query}`, options, statementMillisecondsMax));
  const download = `${["statement", number, first.value, last.value].filter(Boolean).join("-")}.csv`;
  Object.assign(element("a"), { href, download }).click();
  setTimeout(URL.revokeObjectURL, 60_000, href);
  return `Downloaded ${download}.`;
}
