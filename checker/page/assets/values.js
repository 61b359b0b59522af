// Formats the values of a value table (see value_table.py) in TLA+ notation.

const BRACKETS = {
  set: ["{", ", ", "}"],
  sequence: ["<<", ", ", ">>"],
  record: ["[", ", ", "]"],
  function: ["(", " @@ ", ")"],
};

/** Format a value in at most `limit` characters. The time depends on the limit, not on the size of the value. */
function valueText(values, index, limit) {
  let text = "";
  function write(at) {
    const entry = values[at];
    if (typeof entry === "string") {
      text += entry.slice(0, limit + 1);
      return;
    }
    const [kind, items, keys] = entry;
    const [open, separator, close] = BRACKETS[kind];
    text += open;
    for (let k = 0; k < items.length && text.length <= limit; k++) {
      if (k) text += separator;
      if (kind === "record") text += `${values[keys[k]].slice(1, -1)} ↦ `;
      if (kind === "function") {
        write(keys[k]);
        text += " :> ";
      }
      write(items[k]);
    }
    text += close;
  }
  write(index);
  return clipped(text, limit);
}

/** Format a step's arguments as `(n1, 2)`. `labels` may map values to short texts that replace them. */
function argumentsText(values, step, limit, labels) {
  const texts = step.arguments.map(([, value]) => labels?.get(value) ?? valueText(values, value, limit));
  return texts.length ? `(${texts.join(", ")})` : "";
}

/** Summarise a step's changes on one line, with `limit` characters for each value. */
function changesText(values, step, limit, labels) {
  const change = ([path, before, after]) => {
    const sign = before === null ? "+" : after === null ? "−" : "=";
    const value = after ?? before;
    return `${clipped(path, limit)} ${sign} ${labels?.get(value) ?? valueText(values, value, limit)}`;
  };
  return step.changes.map(change).join(";  ");
}
