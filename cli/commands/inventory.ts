/**
 * `jobs`, `locks` and `stores`.
 *
 * @module
 */
import {
  collectionsOf,
  type HolderStatus,
  type Inventory,
  MAX_LISTED,
  selectBullmqQueues,
} from "../../dashboard/core/inventory.ts";
import {
  durationOf,
  hitRateOf,
  lastEndedRun,
  memoryToneOf,
  nextRunOf,
  outcomesOf,
  partialNoticesOf,
  policyOf,
  relative,
  remarksOf,
  RUN_TONES,
  scheduleOf,
  waitersOf,
} from "../../dashboard/core/inventory_words.ts";
import { percent, size } from "../../dashboard/core/words.ts";
import type { JobStatus } from "../../dashboard/core/job_status.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import { Failure, type Outcome } from "../failure.ts";
import { PROGRAM } from "../grammar.ts";
import type { Invocation } from "../invocation.ts";
import { NoHandshake, Operator } from "../member_connection.ts";
import { Remote } from "../remote.ts";
import { hasSecret } from "../state_dir.ts";
import { type Cell, note, print, printable, printJson, table } from "../terminal.ts";

type List =
  | "jobs"
  | "locks"
  | "singletons"
  | "stores"
  | "lists"
  | "sets"
  | "kinds"
  | "queues"
  | "bullmqQueues";

/** `jobs`, `jobs show NAME` and `jobs run NAME`. */
export async function jobs(invocation: Invocation): Promise<Outcome> {
  const [, verb, name, ...surplus] = invocation.words;
  if (verb !== undefined && (!["run", "show"].includes(verb) || !name || surplus.length > 0)) {
    throw new Failure(
      "usage",
      `jobs takes nothing, show NAME or run NAME: see ${PROGRAM} jobs --help`,
    );
  }
  if (verb === "run") return await runJob(invocation, name!);
  const inventory = await inventoryOf(invocation, name);
  if (inventory.locks === undefined) {
    note(["Error texts are left out: they need the secret, and a member's own port."]);
  }
  if (name !== undefined) return showJob(invocation, inventory, name);
  const nowMs = Date.now();
  const rows = inventory.jobs.map((job): readonly Cell[] => {
    const [last] = job.runs;
    return [
      job.name,
      scheduleOf(job),
      nextRunOf(job, nowMs),
      last ? [last.outcome, RUN_TONES[last.outcome]] : "",
      last ? relative(last.startedMs, nowMs) : "",
      last ? durationOf(last) : "",
      last?.member ?? "",
      outcomesOf(job),
      lastEndedRun(job)?.error ?? "",
    ];
  });
  const head = [
    "JOB",
    "SCHEDULE",
    "NEXT",
    "LAST RUN",
    "STARTED",
    "TOOK",
    "MEMBER",
    "RUNS",
    "LAST ERROR",
  ];
  return report(invocation, inventory, ["jobs"], [table(head, rows)], "There are no jobs.");
}

function showJob(invocation: Invocation, inventory: Inventory, name: string): Outcome {
  const job = inventory.jobs.find((one) => one.name === name);
  if (job === undefined) {
    noteMissing(inventory.missing);
    throw new Failure("failed", `no job is named ${shown(name)}: see jobs`);
  }
  if (invocation.has("json")) printJson(job);
  else print(historyOf(job));
  return "done";
}

function historyOf(job: JobStatus): readonly string[] {
  const rows = job.runs.map((run): readonly Cell[] => [
    new Date(run.startedMs).toISOString(),
    [run.outcome, RUN_TONES[run.outcome]],
    durationOf(run),
    run.member ?? "",
    remarksOf(run),
    run.error ?? "",
  ]);
  return [
    printable(
      `${job.name}: ${scheduleOf(job)}; next run: ${nextRunOf(job, Date.now())}; ${
        outcomesOf(job)
      }`,
    ),
    ...rows.length === 0
      ? []
      : ["", ...table(["STARTED", "OUTCOME", "TOOK", "MEMBER", "NOTE", "ERROR"], rows)],
  ];
}

async function runJob(invocation: Invocation, name: string): Promise<Outcome> {
  const dueMs = await (await Operator.of(invocation)).result<number>({ type: "runJob", name });
  if (invocation.has("json")) printJson({ started: name, dueMs });
  else print([printable(`Started ${name}. The command jobs shows how the run ends.`)]);
  return "done";
}

/** `locks`: locks and singletons. */
export async function locks(invocation: Invocation): Promise<Outcome> {
  const inventory = await detailedInventory(invocation);
  const nowMs = Date.now();
  const holders = (title: string, waiters: string, all: readonly HolderStatus[] = []) =>
    table(
      [title, "HOLDER", "SINCE", "TOKEN", waiters],
      all.map((one) => [
        one.name,
        one.holder ?? ["unknown", "warn"],
        one.sinceMs === undefined ? "" : relative(one.sinceMs, nowMs),
        one.token ?? "",
        waitersOf(one),
      ]),
    );
  return report(
    invocation,
    inventory,
    ["locks", "singletons"],
    [
      holders("LOCK", "WAITERS", inventory.locks),
      holders("SINGLETON", "STANDBY", inventory.singletons),
    ],
    "No lock is held, and there are no singletons.",
  );
}

