// Lists the steps of a run, with the diagram beside them.

function stepTitle(run, index) {
  const step = run.steps[index];
  return step.action ?? (index || run.omitted ? "stuttering" : "initial state");
}

function stepSummary(run, index) {
  const step = run.steps[index];
  if (step.kind === "refused") return "refused: the specification does not allow this event";
  if (step.kind === "loop") return `back to state ${run.omitted + run.loop + 1}, for ever`;
  if (!index) return run.omitted ? `${run.omitted} earlier states are not shown` : "";
  return (step.kind === "silent" ? "not logged;  " : "") + clipped(changesText(run.values, step, 50), 200);
}

/** Fill the timeline, and return a function that highlights one step and scrolls to it. */
function showTimeline(run, onSelect) {
  const layout = diagramLayout(run);
  const rows = run.steps.map((step, index) =>
    html(
      "div",
      {
        class: `row ${step.kind}${index && run.diagram?.actors[index] === null && step.kind === "step" ? " quiet" : ""}`,
        id: `step-${index}`,
        role: "option",
        onclick: () => onSelect(index),
      },
      html("span", { class: "number" }, step.number),
      html("span", {}, html("b", {}, clipped(stepTitle(run, index), 100)), argumentsText(run.values, step, 50)),
      html("span", { class: "summary" }, stepSummary(run, index)),
    ),
  );
  const heads = (run.diagram?.lines ?? []).map(({ name }, line) => {
    const head = html("span", { title: clipped(name, 200) }, clipped(name, 40));
    Object.assign(head.style, { left: `${layout.x(line) - layout.gap / 2}px`, width: `${layout.gap}px` });
    return head;
  });
  const { picture, arrowsAt } = drawDiagram(run, layout);
  const list = html("div", { class: "rows", role: "listbox", tabindex: 0, "aria-label": "Steps" }, rows, picture);
  replace(byId("timeline"), heads.length && html("div", { class: "heads" }, heads), list);
  byId("timeline").style.setProperty("--indent", `${layout.width}px`);
  replace(byId("legend"), legend(run.diagram), html("span", { class: "keys dim" }, "j k or ↓ ↑ step"));
  let current = 0;
  return (index) => {
    for (const [step, isOn] of [[current, false], [index, true]]) {
      rows[step].setAttribute("aria-selected", isOn);
      for (const element of arrowsAt[step]) element.classList.toggle("current", isOn);
    }
    current = index;
    list.setAttribute("aria-activedescendant", rows[index].id);
    rows[index].scrollIntoView({ block: "nearest" });
  };
}
