/**
 * Recent cluster events as readable lines.
 *
 * @module
 */
import { counted, duration } from "../../../../dashboard/core/words.ts";
import { type EventStatus, MAX_EVENTS } from "../../../../dashboard/status.ts";
import { listed } from "../../../../kit/pure/words.ts";
import type { ClusterEvent } from "../event_map.ts";

/** Partition changes within this window share a line, so that a rebalance does not flood the journal. */
const RUN_MS = 10_000;

/** Which partitions changed. */
interface Run {
  readonly leaders: Set<number>;
  readonly replicas: Set<number>;
}

interface Entry {
  readonly atMs: number;
  readonly version: number;
  readonly type: string;
  text: string;
}

/** Keeps a bounded number of lines, and nothing of the views that the events came with. */
export class EventJournal {
  readonly #entries: Entry[] = [];
  /** The changes of the last entry, whose text is formatted lazily. */
  #run: Run | undefined;
  /** The latest entry about lost partitions. */
  #loss: { readonly entry: Entry; readonly ids: Set<number> } | undefined;

  /** @param version The version of the event's state. */
  add(event: ClusterEvent, version: number, atMs: number): void {
    const { type } = event;
    if (type === "partitionLost") return this.#addLoss(event.detail.partition, version, atMs);
    const continuesRun = type === "partitionChange" && this.#run !== undefined &&
      atMs - this.#entries.at(-1)!.atMs < RUN_MS;
    if (!continuesRun) this.#push({ atMs, version, type, text: textOf(event) });
    if (type !== "partitionChange") return;
    const { before, after } = event.detail;
    this.#run ??= { leaders: new Set(), replicas: new Set() };
    this.#run[before.leader?.name === after.leader?.name ? "replicas" : "leaders"].add(after.id);
  }

  /** The events up to a version of the state, the latest last. */
  upTo(lastVersion: number): readonly EventStatus[] {
    this.#formatRun();
    return this.#entries.filter(({ version }) => version <= lastVersion)
      .map(({ atMs, type, text }) => ({ atMs, type, text }));
  }

  #push(entry: Entry): void {
    this.#formatRun();
    this.#run = undefined;
    if (this.#entries.push(entry) > MAX_EVENTS) this.#entries.shift();
  }

  #addLoss(partition: number, version: number, atMs: number): void {
    if (this.#loss === undefined || atMs - this.#loss.entry.atMs >= RUN_MS) {
      this.#loss = { entry: { atMs, version, type: "partitionLost", text: "" }, ids: new Set() };
      this.#push(this.#loss.entry);
    }
    const { entry, ids } = this.#loss;
    entry.text = `${named(ids.add(partition))} lost all in-sync replicas`;
  }

  #formatRun(): void {
    if (this.#run === undefined) return;
    this.#entries.at(-1)!.text = (["leaders", "replicas"] as const).flatMap((what) => {
      const ids = this.#run![what];
      return ids.size === 0 ? [] : `${what} changed for ${named(ids)}`;
    }).join("; ");
  }
}

function named(partitions: ReadonlySet<number>): string {
  const ids = [...partitions].sort((a, b) => a - b).map(String);
  return `partition${ids.length === 1 ? "" : "s"} ${listed(ids, ", ")}`;
}

const LEAVING = { left: "left", evicted: "was evicted", removed: "was removed" } as const;

function textOf({ type, detail }: ClusterEvent): string {
  switch (type) {
    case "join":
      return detail.offlineMs === undefined
        ? `${detail.member.name} joined`
        : `${detail.member.name} joined again after ${duration(detail.offlineMs)}`;
    case "leave":
      return `${detail.member.name} ${LEAVING[detail.reason]}`;
    case "down":
      return `${detail.member.name} ${detail.planned ? "shut down" : "is down"}`;
    case "up":
      return detail.offlineMs === 0
        ? `${detail.member.name} is back`
        : `${detail.member.name} is back after ${duration(detail.offlineMs)}`;
    case "rebalanceStart":
      return `${counted(detail.moves.length, "replica")} began to move`;
    case "rebalanceComplete":
      return `${counted(detail.moves.length, "replica")} moved in ${duration(detail.durationMs)}`;
    case "healthChange":
      return detail.status === "healthy"
        ? "healthy again"
        : `${detail.status} (${detail.reasons.join("; ")})`;
    default:
      return type;
  }
}