/** `stores`: what fills the memory. */
export async function stores(invocation: Invocation): Promise<Outcome> {
  const inventory = await inventoryOf(invocation);
  const hasBullmq = inventory.memory.some(({ bullmqBytes }) => bullmqBytes);
  const tables = [
    table(
      [
        "STORE",
        "ENTRIES",
        "SIZE",
        "READS",
        "HIT RATE",
        "WRITES",
        "FAILURES",
        "EVICTIONS",
        "POLICY",
      ],
      inventory.stores.map((store) => [
        store.name,
        store.entries,
        size(store.bytes),
        store.reads,
        hitRateOf(store),
        store.writes,
        store.failures,
        store.evictions,
        policyOf(store),
      ]),
    ),
    table(
      ["COLLECTIONS", "TYPE", "SIZE", "READS", "WRITES", "FAILURES", "POLICY"],
      collectionsOf(inventory).map((row) => [
        row.name,
        row.type,
        size(row.bytes),
        row.reads,
        row.writes,
        row.failures,
        policyOf(row),
      ]),
    ),
    table(
      ["OBJECT KIND", "LIVE", "EVENTS", "MEMBERS", "STORED", "ALARMS", "SIZE"],
      inventory.kinds.map((kind) => [
        kind.name,
        kind.live,
        kind.events,
        kind.members || ["not declared", "warn"],
        kind.stored,
        kind.alarms,
        size(kind.bytes),
      ]),
    ),
    table(
      [
        "MEMBER",
        "DATA",
        "BUDGET",
        "USED",
        "EVICTABLE",
        "OBJECTS",
        "TASKS",
        ...hasBullmq ? ["BULLMQ"] : [],
      ],
      inventory.memory.map((memory) => [
        memory.member,
        size(memory.dataBytes),
        memory.budgetBytes ? size(memory.budgetBytes) : "",
        memory.budgetBytes
          ? [percent(memory.dataBytes / memory.budgetBytes), memoryToneOf(memory)]
          : "",
        size(memory.evictableBytes),
        size(memory.objectBytes),
        size(memory.taskBytes),
        ...hasBullmq ? [size(memory.bullmqBytes)] : [],
      ]),
    ),
  ];
  return report(invocation, inventory, ["stores", "lists", "sets", "kinds", "memory"], tables, "");
}

export async function detailedInventory(
  invocation: Invocation,
  prefix = invocation.text("prefix") ?? "",
): Promise<Inventory> {
  return await (await Operator.of(invocation)).result({
    type: "inventory",
    prefix,
    limit: MAX_LISTED,
  });
}

/** Without a secret or a handshake, what the open dashboard shows. */
export async function inventoryOf(
  invocation: Invocation,
  prefix = invocation.text("prefix") ?? "",
): Promise<Inventory> {
  try {
    if (hasSecret(invocation)) return await detailedInventory(invocation, prefix);
  } catch (error) {
    if (!(error instanceof NoHandshake)) throw error;
  }
  const { inventory, self } = await new Remote(invocation).clusterStatus();
  if (inventory === undefined) {
    throw new Failure(
      "failed",
      `${self} reports no jobs, queues or stores: it uses gossip(), or has not joined yet`,
    );
  }
  const selected = <T extends { readonly name: string }>(rows: readonly T[]) =>
    rows.filter(({ name }) => name.startsWith(prefix));
  const { jobs, stores, lists, sets, kinds, queues, bullmqQueues } = inventory;
  return {
    ...inventory,
    jobs: selected(jobs),
    stores: selected(stores),
    lists: lists && selected(lists),
    sets: sets && selected(sets),
    kinds: selected(kinds),
    queues: selected(queues),
    bullmqQueues: selectBullmqQueues(bullmqQueues, prefix),
  };
}

/** Prints lists of an inventory as tables or JSON, and says what they leave out. */
export function report(
  invocation: Invocation,
  inventory: Inventory,
  lists: readonly (List | "memory")[],
  tables: readonly (readonly string[])[],
  ifEmpty: string,
): Outcome {
  const { missing } = inventory;
  const truncated = lists.filter((list) => inventory.truncated.includes(list));
  const lines = tables.flatMap((lines) => lines.length === 0 ? [] : ["", ...lines]).slice(1);
  if (!invocation.has("json")) print(lines.length > 0 || missing.length > 0 ? lines : [ifEmpty]);
  else {
    printJson({
      ...Object.fromEntries(lists.map((list) => [list, inventory[list]])),
      truncated,
      missing,
      uncounted: inventory.uncounted,
    });
  }
  if (truncated.length > 0) {
    const remedy = inventory.locks ? "select some with --prefix" : "give the secret to see more";
    const names = truncated.map((list) => list === "bullmqQueues" ? "BullMQ queues" : list);
    note([`Not all ${names.join(" and ")} are listed: ${remedy}.`]);
  }
  const isPartial = inventory.uncounted !== undefined &&
    lists.some((list) => !["jobs", "counts", "locks", "singletons"].includes(list));
  if (isPartial) note(partialNoticesOf(inventory));
  return noteMissing(missing);
}

/** Says that a result is partial. */
export function noteMissing(members: readonly string[]): Outcome {
  if (members.length === 0) return "done";
  note([printable(`This is incomplete, as there was no response from ${listed(members, ", ")}.`)]);
  return "degraded";
}
