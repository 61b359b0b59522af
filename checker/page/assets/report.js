// Starts the page that `--html` writes, with a menu if it holds several runs.

const runs = JSON.parse(byId("data").textContent);
if (runs.length > 1) {
  const options = runs.map((run) => html("option", {}, clipped(`${run.name}: ${run.verdict}`, 200)));
  const onchange = (event) => showRun(runs[event.target.selectedIndex]);
  byId("tools").append(html("select", { "aria-label": "Run", onchange }, options));
}
showRun(runs[0]);
