/**
 * Sends the requests of BullMQ's backends to a partition's leader, from this process or a client.
 *
 * @module
 */
import { ClusterError } from "../../../coordination/errors.ts";
import { count, flag, record, text } from "../../../../kit/pure/shapes.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { restoring } from "../../../store/caller/failures.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { BULLMQ } from "../../../store/core/keys.ts";
import { type Done, operation } from "../../../store/core/operation.ts";
import { isName } from "../core/records.ts";
import { type Batch, type BullmqRequest, WAIT, type Wait } from "./method.ts";

const ACTION = "use BullMQ";
/** The client has turned to another member by then, and its later batches make leaders refuse this one. */
const RELAY_TIMEOUT_MS = 10_000;
/** For the response to a wait, which may await a commit. */
const RESPONSE_TIMEOUT_MS = 1_000;

const IS_BATCH = record({
  text,
  isRead: flag,
  sender: (value) => isName(value) && /\w$/.test(value as string),
  sequence: count,
});
const IS_WAIT = record({
  queue: isName,
  timeoutMs: count,
  after: (value) => text(value) || Number.isFinite(value),
});

/** @throws {TypeError | ClusterError | StoppedError} When it is malformed; as a call to a store does. */
export async function sendRequest(
  context: StoreContext,
  partition: number,
  request: BullmqRequest,
  isRelayed: boolean,
): Promise<string> {
  const { state, requests } = context;
  if (requests.isClosed) throw new StoppedError(ACTION);
  if (state.restore !== undefined) throw restoring(ACTION);
  const isKnown = request?.kind === "batch" ? IS_BATCH(request) : IS_WAIT(request);
  if (!isKnown || !count(partition) || partition >= state.partitions.length) {
    throw new TypeError(`Cannot ${ACTION} as its request is malformed or unknown: upgrade members`);
  }
  if (request.kind !== "batch") return await sendWait(context, partition, request);
  if (!isRelayed) return await sendBatch(context, partition, request, undefined);
  const timeout = new AbortController();
  const cancel = context.clock.setTimer(RELAY_TIMEOUT_MS, () => {
    const message =
      `Cannot ${ACTION} as partition ${partition} did not respond: see cluster.health`;
    timeout.abort(new ClusterError("timeout", message, { outcome: "unknown" }));
  });
  return await sendBatch(context, partition, request, timeout.signal).finally(cancel);
}

/** A partition without data has no leader to evaluate a query, and a call gives it one. */
async function sendBatch(
  { requests }: StoreContext,
  partition: number,
  { text, isRead, sender, sequence }: Batch,
  signal: AbortSignal | undefined,
): Promise<string> {
  const send = (type: "call" | "query") =>
    requests.run(
      partition,
      operation(type, BULLMQ, text),
      { signal, request: type === "call" ? [sender, sequence, sequence] : undefined },
      (served) => (served as Done).result,
    );
  return (isRead ? await send("query") : null) ?? (await send("call"))!;
}

async function sendWait(context: StoreContext, partition: number, wait: Wait): Promise<string> {
  const { clock, data, local, rpc } = context;
  const leader = data.assignments.leaderOf(partition);
  const timeoutMs = Math.min(wait.timeoutMs, local.leaseMs);
  const sent = leader && rpc.request(leader.addr, WAIT, [partition, { ...wait, timeoutMs }]);
  const wakeup = sent &&
    await within(clock, timeoutMs + RESPONSE_TIMEOUT_MS + local.leaseMs, sent.catch(() => false));
  if (wakeup !== undefined && wakeup !== false) return JSON.stringify(wakeup);
  throw new ClusterError("noLeader", `Cannot ${ACTION} as partition ${partition} has no leader`);
}
