/**
 * All partitions: a map that shows which need attention, and a table with leaders, replicas and tokens.
 *
 * @module
 */
import { type Condition, conditionsOf } from "../core/reading.ts";
import type { Status } from "../status.ts";
import { legend, type Markup, markup } from "./markup.ts";

const MEANINGS: Readonly<Record<Condition, string>> = {
  whole: "fully replicated",
  moving: "moving",
  short: "served, with too few replicas",
  leaderless: "no leader",
};
/** With more partitions the map has no numbers. */
const MAX_NUMBERED = 256;

/** The script fills `#chosen` from the row of the partition that is chosen in the map. */
export function partitions(status: Status): Markup {
  const cells = conditionsOf(status).map((
    condition,
    id,
  ) => markup`<i role="option" id="p${id}" data-p="${id}" class="${condition}"
title="${MEANINGS[condition]}">${id}</i>`);
  const rows = status.partitions.map(({ id, leader = "nobody", token = "–", replicas, behind }) => {
    const names = [...replicas, ...behind.map((name) => `${name} (behind)`)].join(", ") ||
      "none";
    return markup`<tr><td>${id}<td>${leader}<td>${names}<td>${token}</tr>`;
  });
  const labels = ["Partition", "Leader", "Replicas", "Token"];
  const fields = labels.map((label) => markup`<div><dt>${label}</dt><dd>–</dd></div>`);
  return markup`<div class="head"><h2>Partitions</h2>${legend(MEANINGS)}</div>
<div id="map" class="${cells.length > MAX_NUMBERED && "dense"}" role="listbox" tabindex="0"
aria-label="Partitions: choose one with the arrow keys">${cells}</div>
<dl id="chosen" aria-live="polite" data-kept>${fields}</dl>
<details><summary>All leaders, replicas and tokens</summary>
<div class="scroll" tabindex="0" role="group" aria-label="All partitions"><table>
<thead><tr>${labels.map((label) => markup`<th>${label}</th>`)}</tr></thead>
<tbody id="rows">${rows}</tbody></table></div></details>`;
}
