/**
 * Pausing and resuming a queue, and listing and retrying its failed tasks. The page has no rights of
 * its own: it asks for the cluster's secret, and keeps it only while its dialog is open. It does so
 * only in a secure context, which is HTTPS or loopback.
 *
 * @module
 */
import { type Markup, markup } from "./markup.ts";

/** Opens the dialog that pauses or resumes a queue. */
export function pauseButton(queue: string, isPaused: boolean | undefined): Markup {
  const verb = isPaused ? "Resume" : "Pause";
  return button(queue, verb, `${verb} ${queue}`);
}

/** Opens the dialog that lists a queue's failed tasks. */
export function failedButton(queue: string): Markup {
  return button(queue, "Failed tasks", `Failed tasks of ${queue}`);
}

/** The name is carried as JSON, since HTML would alter line breaks and null characters. */
function button(queue: string, verb: string, label: string): Markup {
  return markup`<button type="button" aria-label="${label}" data-verb="${verb}" data-queue="${
    JSON.stringify(queue)
  }">${verb}</button>`;
}

/** Outside the sections, so that updates do not touch it. */
export const ACTION_DIALOG: string = `<dialog id="confirm" aria-labelledby="question">
<form method="dialog">
<h2 id="question"></h2>
<label>Cluster secret <input id="secret" type="password" autocomplete="off" required></label>
<ul id="tasks" aria-label="Failed tasks"></ul>
<p id="outcome" role="status"></p>
<p id="refusal" class="bad" role="alert"></p>
<p><button id="send">Confirm</button> <button id="cancel" type="button">Close</button></p>
</form>
</dialog>`;

/** Part of the page's script. Text from tasks is only ever set as `textContent`. */
export const ACTION_SCRIPT: string = `
const REQUEST_TIMEOUT_MS = 10000;
let action;

function askForSecret(asks) {
  byId("secret").value = "";
  byId("secret").parentNode.style.display = asks && isSecureContext ? "" : "none";
  byId("send").hidden = !asks;
  byId("send").disabled = !isSecureContext;
}

addEventListener("click", ({ target }) => {
  const data = target.closest("[data-queue]")?.dataset;
  if (data === undefined) return;
  const { queue, verb } = action = { queue: JSON.parse(data.queue), verb: data.verb };
  byId("question").textContent = verb === "Failed tasks"
    ? "Failed tasks of the queue " + queue
    : verb + " the queue " + queue + "?";
  askForSecret(true);
  byId("tasks").replaceChildren();
  byId("outcome").textContent = "";
  byId("refusal").textContent = isSecureContext ? "" :
    "This needs the cluster's secret, which is not sent over plain HTTP. " +
    "Open the dashboard over HTTPS or at localhost, or use ck-cluster.";
  byId("confirm").showModal();
});

async function post(path, body, secret) {
  const url = new URL(location.href);
  url.pathname = url.pathname.replace(/[/]?$/, path);
  url.username = url.password = "";
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  try {
    const response = await fetch(url, {
      method: "POST",
      headers: { authorization: "Bearer " + encodeURIComponent(secret), "content-type": "application/json" },
      body: JSON.stringify(body),
      signal,
    });
    const { success, result, error } = await response.json().catch(() => signal.throwIfAborted() ?? {});
    if (success === true) return { result };
    if (response.status === 401) return { refusal: "The secret was not accepted." };
    return { refusal: "The request failed: " + (error ?? "unexpected response with status " + response.status) };
  } catch {
    const cause = signal.aborted
      ? "The request timed out after " + REQUEST_TIMEOUT_MS / 1000 + " s."
      : "The member did not respond.";
    return { refusal: cause + (path === "/failed-tasks" ? "" : " The change may have taken effect.") };
  }
}

// Calls back with the result, unless the request has failed or its dialog was closed.
async function send(button, path, body, secret, done) {
  const sent = action;
  button.disabled = true;
  byId("refusal").textContent = "";
  const { result, refusal } = await post(path, { queue: sent.queue, ...body }, secret);
  if (sent !== action) return;
  button.disabled = false;
  if (refusal === undefined) done(result);
  else byId("refusal").textContent = refusal;
}

function element(tag, textContent, className = "") {
  return Object.assign(document.createElement(tag), { textContent, className });
}

function taskRow({ id, key, error, attempts, failedMs }, secret) {
  const name = id + (key === undefined ? "" : " (key " + key + ")");
  const when = day.format(failedMs) + " " + clock.format(failedMs);
  const retry = Object.assign(element("button", "Retry"), { type: "button", ariaLabel: "Retry " + name });
  const row = element("li", "");
  row.append(
    element("b", name),
    element("bdi", error, "bad"),
    element("small", when + ", after " + attempts + (attempts === 1 ? " attempt" : " attempts")),
    retry,
  );
  retry.onclick = () => send(retry, "/retry-task", { id, key }, secret, (isRetried) => {
    row.remove();
    byId("outcome").textContent = name + (isRetried ? " is back in the queue." : " is no longer a failed task.");
    byId("cancel").focus();
  });
  return row;
}

byId("cancel").onclick = () => byId("confirm").close();
byId("confirm").onclose = () => {
  if (byId("confirm").open) return;
  action = undefined;
  byId("secret").value = "";
  byId("tasks").replaceChildren();
};
byId("confirm").onsubmit = (event) => {
  event.preventDefault();
  const secret = byId("secret").value;
  byId("secret").value = "";
  if (action.verb !== "Failed tasks") {
    const body = { paused: action.verb === "Pause" };
    return void send(byId("send"), "/pause-queue", body, secret, () => byId("confirm").close());
  }
  send(byId("send"), "/failed-tasks", {}, secret, ({ tasks, truncated }) => {
    askForSecret(false);
    byId("tasks").replaceChildren(...tasks.map((task) => taskRow(task, secret)));
    byId("outcome").textContent = tasks.length === 0 ? "No task has failed." :
      truncated ? "More have failed: ck-cluster queues failed lists them." : "";
    byId("cancel").focus();
  });
};
`;
