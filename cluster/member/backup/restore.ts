/**
 * A restore commits a marker, which stops all other use of the data, loads the entries, and removes
 * the marker once the checksum holds.
 *
 * @module
 */
import { abortable } from "@std/async";
import { Buffer } from "node:buffer";
import type { SetRestore } from "../../coordination/core/commands.ts";
import type { QueueRecord, StoreRecord } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { partitioner } from "../../coordination/placement/mod.ts";
import type { Declared } from "../../coordination/core/commands.ts";
import { NEW_DECLARATION } from "../../coordination/core/reducer/policies.ts";
import { listed } from "../../../kit/pure/words.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { fitsMessage, MAX_CHANGE_BYTES } from "../../store/core/change.ts";
import { parseStoreName } from "../../store/core/keys.ts";
import { BATCH_BYTES, batchesOf, bytesOfEntry } from "./batches.ts";
import {
  type BackupEntry,
  damaged,
  exceedsMemory,
  maxHeldBytes,
  readBackup,
  type ReadChunk,
} from "./format.ts";
import { gunzipIfNeeded } from "./gzip.ts";
import { makeRoomForPolicies } from "./policy_room.ts";
import { restoredEntry, type StoredFormats } from "./stored_formats.ts";
import { assertNoDirectoryAwaited, type LeaderService } from "./leader_service.ts";
import type { BackupOptions } from "./types.ts";

const CONCURRENT_FRAMES = 4;
const CONCURRENT_PARTITIONS = 16;
const RENEWAL_MS = 50;

interface Held {
  readonly merged: BackupEntry[];
  readonly settings: BackupEntry[];
  queues: readonly QueueRecord[];
  token: number;
}

/** One restore, or one cancellation. */
export class Restore {
  readonly #context: StoreContext;
  readonly #leaders: LeaderService;
  #id = "";

  constructor(context: StoreContext, leaders: LeaderService) {
    this.#context = context;
    this.#leaders = leaders;
  }

