// Shows a value as a tree that folds. Children are built only when a node is opened, and a page at a time.

const INLINE_LENGTH = 60;
const PAGE_LENGTH = 40;
const openPaths = new Set(); // The nodes that the user opened stay open in other steps.

/** Build the tree of a value. It is marked if it differs from `before`; pass the value itself to mark nothing. */
function valueTree(values, index, before, path, label = "", width = INLINE_LENGTH) {
  const entry = values[index];
  const mark = index === before ? "" : " changed";
  const key = label && html("span", { class: "key" }, label);
  const text = valueText(values, index, width + 1);
  const isAtom = typeof entry === "string";
  if (text.length <= width && (isAtom ? entry === text : !text.endsWith("…"))) {
    return html("div", {}, key, html("span", { class: `value${text[0] === '"' ? " string" : ""}${mark}` }, text));
  }
  const size = isAtom ? `${entry.length} characters` : `${entry[0]} of ${entry[1].length}`;
  const preview = html("span", { class: `preview${mark}` }, text);
  const summary = html("summary", {}, key, preview, html("span", { class: "size" }, size));
  const node = html("details", { class: "value" }, summary);
  function addChildren() {
    if (node.children.length > 1) return;
    const children = node.appendChild(html("div", { class: "children" }, isAtom && entry));
    if (!isAtom) addPage(children, values, index, before, path, 0);
  }
  node.addEventListener("toggle", () => {
    openPaths[node.open ? "add" : "delete"](path);
    if (node.open) addChildren();
  });
  if (openPaths.has(path)) {
    node.open = true;
    addChildren();
  }
  return node;
}

function addPage(parent, values, index, before, path, first) {
  const [kind, items, keys] = values[index];
  const old = values[before]?.[0] === kind ? values[before] : [kind, [], []];
  const identities = (entry) => (kind === "sequence" ? entry[1].map((_, k) => k) : (entry[2] ?? entry[1]));
  const earlier = new Map(identities(old).map((identity, k) => [identity, old[1][k]]));
  const own = identities(values[index]);
  const end = Math.min(items.length, first + PAGE_LENGTH);
  for (let k = first; k < end; k++) {
    const name = keys ? valueText(values, keys[k], INLINE_LENGTH) : `${k + 1}`;
    const label = kind === "set" ? "" : `${kind === "record" ? name.replaceAll('"', "") : name}: `;
    parent.append(valueTree(values, items[k], earlier.get(own[k]), `${path}/${label || own[k]}`, label));
  }
  if (end === items.length) return;
  const more = html("button", {}, `Show more of the other ${items.length - end}`);
  more.addEventListener("click", () => {
    addPage(parent, values, index, before, path, end);
    more.remove();
    (parent.querySelector(":scope > button") ?? parent.previousSibling).focus({ preventScroll: true });
  });
  parent.append(more);
}
