/**
 * The commands that take over jobs and schedulers from Redis. A repeated copy adds nothing, even
 * after its jobs have run and been removed.
 *
 * @module
 */
import { checksumOf } from "./copy_checksum.ts";
import { holderOfId, setHolder } from "./deduplication.ts";
import type { Place } from "./ordered_set.ts";
import type { Queue } from "./queue.ts";
import { type JobFields, type JobState, KIND } from "./records.ts";
import { readScheduler, type Schedule, writeScheduler } from "./schedulers.ts";
import { delayUntil } from "./transitions.ts";

/** Leaves ids to the producers that still use Redis, whose jobs a later copy brings. */
const RESERVED_IDS = 1_000_000;
const REMEMBERED_MS = 30 * 86_400_000;
/** A page ends after this many jobs or characters of their data, so that it does not block its leader. */
const MAX_PAGE_JOBS = 256;
const MAX_PAGE_LENGTH = 1024 * 1024;

/** A job that waits on Redis. */
export interface JobCopy {
  readonly id: string;
  readonly body: string;
  readonly fields: JobFields;
  readonly state: "waiting" | "prioritized" | "delayed";
  /** Its due time or its priority, and 0 if it is waiting. */
  readonly score: number;
  /** Present if it holds its deduplication id. */
  readonly holder?: { readonly untilMs?: number | undefined } | undefined;
  /** Present if it is a scheduler's next job. */
  readonly scheduler?: {
    readonly id: string;
    readonly schedule: Schedule;
    readonly dueMs: number;
  } | undefined;
}

/** `known`: the job was copied before, or its scheduler exists. `taken`: another job has its id. */
export type CopyOutcome = "copied" | "known" | "taken" | "full";

/** A job in the cluster that came from Redis. */
export interface CopiedJob {
  readonly id: string;
  readonly checksum: number;
  readonly isScheduled: boolean;
}

/** The result of {@link readCopied}. */
export interface CopiedPage {
  readonly jobs: readonly CopiedJob[];
  /** It is `null` after the last page. */
  readonly cursor: Place | null;
}

/** Lists the jobs of a state that a copy has added. */
export function readCopied(queue: Queue, state: JobState, cursor: Place | null): CopiedPage {
  const jobs: CopiedJob[] = [];
  let visited = 0, length = 0;
  for (const { id, score, order } of queue.list(state).from(cursor ?? undefined)) {
    const { fields } = queue.job(id)!;
    const marker = holderOfId(queue, markerOf(queue, id, fields));
    if (marker !== undefined) {
      // Releases up to 0.6.0 stored no checksum, so the job's present form stands in.
      const body = marker.checksum === undefined ? queue.read(KIND.body, id)! : "";
      const checksum = marker.checksum ?? checksumOf({ body, fields, score });
      jobs.push({ id, checksum, isScheduled: Boolean(fields.repeatJobKey) });
      length += body.length;
    }
    visited++;
    if (visited === MAX_PAGE_JOBS || length >= MAX_PAGE_LENGTH) {
      return { jobs, cursor: { score, order } };
    }
  }
  return { jobs, cursor: null };
}

/** No deduplication id of a user has a NUL. */
function markerOf(queue: Queue, id: string, { timestamp }: JobFields): string {
  return [queue.setting("copy"), timestamp, id].join("\0");
}

/** @param lastId The last id that Redis has generated. */
export function copyJobs(queue: Queue, lastId: number, jobs: readonly JobCopy[]): CopyOutcome[] {
  queue.setSetting("id", Math.max(queue.setting<number>("id") ?? 0, lastId + RESERVED_IDS));
  // `obliterate` deletes this, so that a rehearsal does not keep the real copy from adding jobs.
  if (queue.setting("copy") === undefined) {
    queue.setSetting("copy", `${queue.transaction.now.wallMs} ${queue.nextOrder()}`);
  }
  return jobs.map((job) => copyJob(queue, job));
}

function copyJob(queue: Queue, copy: JobCopy): CopyOutcome {
  const { id, body, fields, state, score, holder, scheduler } = copy;
  const { timestamp, deduplicationId } = fields;
  const marker = markerOf(queue, id, fields);
  if (holderOfId(queue, marker) !== undefined) return "known";
  if (scheduler !== undefined && readScheduler(queue, scheduler.id) !== null) return "known";
  const existing = queue.job(id);
  if (existing !== undefined) {
    const isSame = existing.fields.timestamp === timestamp && queue.read(KIND.body, id) === body;
    return isSame ? "known" : "taken";
  }
  if (queue.isFull) return "full";
  const untilMs = queue.transaction.now.wallMs + REMEMBERED_MS;
  setHolder(queue, marker, { jobId: id, untilMs, checksum: checksumOf(copy) });
  const job = queue.create(id, fields, body);
  if (state === "delayed") delayUntil(job, score);
  else {
    queue.move(job, state, score);
    queue.events.emit("waiting", "jobId", id);
  }
  if (holder && deduplicationId && holderOfId(queue, deduplicationId) === undefined) {
    setHolder(queue, deduplicationId, { jobId: id, untilMs: holder.untilMs });
  }
  if (scheduler !== undefined) {
    writeScheduler(queue, scheduler.id, { ...scheduler.schedule, jobId: id }, scheduler.dueMs);
  }
  return "copied";
}
