/**
 * What a partition's leader does for a backup or a restore, and how a member asks it to.
 *
 * @module
 */
import { abortable } from "@std/async";
import { APPLIED } from "../../coordination/applied.ts";
import { awaitedDirectories } from "../../coordination/core/replicas/displaced.ts";
import { memberOf, type State } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { listed } from "../../../kit/pure/words.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { pause, within } from "../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import type { Change, Write } from "../../store/core/change.ts";
import { EVICTION_CLAIMS_STORE, storeNamespace } from "../../store/core/keys.ts";
import type { PointInTime } from "../../store/core/replica/point_in_time.ts";
import type { PartitionLeader } from "../../store/server/partition_leader.ts";
import type { Table } from "../../store/table/table.ts";
import { jsonMethod } from "../../../transport/rpc/method.ts";
import { BATCH_BYTES } from "./batches.ts";
import type { BackupEntry } from "./format.ts";
import type { StoredFormats } from "./stored_formats.ts";
import { EMPTY_PAGE, PAGE_BYTES, type PageContent, pagesOf } from "./pages.ts";

/** After a failure the snapshot starts again, with page 0. */
export interface Page extends PageContent {
  readonly snapshot: string;
  readonly index: number;
}

/** Each request with its response. `restore` is the id in the state's marker. */
interface Calls {
  read: [{ readonly after?: Pick<Page, "snapshot" | "index"> | undefined }, Page];
  /** Responds with some of the namespaces whose user data is not evictable. */
  occupied: [{ readonly restore: string | undefined }, readonly string[]];
  /** With `probe` and no entries, it responds `loaded` if that key is. */
  load: [
    { readonly restore: string; readonly entries: readonly BackupEntry[]; readonly probe?: string },
    "done" | "full" | "loaded",
  ];
  /** Responds whether the partition is empty now. */
  clear: [{ readonly restore: string }, boolean];
}

type LeaderRequest = {
  [T in keyof Calls]: { readonly type: T; readonly partition: number } & Calls[T][0];
}[keyof Calls];

/** `null` means retry, perhaps at another member. */
const BACKUP = jsonMethod<LeaderRequest, unknown>("backup", "bulk");
const MAX_NAMESPACES = 64;
const MAX_SNAPSHOTS = 8;
const SNAPSHOT_IDLE_MS = 10_000;
const TIMEOUT_MS = 90_000;
const RETRY_MS = 50;

interface Snapshot {
  readonly leader: PartitionLeader;
  readonly view: PointInTime;
  readonly pages: Iterator<PageContent, undefined>;
  index: number;
  cancelTimeout: () => void;
}

/** @throws {ClusterError} `noLeader`, if a restore would wait for an operator. */
export function assertNoDirectoryAwaited(state: State): void {
  const names = awaitedDirectories(state).map((name) => `"${name}"`);
  if (names.length === 0) return;
  throw new ClusterError(
    "noLeader",
    `Cannot restore as partitions wait for the directories of ${
      listed(names, ", ")
    }: run "ck-cluster remove NAME" for each to give up that data, and restore again`,
  );
}

/** The members whose failed disks keep a partition from committing. */
function failedDisksOf(state: State, partition: number): readonly string[] {
  return state.partitions[partition]!.inSync.flatMap(({ member }) => {
    const { name, disk } = memberOf(state, member) ?? {};
    return disk === "fails" ? name! : [];
  });
}

function diskFailed(type: keyof Calls, partition: number, names: readonly string[]): ClusterError {
  const action = type === "read"
    ? `back up partition ${partition} as its last writes must first be committed, and`
    : `restore partition ${partition} as`;
  return new ClusterError(
    "diskFailed",
    `Cannot ${action} the disks of ${
      listed(names.map((name) => `"${name}"`).sort(), ", ")
    } accept no writes: free space on them, and try again`,
  );
}

/** One member's side of both. */
export class LeaderService {
  readonly formats: StoredFormats;
  readonly #context: StoreContext;
  readonly #snapshots = new Map<string, Snapshot>();
  #isClosed = false;

