// Draws the space-time diagram and the loop of a lasso. Time runs downwards, one row for each step.

const ROW = 36;
const TYPE_COLOURS = 8;
const rowY = (step) => (step + 0.5) * ROW;

/** Return the horizontal layout: the distance between lines, the position of each, and the total width. */
function diagramLayout(run) {
  const count = run.diagram?.lines.length ?? 0;
  const margin = run.loop === null ? 8 : 30;
  const gap = Math.max(40, Math.min(92, 340 / Math.max(count, 1)));
  return { gap, x: (line) => margin + (line + 0.5) * gap, width: margin + count * gap };
}

const messageTypes = (diagram) => [...new Set(diagram.messages.map((message) => message.type))];

function coloured(element, types, type) {
  element.style.color = `var(--type-${types.indexOf(type) % TYPE_COLOURS})`;
  return element;
}

/** Draw an arrow that stops short of the event at its end. A lost message ends in a cross. */
function arrow(x1, y1, x2, y2, style) {
  const length = Math.hypot(x2 - x1, y2 - y1);
  const [x, y] = [x2 - ((x2 - x1) * 6) / length, y2 - ((y2 - y1) * 6) / length];
  const cross = `M${x - 3} ${y - 3}l6 6m0 -6l-6 6`;
  const end = style.includes("lost") ? svg("path", { d: cross }) : arrowTip(x1, y1, x, y);
  return svg("g", { class: `arrow ${style}` }, svg("path", { class: "shaft", d: `M${x1} ${y1}L${x} ${y}` }), end);
}

/** Return the arrows of a message, each with the steps that it belongs to. One that nobody reads ends halfway. */
function messageArrows(run, message, { x, gap }) {
  const [x1, y1] = [x(message.sender), rowY(message.step)];
  const arrows = message.receipts
    .filter((step) => run.diagram.actors[step] !== message.sender)
    .map((step) => [arrow(x1, y1, x(run.diagram.actors[step]), rowY(step), run.steps[step].kind), step]);
  if (message.receipts.length || message.addressee === message.sender) return arrows;
  const lines = message.addressee === null ? 0.6 : message.addressee - message.sender;
  const style = message.lost === null ? "unread" : "unread lost";
  return [[arrow(x1, y1, x1 + lines * gap * 0.62, y1 + ROW * 0.55, style), message.lost]];
}

function lasso(run) {
  const [top, bottom] = [run.loop < 0 ? 0 : rowY(run.loop), rowY(run.steps.length - 1)];
  const shape = `M28 ${bottom}H18q-9 0 -9 -9V${top + 9}q0 -9 9 -9H22`;
  return svg("g", { class: "lasso" }, svg("path", { d: shape }), arrowTip(0, top, 29, top));
}

/** Return the picture, and for each step the arrows that begin or end there. */
function drawDiagram(run, layout) {
  const { diagram, steps } = run;
  const height = steps.length * ROW;
  const picture = svg("svg", { class: "diagram", width: layout.width, height, "aria-hidden": "true" });
  const arrowsAt = steps.map(() => []);
  if (run.loop !== null) picture.append(lasso(run));
  if (!diagram) return { picture, arrowsAt };
  for (const [line, role, first, last] of diagram.bands) {
    const [y, end] = [first ? rowY(first) : 0, Math.min(height, rowY(last + 1))];
    picture.append(svg("rect", { class: `band ${role}`, x: layout.x(line) - 8, y, width: 16, height: end - y, rx: 5 }));
  }
  diagram.lines.forEach(({ value }, line) => {
    picture.append(svg("path", { class: value === null ? "lane other" : "lane", d: `M${layout.x(line)} 0V${height}` }));
  });
  const types = messageTypes(diagram);
  for (const message of diagram.messages) {
    for (const [element, step] of messageArrows(run, message, layout)) {
      picture.append(coloured(element, types, message.type));
      arrowsAt[message.step].push(element);
      arrowsAt[step]?.push(element);
    }
  }
  diagram.actors.forEach((line, step) => {
    if (line === null) return;
    const [cx, cy] = [layout.x(line), rowY(step)];
    if (diagram.restarts.includes(step)) {
      picture.append(svg("path", { class: "event restart", d: `M${cx} ${cy - 8}l8 8l-8 8l-8 -8Z` }));
    } else picture.append(svg("circle", { class: `event ${steps[step].kind}`, cx, cy, r: 5 }));
  });
  return { picture, arrowsAt };
}

function legend(diagram) {
  const note = (text) => html("span", { class: "dim" }, text);
  if (!diagram) return [note("No diagram could be inferred: see --processes.")];
  const origin = diagram.inferredFrom?.join(", ");
  const types = messageTypes(diagram);
  const sample = (type) => html("span", {}, coloured(html("i", { class: "type" }), types, type), clipped(type, 40));
  const roles = [...new Set(diagram.bands.map((band) => band[1]))];
  return [
    ...types.slice(0, 2 * TYPE_COLOURS).map(sample),
    ...roles.map((role) => html("span", {}, html("i", { class: `band ${role}` }), role)),
    diagram.restarts.length && html("span", {}, html("span", { class: "old" }, "◆ "), "restart"),
    origin && note(`Arrows are inferred from ${clipped(origin, 60)}.`),
    origin === "" && note("No messages could be inferred: see --messages."),
  ];
}
