// Sends the explorer's commands (see interactive/server.py). One runs at a time, and a click meanwhile does nothing.

const SIGN_DELAY_MS = 300; // A quicker command shows no sign of work.
const progress = html("output", { id: "progress" });
const cancelCommand = () => running.command?.abort();
const workSign = html(
  "div",
  { id: "work", hidden: "" },
  html("progress", { "aria-label": "Working" }),
  progress,
  html("button", { onclick: cancelCommand }, "Cancel"),
);
/** The AbortController of the user's command, or null. */
const running = { command: null };

/** Send a request, and return the reply. Any failure is a reply with an `error`, and a cancelled request has none. */
async function send(command, request, signal, onProgress = () => {}) {
  try {
    const options = { method: "POST", body: JSON.stringify(request), signal };
    const response = await fetch(`/${command}${location.search}`, options);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let pending = "";
    let last;
    for (let chunk; !(chunk = await reader.read()).done; ) {
      const lines = (pending + chunk.value).split("\n");
      pending = lines.pop();
      if (lines.length) last = JSON.parse(lines.at(-1));
      if (last?.progress) onProgress(last.progress);
    }
    if (!last || "progress" in last) throw new Error("its reply ends early");
    return last;
  } catch (error) {
    return signal?.aborted ? null : { error: `The server does not answer: ${error.message}` };
  }
}

/** Send a command of the user, with a sign of work and a way to cancel it. */
async function sendCommand(command, request) {
  running.command = new AbortController();
  replace(progress, "Working…");
  const sign = setTimeout(() => (workSign.hidden = false), SIGN_DELAY_MS);
  const reply = await send(command, request, running.command.signal, (status) => replace(progress, status));
  clearTimeout(sign);
  workSign.hidden = true;
  running.command = null;
  return reply;
}
