/**
 * Scans that visit every partition in turn.
 *
 * @module
 */
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { Replica } from "../core/replica/replica.ts";
import { END_CURSOR } from "../table/table.ts";
import type { StoreContext, StoreHost } from "./member.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { MemberContext } from "../../coordination/member_context.ts";

/** The pages that one call has in flight. */
export const CONCURRENT_PARTITIONS = 16;
const LOCAL_PAGE_BYTES = 128 * 1024;
const POLL_MS = 10;

type ScanContext = Pick<MemberContext, "state" | "defer">;
type Signal = AbortSignal | undefined;
type Entry = readonly [key: string, text: string];

/** Yields the pages of all partitions. No request is in flight while the consumer has one. */
export async function* pages<T extends { readonly cursor: number }>(
  context: ScanContext,
  fetch: (partition: number, cursor: number) => Promise<T>,
  waiting: StoreHost["waiting"] = (promise) => promise,
): AsyncGenerator<T> {
  const remaining = context.state.partitions.map((_, partition) => ({
    partition,
    cursor: 0,
  }));
  while (remaining.length > 0) {
    const fetched = remaining.splice(0, CONCURRENT_PARTITIONS).map(
      async ({ partition, cursor }) => {
        const page = await fetch(partition, cursor);
        if (page.cursor < END_CURSOR) remaining.push({ partition, cursor: page.cursor });
        return page;
      },
    );
    yield* await waiting(
      Promise.all([...fetched, nextTurn(context)]).then(() => Promise.all(fetched)),
    );
  }
}

/** Local pages need no I/O, and a long scan must not keep the member from renewing its lease. */
export function nextTurn(context: ScanContext): Promise<void> {
  return new Promise((resolve) => context.defer(resolve));
}

/** Yields the entries of a namespace from this member's replicas, or from those that it leads. */
export async function* localEntries(
  context: StoreContext,
  namespace: string,
  led: boolean,
  signal: Signal,
): AsyncGenerator<Entry> {
  const { state, data, requests, leaderships, clock } = context;
  const poll = async (partition: number, find: () => Replica | undefined) => {
    const isLoading = () => data.database?.loader.epochOf(partition) !== undefined;
    const isExpected = () =>
      (data.replica(partition) !== undefined || isLoading()) &&
      (!led || leaderships.of(partition) !== undefined);
    for (const untilMs = clock.now() + CALL_TIMEOUT_MS; find() === undefined && isExpected();) {
      if (requests.isClosed) throw context.calls.errorOf("read", false);
      signal?.throwIfAborted();
      if (clock.now() >= untilMs) {
        const cause = isLoading() ? "is still loading from PostgreSQL" : "waits for a commit";
        throw new ClusterError(
          isLoading() ? "databaseUnavailable" : "timeout",
          `Read from partition ${partition} timed out after ${
            CALL_TIMEOUT_MS / 1_000
          } s: its replica on this member ${cause}. See cluster.health.`,
        );
      }
      await pause(clock, POLL_MS);
    }
    return find();
  };
  for (let partition = 0; partition < state.partitions.length; partition++) {
    const find = () =>
      led ? data.leading(partition)?.replica : requests.ownWrites.readable(partition);
    for (let cursor = 0; cursor < END_CURSOR;) {
      if (cursor > 0) await nextTurn(context);
      const table = (find() ?? await poll(partition, find))?.entries.tables.get(namespace);
      if (table === undefined) break;
      const page = table.scan(cursor, LOCAL_PAGE_BYTES);
      cursor = page.cursor;
      for (const key of page.slots.map((slot) => table.keyAt(slot))) {
        signal?.throwIfAborted();
        // A worker's earlier result may still be uncommitted, and the leadership may have moved meanwhile.
        const pendingIndex = led ? data.leading(partition)?.core.tail.pendingIndex(key) ?? 0 : 0;
        const settled = () => (find()?.log.commitIndex ?? -1) >= pendingIndex ? find() : undefined;
        const value = (settled() ?? await poll(partition, settled))?.entries.peek(key);
        if (typeof value?.text !== "string") continue;
        const { expiresAtMs } = value;
        if (expiresAtMs === Infinity || expiresAtMs > await data.expiryClock.checkedWallMs()) {
          yield [key, value.text];
        }
      }
    }
  }
}
