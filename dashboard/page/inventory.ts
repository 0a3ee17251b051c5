/**
 * The sections for what the application keeps. Each is empty while the application does not use its feature.
 *
 * @module
 */
import type { JobStatus, RunStatus } from "../core/job_status.ts";
import { BULLMQ_STATES } from "../core/bullmq_status.ts";
import {
  collectionsOf,
  type HolderStatus,
  type Inventory,
  type MemoryStatus,
  type QueueStatus,
} from "../core/inventory.ts";
import {
  durationOf,
  hitRateOf,
  isUnserved,
  lastEndedRun,
  memoryToneOf,
  nextRunOf,
  oldestReadyOf,
  outcomesOf,
  policyOf,
  relative,
  remarksOf,
  RUN_TONES,
  scheduleOf,
  waitersOf,
  workersToneOf,
} from "../core/inventory_words.ts";
import { compact, counted, size } from "../core/words.ts";
import type { Status } from "../status.ts";
import { key, legend, type Markup, markup, time } from "./markup.ts";
import { latencyPlot, ratePlot } from "./plots.ts";
import { queueFailures } from "./queue_failures.ts";
import { failedButton, pauseButton } from "./queue_actions.ts";

const MARKS: Readonly<Record<RunStatus["outcome"], string>> = {
  done: "✓",
  failed: "✕",
  lost: "?",
  running: "…",
};

/** By the id of each section. */
export function inventorySections(
  { inventory, atMs }: Status,
): Readonly<Record<string, Markup | "">> {
  const when = (isUsed: unknown, render: (inventory: Inventory, nowMs: number) => Markup) =>
    inventory && isUsed ? render(inventory, atMs) : "";
  const hasStores = inventory?.stores.length;
  const hasCollections = inventory?.lists?.length || inventory?.sets?.length;
  return {
    rate: when(hasStores || hasCollections, ({ traffic }) => ratePlot(traffic)),
    latency: when(hasStores || hasCollections, ({ traffic }) => latencyPlot(traffic)),
    memory: when(hasStores || inventory?.memory.some(({ dataBytes }) => dataBytes > 0), memory),
    jobs: when(inventory?.jobs.length, jobs),
    queues: when(inventory?.queues.length, queues),
    bullmq: when(inventory?.bullmqQueues.length, bullmq),
    stores: when(hasStores, stores),
    collections: when(hasCollections, collections),
    locks: when(Object.values(inventory?.counts ?? {}).some(Boolean), locks),
    kinds: when(inventory?.kinds.length, kinds),
    database: when(inventory?.memory.some(({ database }) => database), database),
  };
}

function head(
  title: string,
  { truncated, missing, uncounted }: Inventory,
  lists: readonly string[],
  aside: unknown = "",
): Markup {
  const notes = [
    lists.some((list) => truncated.includes(list)) && "not all are listed: use the command line",
    missing.length > 0 && `without ${counted(missing.length, "unresponsive member")}`,
    uncounted && lists.length > 0 && `${counted(uncounted, "partition")} not counted`,
  ].filter(Boolean);
  return markup`<div class="head"><h2>${title}</h2><small class="warn">${
    notes.join("; ")
  }</small>${aside}</div>`;
}

/** A number that is summed over partitions, marked if some of them were not counted. */
function total({ uncounted }: Inventory, value: number, format = grouped): Markup {
  if (uncounted === undefined) return markup`${format(value)}`;
  if (value === 0) return markup`<span class="warn">unknown</span>`;
  return markup`${format(value)} <small class="warn">partial</small>`;
}

function grouped(count: number): string {
  return count.toLocaleString("en");
}

/**
 * A table whose first column names the row. On a phone each row wraps, with its labels.
 *
 * @param named The subject of each row, if rows can change places.
 */
function facts(
  titles: readonly string[],
  rows: readonly (readonly unknown[])[],
  named: readonly { readonly name: string }[] = [],
): Markup {
  const body = rows.map(([name, ...cells], at) =>
    markup`<tr${named[at] && key(named[at].name)}><th scope="row">${name}</th>${
      cells.map((cell, index) =>
        markup`<td data-label="${titles[index + 1]!.toLowerCase()}">${cell}</td>`
      )
    }</tr>`
  );
  return markup`<table class="facts"><thead><tr>${
    titles.map((title) => markup`<th>${title}</th>`)
  }</tr></thead>
<tbody>${body}</tbody></table>`;
}

function scrolling(label: string, content: unknown): Markup {
  return markup`<div class="scroll" tabindex="0" role="group" aria-label="${label}">${content}</div>`;
}

