/**
 * The sections for moves and events.
 *
 * @module
 */
import { describeHeld, progressOf, toneOf } from "../core/reading.ts";
import { counted, duration } from "../core/words.ts";
import type { MoveStatus, Status } from "../status.ts";
import { type Markup, markup, time } from "./markup.ts";

/** The moves in progress. */
export function moves({ moves, rebalance, pausedForMs, held }: Status): Markup {
  const count = rebalance &&
    markup`<small>${rebalance.done} of ${counted(rebalance.total, "replica")} done</small>`;
  const whole = rebalance &&
    markup`<progress aria-label="All replicas" max="${rebalance.total}" value="${rebalance.done}"></progress>`;
  const pause = pausedForMs !== undefined &&
    markup`<p class="warn">Paused for ${duration(pausedForMs)} more, except for repairs.</p>`;
  const holds = describeHeld(held).map((text) => markup`<p class="plain">${text}</p>`);
  return markup`<div class="head"><h2>Moves</h2>${count}</div><div>${whole}${pause}${holds}</div>
${list("Moves under way", moves.map(move), "Nothing is moving.")}`;
}

function move(one: MoveStatus): Markup {
  const { partition, from, to, progress } = one;
  const bar = progress !== undefined &&
    markup`<progress aria-label="Partition ${partition}"
value="${progress.toFixed(3)}"></progress>`;
  return markup`<li><i class="moving" data-p="${partition}">${partition}</i>
<span><bdi>${from ?? "new replica"}</bdi> → <b>${to}</b></span>
<small>${progressOf(one)}</small>${bar}</li>`;
}

/** The last events, the latest first. */
export function events({ events }: Status): Markup {
  const items = events.toReversed().map(({ atMs, type, text }) => {
    const tone = toneOf(type === "healthChange" ? text.split(" ")[0]! : type);
    return markup`<li>${time(atMs)}<span class="dot ${tone}"></span><span>${text}</span></li>`;
  });
  return markup`<div class="head"><h2>Events</h2></div>
${list("Events, the latest first", items, "Nothing has happened yet.")}`;
}

function list(label: string, items: readonly Markup[], ifEmpty: string): Markup {
  if (items.length === 0) return markup`<p class="plain">${ifEmpty}</p>`;
  return markup`<ol class="scroll" tabindex="0" aria-label="${label}">${items}</ol>`;
}
