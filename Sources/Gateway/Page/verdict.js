// The cluster's verdict, at the top of the page. The gateway judges; the page only shows its words.

const differencesShownMax = 8;

/** As [word, tone]. A page that has lost its node knows nothing about the present. */
function verdictBadge() {
  if (!cluster || connection === "gone") return ["unknown", ""];
  return [cluster.verdict.kind, cluster.verdict.tone];
}

/** The verdict with its details, if the operator's view has loaded them. */
function detailedVerdict() {
  const isSame = field => String(operator.verdict?.[field]) === String(cluster.verdict[field]);
  return isOperating() && ["kind", "reason", "nodes", "since_ms", "until_ms", "summary"].every(isSame)
    ? operator.verdict : cluster.verdict;
}

/** The findings that an incident rests on. */
const evidenceOf = ({ findings }) => cluster.findings
  .filter(({ node, number }) => findings.some(source => source.node === node && source.number === number))
  .map(detailed);

function drawVerdict() {
  const [word, tone] = verdictBadge(), isKnown = word !== "unknown";
  const verdict = isKnown ? detailedVerdict() : { summary: "No node has answered.", incidents: [], parts: [] };
  const evidence = verdict.incidents.flatMap(evidenceOf);
  for (const id of ["health", "verdict"]) set(byId(id), "className", tone);
  for (const id of ["verdict-kind", "agreement"]) show(byId(id), word, `badge ${tone}`);
  show(byId("verdict-summary"), verdict.summary);
  const parts = verdict.parts.length ? verdict.parts : [{ ...verdict, summary: "" }];
  const sections = parts.map(part => ({ ...part, rows: [
    ["Cause", part.cause], ["Effect", part.effect],
    [["wrong", "repaired"].includes(part.kind) ? "Repair" : "Next", part.next],
  ] }));
  const differences = evidence.flatMap(({ node, details }) => details.map(line => `${node}: ${line}`));
  sections.push({ rows: [
    ["Difference", differences.slice(0, differencesShownMax).join("\n")],
    ["Not compared", verdict.not_compared?.join(", ")],
  ] });
  showList(byId("verdict-facts"), sections.filter(({ summary, rows }) => summary || rows.some(([, text]) => text)),
    () => "", () => element("section", "", element("h3"), element("dl")), drawSection);
  set(byId("verdict-withheld"), "hidden", !evidence.some(finding => finding.details_withheld));
}

function drawSection({ children: [title, list] }, { summary = "", tone = "", rows }) {
  show(title, summary, tone);
  showList(list, rows.filter(([, text]) => text), ([name]) => name,
    ([name]) => element("div", "", element("dt", "", name), element("dd")),
    (row, [, text]) => show(row.lastChild, text));
}

/** Every node with its book and its state, beside the verdict. */
function drawStrip() {
  const create = () => element("span", "", element("i", "book"), element("b"), element("small"));
  set(byId("strip").dataset, "size", cluster.members.length > remarkedNodesMax ? "large" : "small");
  showList(byId("strip"), cluster.members, ({ name }) => name, create, (node, member) => {
    const [swatch, name, state] = node.children, [word, tone] = conditionOf(member);
    setAttributes(node, { "data-damaged": Boolean(damageOf(member)), "data-tone": tone });
    set(node, "title", `${member.name}: ${word}`);
    showBook(swatch, swatch, member.book_group);
    show(name, shortened(member.name));
    // Passing states, such as "holds up", would shift the page every second.
    const isLasting = member.state !== "up" || word === "outvoted" || cluster.verdict.nodes.includes(member.name);
    show(state, isLasting && word !== "up" ? word : "", tone);
  });
}
