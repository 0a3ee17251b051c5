import type { PartitionId } from "../../coordination/placement/mod.ts";
import { backendOf } from "../../coordination/coordination.ts";
import { memberOf } from "../../coordination/core/state.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { HoldingCall } from "./assignments.ts";
import type { ResolvedOptions } from "../options.ts";
import type { PageAnswer } from "./entries.ts";
import { Giving } from "./sender.ts";
import type { DataProvider } from "./provider.ts";
import { type Source, takePartition } from "./receiver.ts";

/** What {@link carryByProvider} is to do. */
export interface CarryOptions {
  readonly provider: DataProvider;
  /** The own name. */
  readonly name: string;
  /** Names this process: unique. */
  readonly writer: string;
  readonly partition: number;
  readonly call: HoldingCall;
}

/** @throws {TypeError} When data outlives the process, and the knowledge of who has which does not. */
export function assertRemembered({ provide, coordination }: ResolvedOptions): void {
  const { dir, simulatedHost: place } = backendOf(coordination)!;
  if (provide?.durable !== true || dir !== undefined || place !== undefined) return;
  throw new TypeError(
    `Cannot start as 'provide.durable' needs a directory, where the member remembers which partitions it has: add coordination: ${coordination.name}({ dir }), on the disk of your data`,
  );
}

/** What gives the partitions of a member to others. */
export function givingOf(runtime: MemberRuntime): Giving {
  const { clock, strategy, soleReplicas: soleCopies, options: { provide, logger } } = runtime;
  return new Giving({
    provider: provide,
    clock,
    logger,
    leaseMs: strategy.leaseMs,
    holds: (partition) =>
      runtime.state.partitions[partition]?.synced
        .some(({ member }) => member === strategy.member) === true,
    mayBegin: (partition, version) =>
      runtime.state.version >= version && soleCopies.isQuiet(partition),
  });
}

/** Gets or deletes the data of a partition, as the user's `provide` says. */
export async function carryByProvider(
  runtime: MemberRuntime,
  { provider, name, writer, partition, call: { type, from, signal } }: CarryOptions,
): Promise<void> {
  runtime.giving.forget(partition);
  if (type === "unassigned" || (from.length === 0 && !provider.durable)) {
    await provider.remove(partition as PartitionId);
  }
  if (type === "unassigned" || from.length === 0) return;
  let attempts = 0;
  const { clock, strategy } = runtime;
  const find = (id: string): Source | undefined => {
    const { state } = runtime.seen;
    const member = memberOf(state, id);
    const isWhole = state.partitions[partition]!.synced.some((one) => one.member === id);
    return member === undefined || !isWhole
      ? undefined
      : { addr: member.addr, live: member.session !== undefined };
  };
  await takePartition({
    provider,
    partition,
    from,
    to: name,
    version: runtime.state.version,
    attempt: () => `${writer} ${clock.now()} ${++attempts}`,
    clock,
    find,
    ask: async (addr, question) => await strategy.request(addr, question) as PageAnswer,
    signal,
  });
}
