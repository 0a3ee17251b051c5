/**
 * Pausing and resuming a queue. The page has no rights of its own: it asks for the cluster's secret
 * each time, and sends an administrative request. It does so only in a secure context, which is
 * HTTPS or loopback.
 *
 * @module
 */
import { type Markup, markup } from "./markup.ts";

/** The name is carried as JSON, since HTML would alter line breaks and null characters. */
export function pauseButton(queue: string, isPaused: boolean | undefined): Markup {
  const verb = isPaused ? "Resume" : "Pause";
  return markup`<button type="button" aria-label="${verb} ${queue}" data-verb="${verb}" data-queue="${
    JSON.stringify(queue)
  }">${verb}</button>`;
}

/** Outside the sections, so that updates do not touch it. */
export const PAUSE_DIALOG: string = `<dialog id="confirm" aria-labelledby="question">
<form method="dialog">
<h2 id="question"></h2>
<label>Cluster secret <input id="secret" type="password" autocomplete="off" required></label>
<p id="refusal" class="bad" role="alert"></p>
<p><button id="send">Confirm</button> <button id="cancel" type="button">Close</button></p>
</form>
</dialog>`;

/** Part of the page's script. */
export const PAUSE_SCRIPT: string = `
let command;

addEventListener("click", ({ target }) => {
  const data = target.closest("[data-queue]")?.dataset;
  if (data === undefined) return;
  const queue = JSON.parse(data.queue);
  command = { queue, paused: data.verb === "Pause" };
  byId("question").textContent = data.verb + " the queue " + queue + "?";
  byId("secret").value = "";
  byId("secret").parentNode.style.display = isSecureContext ? "" : "none";
  byId("send").disabled = !isSecureContext;
  byId("refusal").textContent = isSecureContext ? "" :
    "This needs the cluster's secret, which is not sent over plain HTTP. " +
    "Open the dashboard over HTTPS or at localhost, or use ck-cluster.";
  byId("confirm").showModal();
});

async function send(body, secret) {
  const url = new URL(location.href);
  url.pathname = url.pathname.replace(/[/]?$/, "/pause-queue");
  url.username = url.password = "";
  const response = await fetch(url, {
    method: "POST",
    headers: { authorization: "Bearer " + encodeURIComponent(secret), "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  const { success, error } = await response.json().catch(() => ({}));
  if (success === true) return undefined;
  if (response.status === 401) return "The secret was not accepted.";
  return "The request failed: " + (error ?? "unexpected response with status " + response.status);
}

byId("cancel").onclick = () => byId("confirm").close();
byId("confirm").onsubmit = async (event) => {
  event.preventDefault();
  const sent = command;
  byId("send").disabled = true;
  const secret = byId("secret").value;
  byId("secret").value = "";
  const refusal = await send(sent, secret)
    .catch(() => "The member did not respond. The change may have taken effect.");
  if (sent !== command) return;
  byId("send").disabled = false;
  if (refusal === undefined) byId("confirm").close();
  else byId("refusal").textContent = refusal;
};
`;
