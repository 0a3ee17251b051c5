// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import {
  Cluster,
  ClusterError,
  type JoinOptions,
  memory,
  type MemoryCoordination,
} from "../mod.ts";
import type { Usage } from "./core/memory/usage.ts";
import { runtimeOf } from "./wal/_harness.ts";

export const MIB: number = 2 ** 20;
export const range = (length: number): number[] => Array.from({ length }, (_, i) => i);
export const usageOf = (member: Cluster): Usage => runtimeOf(member).persistence.replicas.usage;

/** Members in virtual time, one for each letter. */
export async function clusterOf(names: string, options: JoinOptions = {}): Promise<{
  world: MemoryCoordination;
  members: Cluster[];
  warnings: string[];
  join(name: string, options?: JoinOptions): Promise<Cluster>;
}> {
  const world = memory();
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const logger = { debug() {}, info() {}, warn, error: warn };
  const join = (name: string, more: JoinOptions = {}) =>
    Cluster.join({ name, coordination: world, partitions: 6, logger, ...options, ...more });
  const members = [];
  for (const name of names) members.push(await join(name));
  await world.advance(10_000);
  return { world, members, warnings, join };
}

export async function assertRefused(
  call: Promise<unknown>,
  reason: string,
  text?: string,
): Promise<void> {
  const error = await assertRejects(() => call, ClusterError, text);
  assertEquals([error.reason, error.outcome], [reason, "not-done"]);
}
