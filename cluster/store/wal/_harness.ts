// @ts-nocheck: test code
import { abortable } from "@std/async";
import { Streams } from "../../../kit/pure/prng.ts";
import { PersistentStorage } from "../../../sim/cluster/persistent_storage.ts";
import { backendOf, coordination } from "../../coordination/coordination.ts";
import type { MemberRuntime } from "../../member/member_runtime.ts";
import { engineInternalsOf } from "../../member/internals.ts";
import { Cluster, type ClusterOptions, memory, type MemoryCoordination } from "../../mod.ts";
import { inMemory } from "../../coordination/memory/memory.ts";
import { RaftStrategy } from "../../coordination/raft/mod.ts";
import { ageJournal } from "./_harness_formats.ts";

/**
 * Members in virtual time, each name with a simulated disk. `errors` collects errors in the log, and
 * lost partitions. `skewsMs` moves the wall clock by which a member coordinates. `end` rejects the
 * calls that are still pending, such as the join of a member that waits, which would keep time running for ever.
 */
export function withDisks(options: Partial<ClusterOptions> = {}): {
  world: MemoryCoordination;
  disks: Map<string, PersistentStorage>;
  errors: string[];
  skewsMs: Map<string, number>;
  join: (name: string, more?: Partial<ClusterOptions>) => Promise<Cluster>;
  end: () => void;
} {
  const world = inMemory("memory", backendOf(memory())!);
  const random = new Streams(1).named("disks");
  const disks = new Map<string, PersistentStorage>();
  const errors: string[] = [];
  const skewsMs = new Map<string, number>();
  const backend = backendOf(world)!;
  const ended = new AbortController();
  const onDisks = coordination("raft", {
    durable: true,
    load: () =>
      Promise.resolve((context) =>
        new RaftStrategy({
          ...context,
          wallMs: () => context.wallMs() + (skewsMs.get(context.name) ?? 0),
          leaseMs: 2_500,
          stores: disks.get(context.name)!,
        })
      ),
    simulatedHost: (name) => {
      const host = backend.simulatedHost!(name);
      return {
        ...host,
        openDisk: disks.get(name!)!.data.opener(random),
        during: (call) => host.during(abortable(call, ended.signal)),
      };
    },
  });
  const silent = () => {};
  const logger = {
    debug: silent,
    info: silent,
    warn: silent,
    error: (text: string) => errors.push(text),
  };
  const join = async (name: string, more: Partial<ClusterOptions> = {}) => {
    if (!disks.has(name)) disks.set(name, new PersistentStorage());
    const all = { name, coordination: onDisks, partitions: 6, logger, ...options, ...more };
    const cluster = await Cluster.join(all);
    cluster.addEventListener("partitionLost", () => errors.push("partitionLost"));
    return cluster;
  };
  return { world, disks, errors, skewsMs, join, end: () => ended.abort() };
}

/**
 * Makes a write fail with `ENOSPC` while `isFull(path)` holds, from the member's next start on. As on
 * a real disk, a replay can still rewrite what it has read.
 */
export function limitSpace({ data }: PersistentStorage, isFull: (path: string) => boolean): void {
  const opener = data.opener.bind(data);
  data.opener = (random) => (clock) => {
    const files = opener(random)(clock);
    const open = async (path, mode) => {
      const file = await files.open(path, mode);
      let isReplayed = false;
      return {
        ...file,
        read: (...args) => (isReplayed = true, file.read(...args)),
        write: (...args) =>
          isReplayed || !isFull(path)
            ? file.write(...args)
            : Promise.reject(Object.assign(new Error("no space"), { code: "ENOSPC" })),
      };
    };
    return { ...files, open };
  };
}

/** Makes the data of stopped members that of an earlier release, which recorded no timelines. */
export async function ageDisks(disks: Iterable<PersistentStorage>, format = 2): Promise<void> {
  for (const { data } of disks) await ageJournal({ files: data.files, directory: "data" }, format);
}

export const runtimeOf = (cluster: Cluster): MemberRuntime =>
  engineInternalsOf(cluster, "inspect").running("inspect");