function jobs(inventory: Inventory, nowMs: number): Markup {
  return markup`${head("Jobs", inventory, ["jobs"])}
${scrolling("Jobs", inventory.jobs.map((one) => job(one, nowMs)))}`;
}

function job(job: JobStatus, nowMs: number): Markup {
  const { name, runs } = job;
  const [last] = runs;
  const error = lastEndedRun(job)?.error;
  const marks = runs.toReversed().map(({ outcome }) =>
    markup`<i class="${RUN_TONES[outcome]}">${MARKS[outcome]}</i>`
  );
  const lastRun = last === undefined ? "has not run yet" : markup`${outcomeOf(last)} ${
    [
      last.outcome === "running" ? `for ${durationOf(last)}` : relative(last.startedMs, nowMs),
      last.outcome !== "running" && durationOf(last) && `took ${durationOf(last)}`,
      last.member && `on ${last.member}`,
    ].filter(Boolean).join(", ")
  }`;
  const history = facts(
    ["Started", "Outcome", "Took", "Member", "Note"],
    runs.map((run) => [
      time(run.startedMs),
      outcomeOf(run),
      durationOf(run),
      run.member,
      [remarksOf(run), run.error].filter(Boolean).join(": "),
    ]),
  );
  return markup`<details data-job="${name}"${key(name)}><summary><b>${name}</b><code>${
    scheduleOf(job)
  }</code>
<span>${job.nextMs !== undefined && "next "}${nextRunOf(job, nowMs)}</span>
<span class="marks" aria-hidden="true">${marks}</span><span>${lastRun}</span>
<small>${outcomesOf(job)}</small><bdi class="bad error">${error}</bdi></summary>${
  last && history
}</details>`;
}

function outcomeOf({ outcome }: RunStatus): Markup {
  return markup`<span class="${RUN_TONES[outcome]}">${outcome}</span>`;
}

function queueName({ name, isPaused }: Pick<QueueStatus, "name" | "isPaused">): Markup {
  return markup`<b>${name}</b>${isPaused && markup` <small class="warn">paused</small>`}`;
}

function queues(inventory: Inventory, nowMs: number): Markup {
  const rows = inventory.queues.map((queue) => [
    queueName(queue),
    ...[queue.waiting, queue.delayed, queue.active].map((count) => total(inventory, count)),
    markup`<span class="${queue.failed > 0 && "bad"}">${total(inventory, queue.failed)}</span>`,
    total(inventory, queue.memoryBytes, size),
    oldestReadyOf(queue),
    markup`<span class="${workersToneOf(queue)}">${queue.workers}</span>`,
    ...[queue.added, queue.done, queue.failedAttempts].map(compact),
    markup`${pauseButton(queue.name, queue.isPaused)} ${
      queue.failed > 0 && failedButton(queue.name)
    }`,
  ]);
  const titles = [
    "Queue",
    "Waiting",
    "Delayed",
    "Active",
    "Failed",
    "Size",
    "Oldest ready",
    "Workers",
    "Added",
    "Done",
    "Failed attempts",
    "Action",
  ];
  return markup`${head("Queues", inventory, ["queues"])}
${scrolling("Queues", facts(titles, rows, inventory.queues))}${queueFailures(inventory, nowMs)}`;
}

function bullmq(inventory: Inventory): Markup {
  const rows = inventory.bullmqQueues.map((queue) => [
    queueName(queue),
    ...BULLMQ_STATES.map((state) => {
      const count = queue.counts[state];
      const tone = state === "failed" && count > 0 && "bad";
      return markup`<span class="${tone}">${count.toLocaleString("en")}</span>`;
    }),
    markup`<span class="${isUnserved(queue) && "warn"}">${queue.workers}</span>`,
    size(queue.memoryBytes),
  ]);
  const states = BULLMQ_STATES.map((state) =>
    state[0]!.toUpperCase() + state.slice(1).replace("-", " ")
  );
  const bytes = Math.max(0, ...inventory.memory.map(({ bullmqBytes }) => bullmqBytes));
  const aside = markup`<small>${size(bytes)} on the fullest member</small>`;
  return markup`${head("BullMQ", inventory, ["bullmqQueues"], aside)}
${scrolling("BullMQ's queues", facts(["Queue", ...states, "Workers", "Size"], rows))}`;
}