  constructor(context: StoreContext, formats: StoredFormats) {
    this.formats = formats;
    this.#context = context;
    context.rpc.respond(BACKUP, (request) => this.#handle(request));
    context.rpc.respond(APPLIED, async (version) => {
      await context.until((state) => state.version >= version, "wait for a restore");
      return null;
    });
  }

  /** Waits until the reachable members have this member's state. */
  async spreadState(): Promise<void> {
    const { state: { members, version }, local, rpc } = this.#context;
    const others = members.filter(({ id, session }) =>
      session !== undefined && id !== local.member
    );
    await Promise.allSettled(others.map(({ addr }) => rpc.request(addr, APPLIED, version)));
  }

  /** Calls a partition's leader, wherever that is by now. @throws {ClusterError} `noLeader`, `diskFailed`. */
  async call<T extends keyof Calls>(
    type: T,
    partition: number,
    body: Calls[T][0],
    signal?: AbortSignal,
  ): Promise<Calls[T][1]> {
    const { clock, rpc, local } = this.#context;
    const request = { type, partition, ...body } as LeaderRequest;
    let unblockedMs = clock.now();
    for (const untilMs = clock.now() + TIMEOUT_MS; clock.now() < untilMs;) {
      signal?.throwIfAborted();
      if (this.#isClosed) throw new StoppedError("back up or restore");
      const { state } = this.#context;
      const leader = memberOf(state, state.partitions[partition]!.leader?.member ?? "");
      const sent = leader?.id === local.member
        ? within(clock, local.timing.requestMs, this.#handle(request))
        : leader && rpc.request(leader.addr, BACKUP, request).catch(() => null);
      const response = await (signal && sent ? abortable(sent, signal) : sent) ??
        null;
      if (response !== null) {
        // Local calls need no I/O, and must not keep the member from renewing its lease.
        await new Promise<void>((resolve) => this.#context.defer(resolve));
        return response as Calls[T][1];
      }
      // Within this time, a leader hands off or demotes a follower if that lets it commit again.
      const failed = failedDisksOf(this.#context.state, partition);
      if (failed.length === 0) unblockedMs = clock.now();
      else if (clock.now() - unblockedMs >= local.timing.requestMs) {
        throw diskFailed(type, partition, failed);
      }
      await pause(clock, RETRY_MS);
      // The sessions of the former members may have outlasted the start of the restore.
      if ("restore" in body && body.restore === undefined) {
        assertNoDirectoryAwaited(this.#context.state);
      }
      if ("restore" in body && this.#context.state.restore?.id !== body.restore) {
        throw new ClusterError(
          "restoring",
          "Cannot restore as another call has cancelled or replaced it",
        );
      }
      if (await this.#isLoaded(request, signal)) return "done" as Calls[T][1];
    }
    throw new ClusterError(
      "noLeader",
      `Cannot back up or restore partition ${partition} as no leader served it for 90 s: see cluster.health, and raise leaseMs if large entries block the event loop`,
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#snapshots.keys()) this.#endSnapshot(id);
  }

  /** A large entry can outlast its request's timeout or its leader's lease, and would again with each retry. */
  async #isLoaded(request: LeaderRequest, signal: AbortSignal | undefined): Promise<boolean> {
    if (request.type !== "load" || request.entries.length !== 1) return false;
    const { partition, restore, entries } = request;
    const [key, text] = entries[0]!;
    // The target may have its own value of an entry that is merged.
    if (text.length <= BATCH_BYTES || this.formats.mergeOf(key)) return false;
    const probe = { restore, entries: [], probe: key };
    return await this.call("load", partition, probe, signal) === "loaded";
  }

  async #handle(request: LeaderRequest): Promise<unknown> {
    const { data, leaderships } = this.#context;
    const { partition } = request;
    const epoch = leaderships.epochOf(partition);
    const isCurrent = () =>
      this.#context.state.restore?.id === (request.type === "read" ? undefined : request.restore);
    if (epoch === undefined || !isCurrent()) return null;
    if (request.type !== "load" && !data.hasData(partition)) {
      if (request.type === "occupied") return [];
      if (request.type !== "read") return request.type === "clear";
      return { ...EMPTY_PAGE, snapshot: "", index: 0, isLast: true } satisfies Page;
    }
    if (request.type === "read" && failedDisksOf(this.#context.state, partition).length > 0) {
      const leader = this.#isClosed ? undefined : data.completeLeader(partition);
      if (leader === undefined) return null;
      // Nothing commits, and an uncommitted write may have been acknowledged.
      const { log } = leader.replica;
      return this.#read(leader, request.after, () => log.after(log.commitIndex, Infinity));
    }
    const leader = await data.settledLeader(partition, epoch);
    if (leader === undefined || !isCurrent() || this.#isClosed) return null;
    switch (request.type) {
      case "read":
        return this.#read(leader, request.after);
      case "occupied": {
        if (leader.core.executor.procedures.values().some((one) => one.isEmptying?.())) return null;
        const { stores = [] } = this.#context.state;
        const disposable = new Set(
          stores.flatMap(({ name, evict }) => evict ? storeNamespace(name) : []),
        ).add(storeNamespace(EVICTION_CLAIMS_STORE));
        return userTablesOf(leader, this.formats).map(({ prefix }) => prefix)
          .filter((namespace) => !disposable.has(namespace)).take(MAX_NAMESPACES).toArray();
      }
      case "load":
        if (request.probe !== undefined) {
          if (!await leader.settled()) return null;
          const slot = leader.replica.entries.tableOf(request.probe)?.find(request.probe) ?? -1;
          return slot < 0 ? "done" : "loaded";
        }
        return await append(
          leader,
          request.entries.map((entry) => {
            const merge = this.formats.mergeOf(entry[0]);
            const own = merge && leader.get(entry[0]);
            return own === undefined ? entry : [entry[0], merge!(entry[1], own)];
          }),
        );
      case "clear": {
        const deletions = deletionsOf(leader, this.formats);
        return deletions.length === 0 || (await append(leader, deletions) && false);
      }
    }
  }

  #read(
    leader: PartitionLeader,
    after: Calls["read"][0]["after"],
    tail?: () => readonly Change[],
  ): Page | null {
    const { requests, clock } = this.#context;
    let id = after?.snapshot ?? "";
    let snapshot = this.#snapshots.get(id);
    // Within an epoch the view outlasts a lapse of the lease, which reading a large entry can cause.
    const isOpen = snapshot?.leader.replica === leader.replica &&
      snapshot.leader.epoch === leader.epoch;
    if (snapshot === undefined || !isOpen || snapshot.index !== after!.index) {
      this.#endSnapshot(id);
      if (this.#snapshots.size >= MAX_SNAPSHOTS) return null;
      const view = leader.replica.entries.openView(tail?.());
      snapshot = {
        leader,
        view,
        pages: pagesOf(view, this.formats),
        index: -1,
        cancelTimeout() {},
      };
      this.#snapshots.set(id = requests.uniqueName(), snapshot);
    }
    const page = { ...snapshot.pages.next().value!, snapshot: id, index: ++snapshot.index };
    snapshot.cancelTimeout();
    if (page.isLast) this.#endSnapshot(id);
    else snapshot.cancelTimeout = clock.setTimer(SNAPSHOT_IDLE_MS, () => this.#endSnapshot(id));
    return page;
  }

  #endSnapshot(id: string): void {
    const snapshot = this.#snapshots.get(id);
    snapshot?.cancelTimeout();
    snapshot?.leader.replica.entries.closeView(snapshot.view);
    this.#snapshots.delete(id);
  }
}

async function append(
  leader: PartitionLeader,
  writes: readonly Write[],
): Promise<"done" | "full" | null> {
  const outcome = await leader.append(writes);
  return outcome === true ? "done" : outcome === "full" ? outcome : null;
}

function userTablesOf(
  { replica }: PartitionLeader,
  formats: StoredFormats,
): IteratorObject<Table, undefined> {
  return replica.entries.tables.values()
    .filter(({ prefix, size }) => size > 0 && formats.userDataIn(prefix) !== undefined);
}

/** A page of what a restore has loaded. */
function deletionsOf(leader: PartitionLeader, formats: StoredFormats): readonly Write[] {
  const table = userTablesOf(leader, formats).next().value;
  return table?.scan(0, PAGE_BYTES).slots.map((slot) => [table.keyAt(slot), null]) ?? [];
}
