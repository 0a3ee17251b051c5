/**
 * The methods of a store that visit every partition.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";
import { type Done, operation, type Page } from "../core/operation.ts";
import type { Replica } from "../core/replica.ts";
import { END_CURSOR } from "../table/table.ts";
import { TIMEOUT_MS } from "./client.ts";
import type { StoreHost } from "./member.ts";
import { pause } from "../../kit/pause.ts";

const CONCURRENT_PARTITIONS = 16;
const LOCAL_PAGE_BYTES = 128 * 1024;
const POLL_MS = 10;

type ScanHost = Pick<StoreHost, "running" | "waiting">;
type Signal = AbortSignal | undefined;
type Entry = readonly [key: string, text: string];

/** Yields the pages of all partitions. No request is in flight while the consumer has one. */
export async function* pages<T extends { readonly cursor: number }>(
  host: ScanHost,
  fetch: (partition: number, cursor: number) => Promise<T>,
): AsyncGenerator<T> {
  const remaining = host.running("read").state.partitions.map((_, partition) => ({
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
    yield* await host.waiting(
      Promise.all([...fetched, nextTurn(host)]).then(() => Promise.all(fetched)),
    );
  }
}

/** Local pages need no I/O, and a long scan must not keep the member from renewing its lease. */
function nextTurn(host: ScanHost): Promise<void> {
  return new Promise((resolve) => host.running("read").defer(resolve));
}

/** Yields the entries with a prefix from the leaders. */
export async function* listEntries(
  host: ScanHost,
  prefix: string,
  signal: Signal,
): AsyncGenerator<readonly Entry[]> {
  const fetch = (partition: number, cursor: number) =>
    host.running("read").requests.run(partition, operation("scan", prefix, null, cursor), {
      signal,
    }, (page) => page as Page);
  for await (const { entries } of pages(host, fetch)) yield entries;
}

/** Deletes the entries with a prefix, and returns how many. */
export async function clearEntries(
  host: StoreHost,
  prefix: string,
  signal: Signal,
): Promise<number> {
  const fetch = (partition: number, from: number) =>
    host.running("write").requests.run(partition, operation("clear", prefix, null, from), {
      signal,
    }, (result) => {
      const [count, cursor] = JSON.parse((result as Done).result!) as [number, number];
      return { count, cursor };
    });
  let total = 0;
  try {
    for await (const { count } of pages(host, fetch)) total += count;
  } catch (error) {
    // Other partitions may have been cleared.
    throw error instanceof ClusterError
      ? new ClusterError(error.reason, error.message, { outcome: "unknown" })
      : error;
  }
  return total;
}

/** Yields the entries of a namespace from this member's replicas, or from those that it leads. */
export async function* localEntries(
  host: StoreHost,
  namespace: string,
  led: boolean,
  signal: Signal,
): AsyncGenerator<Entry> {
  const { state, data, requests, leaderships, wallMs, clock } = host.running("read");
  const poll = async (partition: number, find: () => Replica | undefined) => {
    const isExpected = () =>
      data.replica(partition) !== undefined && (!led || leaderships.of(partition) !== undefined);
    for (const untilMs = clock.now() + TIMEOUT_MS; find() === undefined && isExpected();) {
      host.running("read");
      signal?.throwIfAborted();
      if (clock.now() >= untilMs) {
        throw new ClusterError(
          "timeout",
          `Read from partition ${partition} timed out after 30 s: its replica on this member waits for a commit. See cluster.health.`,
        );
      }
      await host.waiting(pause(clock, POLL_MS));
    }
    return find();
  };
  for (let partition = 0; partition < state.partitions.length; partition++) {
    const find = () =>
      led ? data.leading(partition)?.replica : requests.ownWrites.readable(partition);
    for (let cursor = 0; cursor < END_CURSOR;) {
      if (cursor > 0) await host.waiting(nextTurn(host));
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
        if (typeof value?.text === "string" && value.expiresAtMs > wallMs()) {
          yield [key, value.text];
        }
      }
    }
  }
}
