/**
 * The top of the page: the cluster's health.
 *
 * @module
 */
import { describeDataSafety, liveReplicasOf } from "../core/data_safety.ts";
import { conditionsOf, findingsOf, type Tone, toneOf } from "../core/reading.ts";
import {
  bullmqNoticesOf,
  isFailing,
  kindNoticesOf,
  partialNoticesOf,
  queueNoticesOf,
} from "../core/inventory_words.ts";
import { counted, duration } from "../core/words.ts";
import type { Status } from "../status.ts";
import { type Markup, markup } from "./markup.ts";

/** The cluster is healthy again within seconds of a loss, long before an operator looks. */
const LOSS_SHOWN_MS = 24 * 60 * 60 * 1_000;

/** The names of the cluster and of the reporting member. */
export function heading({ clusterName, self, coordination }: Status): Markup {
  return markup`<h1>${clusterName || "Cluster"}</h1>
<p>as <b>${self}</b> sees it · ${coordination}</p>`;
}

/** The health with its reasons, and a few figures. */
export function summary(status: Status): Markup {
  const { health, members, partitions, controller, evicted = [] } = status;
  const failing = status.inventory?.jobs.filter(isFailing).length;
  const reasons = [...health.reasons];
  reasons.unshift(...[describeDataSafety(status) ?? []].flat());
  reasons.push(...partialNoticesOf(status.inventory));
  if (failing) reasons.push(`The last run of ${counted(failing, "job")} did not succeed.`);
  reasons.push(...queueNoticesOf(status.inventory?.queues ?? []));
  reasons.push(...bullmqNoticesOf(status.inventory?.bullmqQueues ?? []));
  reasons.push(...kindNoticesOf(status.inventory));
  const loss = status.events.findLast(({ type }) => type === "partitionLost");
  if (loss !== undefined && status.atMs - loss.atMs < LOSS_SHOWN_MS) {
    const ago = duration(Math.max(0, status.atMs - loss.atMs));
    reasons.unshift(`Acknowledged writes may be gone: ${loss.text} ${ago} ago.`);
  }
  if (reasons.length === 0) reasons.push("Nothing needs attention.");
  if (controller !== undefined) reasons.push(`The controller is ${controller}.`);
  const up = members.filter(({ state }) => state !== "down");
  const withView = members.filter(({ says }) => says !== undefined && says.version !== 0);
  const agreeing = withView.filter(({ differs }) => differs === undefined);
  const served = conditionsOf(status).filter((condition) => condition !== "leaderless");
  const replicas = Math.min(status.wantedReplicas, ...liveReplicasOf(status));
  const { failureTolerance } = health;
  const hasPartitions = partitions.length > 0;
  const figures = [
    hasPartitions && figure("Partitions served", served.length, partitions.length, "bad"),
    figure("Members up", up.length, members.length + evicted.length, "warn"),
    withView.length > 1 && figure("Views in sync", agreeing.length, withView.length, "bad"),
    hasPartitions && figure("Live replicas", replicas, status.wantedReplicas, "warn"),
    failureTolerance !== undefined &&
    markup`<div><dt>Failures tolerated</dt><dd><b>${failureTolerance}</b></dd></div>`,
  ];
  return markup`<div class="card verdict ${toneOf(health.status)}">
<h2 class="dot" aria-live="polite">${health.status}</h2>
<ul>${reasons.map((line) => markup`<li>${line}</li>`)}</ul></div>
<dl class="card">${figures}</dl>`;
}

function figure(label: string, count: number, of: number, ifLess: Tone): Markup {
  const tone = count < of ? ifLess : "";
  return markup`<div><dt>${label}</dt><dd><b class="${tone}">${count}</b> of ${of}</dd></div>`;
}

/** The members with a divergent view, if any. */
export function findings(status: Status): Markup {
  const items = status.members.flatMap((member) => {
    const lines = findingsOf(member, status).map((line) => markup`<li>${line}</li>`);
    if (lines.length === 0) return [];
    const since = member.differs && markup` <small>for ${duration(member.differs.forMs)}</small>`;
    return [markup`<dt><b>${member.name}</b>${since}</dt><dd><ul>${lines}</ul></dd>`];
  });
  if (items.length === 0) return markup``;
  const who = counted(items.length, "member sees", "members see");
  return markup`<h2 class="bad">${who} something else</h2><dl>${items}</dl>`;
}