  /** Loads a backup. After a failure it deletes what it has loaded, if it still can. */
  async run(input: ReadChunk, options: BackupOptions): Promise<void> {
    const { signal } = options;
    signal?.throwIfAborted();
    assertNoDirectoryAwaited(this.#context.state);
    const read = gunzipIfNeeded(input);
    let bytes = 0;
    let frames = readBackup(async () => {
      const chunk = await (signal ? abortable(read(), signal) : read());
      bytes += chunk?.length ?? 0;
      return chunk;
    });
    // A wrong file disturbs nothing.
    const first = await frames.next();
    if (first.value?.type !== "policies") throw damaged("a frame is missing");
    // So does a cluster that has data, unless it arrives just now.
    this.#context.data.expiryClock.check(); // so that expired entries need not be loaded
    const policies: readonly StoreRecord[] = first.value.content;
    if (this.#context.state.restore === undefined) {
      await this.#assertEmpty(undefined, signal);
      frames = await makeRoomForPolicies(this.#context, policies, frames);
    }
    await this.#begin();
    try {
      if (!this.#context.state.restore?.hasData) await this.#assertEmpty(this.#id, signal);
      await this.#mark({ phase: "load" });
      // Removes an unfinished restore's entries, and cached values that predate the restored data.
      await this.#clear();
      // Caches must evict while they load. Other limits could refuse data that the source held.
      await this.#configure(policies.filter(({ evict }) => evict));
      let entries = 0;
      const progress = (count: number) =>
        options.onProgress?.(Object.freeze({ entries: entries += count, bytes }));
      const { merged, settings, queues, token } = await this.#loadData(frames, signal, progress);
      // The checksum holds. What follows cannot be undone, so it is not aborted.
      await this.#load(merged, undefined);
      await this.#configure(policies.filter(({ evict }) => !evict));
      await this.#configureQueues(queues);
      await this.#applySettings(settings);
      await this.#context.propose({ type: "advance", past: token });
      await this.#end();
    } catch (error) {
      // If this fails too, the marker stays, and health names the remedy.
      if (this.#context.state.restore?.id === this.#id) await this.cancel().catch(() => {});
      throw error;
    }
  }

  /** Takes over an unfinished restore, deletes its data, and removes the marker. */
  async cancel(): Promise<void> {
    // After a commit, this member's state is current.
    await this.#context.propose({ type: "advance", past: 0 });
    const replaces = this.#context.state.restore?.id;
    if (replaces === undefined) return;
    await this.#begin(replaces);
    if (this.#context.state.restore?.hasData) await this.#clear();
    await this.#end();
  }

  /** Loads stores and objects. @returns What must wait for the checksum. */
  async #loadData(
    frames: ReturnType<typeof readBackup>,
    signal: AbortSignal | undefined,
    progress: (entries: number) => void,
  ): Promise<Held> {
    const held: Held = { merged: [], settings: [], queues: [], token: 0 };
    const loading: Promise<void>[] = [];
    const maxBytes = maxHeldBytes();
    let heldBytes = 0;
    const hold = (list: BackupEntry[], entry: BackupEntry) => {
      list.push(entry);
      heldBytes += bytesOfEntry(entry);
      if (heldBytes > maxBytes) throw exceedsMemory("its settings and jobs take", maxBytes);
    };
    for await (const { type, content } of frames) {
      if (type === "token") held.token = content;
      else if (type === "setting") hold(held.settings, content);
      else if (type === "queues") held.queues = content;
      else if (type === "entries") {
        for (const entry of content) {
          if (this.#leaders.formats.mergeOf(entry[0])) hold(held.merged, entry);
        }
        const isLarge = content.some(([, text]) => text.length > BATCH_BYTES);
        // Decoding it has blocked the event loop, and sending it will. The lease is renewed in between.
        if (isLarge) await pause(this.#context.clock, RENEWAL_MS);
        const loaded = this.#load(
          content.filter(([key]) => !this.#leaders.formats.mergeOf(key)),
          signal,
        )
          .then(() => progress(content.length));
        loaded.catch(() => {}); // it is awaited below, unless an earlier one fails
        loading.push(loaded);
        // A leader would refuse the next frames as busy, and each retry would send them again.
        if (isLarge) await Promise.all(loading.splice(0));
        else if (loading.length === CONCURRENT_FRAMES) await loading.shift();
      }
    }
    await Promise.all(loading);
    return held;
  }

  async #configure(policies: readonly StoreRecord[]): Promise<void> {
    for (const { name, evict, maxBytes, persist, declaredVersion } of policies) {
      const policy = {
        name,
        evict,
        ...(maxBytes !== undefined && { maxBytes }),
        ...(typeof persist === "boolean" && { persist }),
        ...declaredAgain(declaredVersion),
      };
      if ((await this.#context.propose({ type: "configureStore", ...policy })).done) continue;
      const owner = parseStoreName(name);
      this.#context.logger.warn(
        "a store was restored without its policy, as too many stores have one",
        { [owner.type]: owner.name },
      );
    }
  }

  async #configureQueues(queues: readonly QueueRecord[]): Promise<void> {
    for (const { name, policy, paused, declaredVersion } of queues) {
      const command = {
        type: "configureQueue",
        name,
        policy,
        ...(paused && { paused }),
        ...declaredAgain(declaredVersion),
      } as const;
      if ((await this.#context.propose(command)).done) continue;
      throw new ClusterError(
        "tooLarge",
        `Cannot restore the policy of the queue ${name} as too many queues have one: restore into a new cluster`,
      );
    }
  }

  async #applySettings(settings: readonly BackupEntry[]): Promise<void> {
    for (const [name, text] of settings) {
      if ((await this.#context.propose({ type: "set", name, text })).done) continue;
      throw new ClusterError(
        "tooLarge",
        `Cannot restore the setting ${name} as all settings must fit into 8 MiB`,
      );
    }
  }

  async #load(entries: readonly BackupEntry[], signal: AbortSignal | undefined): Promise<void> {
    const { state: { partitions, hash }, data } = this.#context;
    const partitionOf = partitioner(partitions.length, hash as "xxh64");
    const { expiryMs } = data.expiryClock.now(false);
    const live = entries.filter(([, , expiresAtMs = Infinity]) => expiresAtMs > expiryMs)
      .map(restoredEntry);
    const { formats } = this.#leaders;
    const groups = Map.groupBy<number, BackupEntry>(
      live.filter(([key]) => !formats.isInEveryPartition(key)),
      ([key]) => partitionOf(checkedPlacementKey(formats, key)),
    );
    for (const entry of mergedForEveryPartition(formats, live)) {
      for (const partition of partitions.keys()) {
        groups.set(partition, [...groups.get(partition) ?? [], entry]);
      }
    }
    const outcomes = await Promise.all([...groups].map(async ([partition, group]) => {
      for (const entries of batchesOf(group)) {
        assertSendable(entries);
        const request = { restore: this.#id, entries };
        if (await this.#leaders.call("load", partition, request, signal) === "full") return "full";
      }
    }));
    if (!outcomes.includes("full")) return;
    throw new ClusterError(
      "full",
      "Cannot restore as the backup does not fit into 150 % of a member's maxDataBytes or half of its memory: add members, raise either or the store's maxBytes, or free disk space",
    );
  }

  async #assertEmpty(restore: string | undefined, signal: AbortSignal | undefined): Promise<void> {
    const owners = new Set<string>();
    await this.#forEachPartition(async (partition) => {
      for (
        const namespace of await this.#leaders.call("occupied", partition, { restore }, signal)
      ) {
        owners.add(this.#leaders.formats.userDataIn(namespace) ?? "other data");
      }
    });
    if (owners.size === 0) return;
    const names = listed([...owners].sort(), ", ");
    throw new ClusterError(
      "notEmpty",
      `Cannot restore as the cluster has data of ${names}: delete that data, or restore into a new cluster`,
    );
  }

  async #clear(): Promise<void> {
    await this.#forEachPartition(async (partition) => {
      while (!await this.#leaders.call("clear", partition, { restore: this.#id }));
    });
  }

  async #forEachPartition(act: (partition: number) => Promise<void>): Promise<void> {
    const remaining = [...this.#context.state.partitions.keys()];
    await Promise.all(Array.from({ length: CONCURRENT_PARTITIONS }, async () => {
      try {
        while (remaining.length > 0) await act(remaining.pop()!);
      } finally {
        remaining.length = 0;
      }
    }));
  }

  /** A new id fences the requests of the restore before. */
  async #begin(replaces: string | undefined = this.#context.state.restore?.id): Promise<void> {
    this.#id = Math.floor(this.#context.random() * 2 ** 52).toString(36);
    await this.#mark({ phase: "begin", ...(replaces !== undefined && { replaces }) });
  }

  async #end(): Promise<void> {
    await this.#mark({ phase: "end" });
    await this.#leaders.spreadState();
  }

  async #mark(command: Pick<SetRestore, "phase" | "replaces">): Promise<void> {
    if ((await this.#context.propose({ type: "restore", id: this.#id, ...command })).done) return;
    throw new ClusterError(
      "restoring",
      "Cannot restore as another call has cancelled or replaced it",
    );
  }
}

/** No member stores an entry that fails this. Sending one would be retried until the timeout. */
function assertSendable(batch: readonly BackupEntry[]): void {
  const [key, text] = batch[0]!;
  // JSON takes at most six bytes for a character.
  if (6 * (key.length + text.length) < MAX_CHANGE_BYTES) return;
  const fits = fitsMessage({ writes: batch, result: null }) &&
    Buffer.byteLength(JSON.stringify(batch)) <= MAX_CHANGE_BYTES;
  if (!fits) throw damaged("it has an entry of more than 160 MiB");
}

function mergedForEveryPartition(
  formats: StoredFormats,
  entries: readonly BackupEntry[],
): Iterable<BackupEntry> {
  const texts = new Map<string, string>();
  for (const [key, text] of entries) {
    if (!formats.isInEveryPartition(key)) continue;
    texts.set(key, formats.mergeOf(key)!(text, texts.get(key) ?? text));
  }
  return texts;
}

function checkedPlacementKey(formats: StoredFormats, key: string): string {
  try {
    const placementKey = formats.placementKeyOf(key);
    if (typeof placementKey === "string") return placementKey;
  } catch {
    // Reported below.
  }
  throw damaged("it has an entry of an unknown kind");
}

/** A policy that the source could reclaim stays so, under a version of this cluster. */
function declaredAgain(version: number | undefined): Declared {
  return version === undefined ? {} : { declaredVersion: NEW_DECLARATION };
}
