// The picture of the cluster: its nodes on a ring, with their books, gossip links, join mutex and damage.

const ringRadius = 132;
/** Larger clusters leave no room for a second line at each node, or for any text. */
const remarkedNodesMax = 12;
const namedNodesMax = 32;
/** A repair takes a moment. Its incident stays in the picture long enough to be read. */
const damageShownMilliseconds = 60_000;
const bookHues = [255, 55, 160, 325, 100, 205];

const namesOf = members => members.map(({ name }) => name).join(", ");
const letterOf = group => group === null ? "?" : group < 26 ? String.fromCharCode(65 + group) : String(group + 1);

function setAttributes(target, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (target.getAttribute(name) !== String(value)) target.setAttribute(name, value);
  }
}

/** The colour follows the gateway's number for a book, because the hash itself changes with every order. */
function showBook(target, label, group) {
  setAttributes(target, { "data-book": group ?? "", style: `--hue: ${bookHues[group % bookHues.length]}` });
  show(label, letterOf(group));
}

/** Whether a node's checkpoint fails to tell its book from the others, as on a side of a cut without a majority. */
function showsPresentHash({ book_group, book_hash, verdict }) {
  const others = cluster.members.filter(other => other.book_hash && other.book_group !== book_group);
  return verdict !== "differs" && others.some(other => verdict === "behind" || other.book_hash === book_hash);
}

/** A node's most urgent incident, while that is open or recent. */
const damageOf = ({ name }) => detailedVerdict().incidents
  .find(({ node, open, until_ms }) => node === name && (open || serverNow() - until_ms < damageShownMilliseconds));

function drawPicture() {
  if (!cluster) return;
  const count = cluster.members.length, radius = Math.min(22, 2.6 * ringRadius / count);
  const places = new Map(cluster.members.map(({ name }, index) => {
    const angle = 2 * Math.PI * (index + 0.5) / count, reach = count > 1 ? ringRadius : 0;
    const outX = Math.sin(angle), outY = -Math.cos(angle);
    return [name, { x: outX * reach, y: outY * reach, outX, outY, radius }];
  }));
  showList(byId("nodes"), cluster.members, ({ name }) => name, () => fromTemplate("node").firstChild,
    (node, member) => drawNode(node, member, places.get(member.name)));
  drawLines(byId("links"), gossipLinks(), places, radius);
  drawLines(byId("hops"), tracedNodes().map(({ from, name }) => ({ from, to: name })), places, radius + 4);
  drawStrip();
  drawBooks();
  drawMutex();
  drawDamage();
}

/** Lists each link once. */
function gossipLinks() {
  const peers = new Map(cluster.members.map(({ name, gossips_to }) => [name, gossips_to ?? []]));
  return [...peers].flatMap(([from, all]) => all.map(to => ({ from, to, isOneSided: !peers.get(to)?.includes(from) })))
    .filter(({ from, to, isOneSided }) => isOneSided || from < to);
}

/** Each line ends `gap` short of the centres of its nodes. */
function drawLines(parent, lines, places, gap) {
  const known = lines.filter(({ from, to }) => from !== to && places.has(from) && places.has(to));
  const create = () => document.createElementNS(parent.namespaceURI, "line");
  showList(parent, known, ({ from, to }) => [from, to], create, (line, { from, to, isOneSided }) => {
    const start = places.get(from), end = places.get(to);
    const share = Math.min(gap / Math.hypot(end.x - start.x, end.y - start.y), 0.45);
    const dx = (end.x - start.x) * share, dy = (end.y - start.y) * share;
    setAttributes(line, { x1: start.x + dx, y1: start.y + dy, x2: end.x - dx, y2: end.y - dy });
    line.classList.toggle("one-sided", Boolean(isOneSided));
  });
}

function drawNode(node, member, { x, y, outX, outY, radius }) {
  const [title, disc, letter, name, remark, mutex, damage] = node.children;
  const [word, tone] = conditionOf(member), { holder, last_holder } = cluster.join_mutex;
  setAttributes(node, {
    transform: `translate(${x} ${y})`, "data-name": member.name, "data-damaged": Boolean(damageOf(member)),
    "data-mutex": member.name !== (holder ?? last_holder) ? "" : holder ? "holds" : "held",
  });
  showBook(node, letter, member.book_group);
  const peers = member.gossips_to?.length ? `; gossips to ${member.gossips_to.join(", ")}` : "";
  show(title, `${member.name}: ${word}${peers}`);
  setAttributes(disc, { r: radius });
  setAttributes(letter, { "font-size": Math.min(17, radius * 1.1) });
  for (const [mark, side] of [[mutex, 1], [damage, -1]]) {
    // The marks sit on either side of the name.
    const angle = Math.atan2(-outY, -outX) + side * 1.9;
    const left = Math.cos(angle) * (radius + 3), top = Math.sin(angle) * (radius + 3);
    setAttributes(mark, { transform: `translate(${left} ${top}) scale(${radius < 20 ? 0.7 : 1})` });
  }

  const count = cluster.members.length, arrival = tone !== "bad" && arrivalAt(member)?.arrived_ms;
  const text = count > remarkedNodesMax ? "" : arrival ? sinceFirstArrival(arrival) : word === "up" ? "" : word;
  const place = {
    x: outX * (radius + 9), y: outY * (radius + (text ? 22 : 13)),
    "text-anchor": Math.abs(outX) < 0.3 ? "middle" : outX > 0 ? "start" : "end",
  };
  show(name, count > namedNodesMax ? "" : shortened(member.name));
  setAttributes(name, { ...place, dy: text ? "-.6em" : 0 });
  show(remark, text);
  setAttributes(remark, { ...place, dy: ".6em", class: arrival ? "" : tone });
}

function drawBooks() {
  const books = [];
  for (const member of cluster.members) if (member.book_hash) (books[member.book_group] ??= []).push(member);
  const create = () => element("p", "", element("i", "book"), element("span"), element("small"));
  showList(byId("books"), books, ([{ book_group }]) => book_group, create, (row, members) => {
    const [swatch, names, hash] = row.children, [first] = members, isPresent = showsPresentHash(first);
    const field = isPresent ? "present_book_hash" : "book_hash";
    const where = members.every(member => member[field] === first[field]) ? "" : ` at ${first.name}`;
    showBook(swatch, swatch, first.book_group);
    show(names, namesOf(members));
    show(hash, `${isPresent ? "tentative book" : "book"} ${first[field].slice(0, 8)}${where}`);
  });
}

function drawMutex() {
  const { holder, last_holder, grants_total } = cluster.join_mutex;
  const joins = `${formatCount(grants_total)} ${grants_total === 1 ? "join" : "joins"} so far.`;
  show(byId("mutex"), holder ? `${holder} holds the mutex while it joins.`
    : last_holder ? `Free. ${last_holder} held it last; ${joins}`
    : grants_total ? `Free; ${joins}` : "Free. A new node holds the mutex briefly while it joins.");
}

function drawDamage() {
  const create = () => element("div", "", element("h3", "bad"), element("p"), element("p"));
  showList(byId("damage"), cluster.members.map(damageOf).filter(Boolean), ({ node }) => node, create,
    ({ children: [title, cause, effect] }, incident) => {
      const kind = incident.reason === "lost_data" ? "Lost data" : "Corruption";
      show(title, `◆ ${kind} at ${incident.node}: ${incident.open ? "not repaired" : "repaired"}`);
      show(cause, `Cause: ${incident.cause}`.replace("Cause: unknown", "Cause unknown"));
      show(effect, `Effect: ${incident.effect}`);
    });
}
