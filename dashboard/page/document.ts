/**
 * The page: one document, made of sections that are sent again when they change.
 *
 * @module
 */
import type { Status } from "../status.ts";
import { events, moves } from "./activity.ts";
import { inventorySections } from "./inventory.ts";
import { markup } from "./markup.ts";
import { members } from "./members.ts";
import { partitions } from "./partitions.ts";
import { ACTION_DIALOG } from "./queue_actions.ts";
import { SCRIPT } from "./script.ts";
import { STYLE } from "./style.ts";
import { findings, heading, summary } from "./summary.ts";

/** The HTML inside each section, by the id of its element. */
export function sectionsOf(status: Status): Readonly<Record<string, string>> {
  const hasPartitions = status.partitions.length > 0;
  const sections = {
    title: markup`${status.health.status} · ${status.clusterName}`,
    heading: heading(status),
    summary: summary(status),
    findings: findings(status),
    members: members(status),
    partitions: hasPartitions ? partitions(status) : "",
    moves: hasPartitions ? moves(status) : "",
    events: events(status),
    ...inventorySections(status),
  };
  return Object.fromEntries(Object.entries(sections).map(([id, html]) => [id, String(html)]));
}

/** Served at the page's own path, as a content security policy of `'self'` forbids inline code. */
export const ASSETS: ReadonlyMap<string, { readonly type: string; readonly text: string }> =
  new Map([
    ["script", { type: "text/javascript", text: SCRIPT }],
    ["style", { type: "text/css", text: STYLE }],
    ["icon", { type: "image/svg+xml", text: '<svg xmlns="http://www.w3.org/2000/svg"/>' }],
  ]);

/** The whole document. Its assets keep the query `search`, which may carry a login token. */
export function documentOf(
  sections: Readonly<Record<string, string>>,
  nonce: string,
  search: string,
): string {
  const urlOf = (asset: string) => markup`${search === "" ? "?" : `${search}&`}ck-asset=${asset}`;
  const card = (id: string) => `<section class="card" id="${id}">${sections[id]}</section>`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="robots" content="noindex">
<link rel="icon" href="${urlOf("icon")}">
<title id="title">${sections.title}</title>
<link rel="stylesheet" href="${urlOf("style")}">
</head>
<body>
<header>
<div id="heading">${sections.heading}</div>
<p id="link" class="dot" role="status">Not live</p>
<button id="pause" type="button" hidden>Pause</button>
</header>
<main>
<section id="summary">${sections.summary}</section>
${card("findings")}
<div class="columns">${card("rate")}${card("latency")}${card("memory")}</div>
${card("jobs")}
${card("queues")}
${card("bullmq")}
<div class="columns">${card("stores")}${card("locks")}${card("kinds")}</div>
${card("collections")}
${card("database")}
${card("members")}
<div class="columns">${card("partitions")}${card("moves")}${card("events")}</div>
</main>
${ACTION_DIALOG}
<script type="module" nonce="${nonce}" src="${urlOf("script")}"></script>
</body>
</html>
`;
}