function stores(inventory: Inventory): Markup {
  const rows = inventory.stores.map((store) => [
    markup`<b>${store.name}</b> <small>${policyOf(store)}</small>`,
    total(inventory, store.entries),
    total(inventory, store.bytes, size),
    hitRateOf(store),
    compact(store.evictions),
    compact(store.failures),
  ]);
  return markup`${head("Stores", inventory, ["stores"])}
${
  scrolling(
    "Stores",
    facts(
      ["Store", "Entries", "Size", "Hit rate", "Evictions", "Failures"],
      rows,
      inventory.stores,
    ),
  )
}`;
}

function collections(inventory: Inventory): Markup {
  const rows = collectionsOf(inventory).map((row) => [
    markup`<b>${row.name}</b> <small>${policyOf(row)}</small>`,
    row.type,
    total(inventory, row.bytes, size),
    compact(row.reads),
    compact(row.writes),
    compact(row.failures),
  ]);
  const titles = ["Name", "Type", "Size", "Reads", "Writes", "Failures"];
  return markup`${head("Lists and sets", inventory, ["lists", "sets"])}
${scrolling("Lists and sets", facts(titles, rows))}`;
}

function kinds(inventory: Inventory): Markup {
  const rows = inventory.kinds.map(({ name, live, events, members, stored, alarms, bytes }) => [
    markup`<b>${name}</b>${members === 0 && markup` <small class="warn">not declared</small>`}`,
    live.toLocaleString("en"),
    compact(events),
    members,
    total(inventory, stored),
    total(inventory, alarms),
    total(inventory, bytes, size),
  ]);
  const titles = ["Kind", "Live", "Events", "Members", "Stored", "Alarms", "Size"];
  return markup`${head("Objects", inventory, ["kinds"])}
${scrolling("Object kinds", facts(titles, rows))}`;
}

function locks(inventory: Inventory, nowMs: number): Markup {
  const { counts, locks, singletons = [] } = inventory;
  const title = head("Locks and singletons", inventory, ["locks", "singletons"]);
  const totals = markup`<p>${counted(counts.locks, "lock")} held, ${
    counted(counts.lockWaiters, "call")
  } waiting, ${counted(counts.singletons, "singleton")} running</p>`;
  if (locks === undefined) {
    return markup`${title}${totals}<p><small>Names and holders need the secret: run <code>ck-cluster locks</code>.</small></p>`;
  }
  const row = (kind: string) => (one: HolderStatus) => [
    markup`<b>${one.name}</b> <small>${kind}</small>`,
    one.holder ?? markup`<span class="warn">unknown</span>`,
    one.sinceMs !== undefined && relative(one.sinceMs, nowMs),
    waitersOf(one),
  ];
  const rows = [...locks.map(row("lock")), ...singletons.map(row("singleton"))];
  return markup`${title}${
    scrolling("Locks and singletons", facts(["Name", "Holder", "Since", "Waiting"], rows))
  }`;
}

function database(inventory: Inventory): Markup {
  const rows = inventory.memory.flatMap(({ member, database }) =>
    !database ? [] : [[
      markup`<b>${member}</b>`,
      database.commitMs !== undefined && `${database.commitMs.toFixed(1)} ms`,
      compact(database.writtenRows),
      compact(database.loadedRows),
      database.loading > 0
        ? markup`<span class="warn">${counted(database.loading, "partition")}</span>`
        : "none",
    ]]
  );
  const columns = ["Member", "Commit latency", "Rows written", "Rows loaded", "Left to load"];
  return markup`${head("PostgreSQL", inventory, [])}
${scrolling("Persistence of each member", facts(columns, rows))}`;
}

function memory(inventory: Inventory): Markup {
  const meanings = legend({ leads: "kept", holds: "evictable" });
  return markup`${head("Memory", inventory, [], meanings)}
${scrolling("Memory of each member", markup`<ul>${inventory.memory.map(gauge)}</ul>`)}`;
}

function gauge(memory: MemoryStatus): Markup {
  const { member, dataBytes, evictableBytes, budgetBytes } = memory;
  const part = (kind: string, bytes: number) =>
    markup`<i class="${kind}" data-style="width:${
      (100 * bytes / Math.max(budgetBytes ?? Infinity, dataBytes)).toFixed(1)
    }%"></i>`;
  return markup`<li><b>${member}</b>
<span class="gauge" aria-hidden="true">${part("leads", dataBytes - evictableBytes)}${
  part("holds", evictableBytes)
}</span>
<small class="${memoryToneOf(memory)}">${size(dataBytes)}${
  budgetBytes && ` of ${size(budgetBytes)}`
}</small></li>`;
}
