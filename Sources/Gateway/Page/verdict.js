// The cluster's verdict, at the top of the page. The gateway judges; the page only shows its words.

/** As [word, tone]. A page that has lost its node knows nothing about the present. */
function verdictBadge() {
  if (!cluster || connection === "gone") return ["unknown", ""];
  return [cluster.verdict.kind, cluster.verdict.tone];
}

/** The verdict with its details, if the operator's view has loaded them. */
function detailedVerdict() {
  const isSame = field => String(operator.verdict?.[field]) === String(cluster.verdict[field]);
  return isOperating() && ["kind", "reason", "nodes", "since_ms", "until_ms"].every(isSame)
    ? operator.verdict : cluster.verdict;
}

/** The findings that a verdict rests on. */
const evidenceOf = ({ findings = [] }) => cluster?.findings
  .filter(({ node, number }) => findings.some(source => source.node === node && source.number === number))
  .map(detailed) ?? [];

function drawVerdict() {
  const [word, tone] = verdictBadge(), isKnown = word !== "unknown";
  const verdict = isKnown ? detailedVerdict() : { summary: "No node has answered." }, evidence = evidenceOf(verdict);
  set(byId("verdict"), "className", tone);
  for (const id of ["verdict-kind", "agreement"]) show(byId(id), word, `badge ${tone}`);
  show(byId("verdict-summary"), verdict.summary);
  const rows = [
    ["Cause", verdict.cause], ["Effect", verdict.effect],
    [["wrong", "repaired"].includes(word) ? "Repair" : "Next", verdict.next],
    ["Difference", evidence.flatMap(({ node, details }) => details.map(line => `${node}: ${line}`)).join("\n")],
    ["Not compared", verdict.not_compared?.join(", ")],
  ];
  showList(byId("verdict-facts"), rows.filter(([, text]) => text), ([name]) => name,
    ([name]) => element("div", "", element("dt", "", name), element("dd")),
    (row, [, text]) => show(row.lastChild, text));
  set(byId("verdict-withheld"), "hidden", !evidence.some(finding => finding.details_withheld));
}
