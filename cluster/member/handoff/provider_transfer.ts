import type { PartitionId } from "../../coordination/placement/mod.ts";
import { backendOf } from "../../coordination/coordination.ts";
import { memberOf } from "../../coordination/core/state.ts";
import type { RuntimeContext } from "../runtime_context.ts";
import type { AssignmentCall } from "./assignments.ts";
import type { ResolvedOptions } from "../resolved_options.ts";
import { PAGE } from "./entries.ts";
import { PartitionSender } from "./sender.ts";
import type { DataProvider } from "./provider.ts";
import { receivePartition, type Source } from "./receiver.ts";
import type { SoleReplicas } from "./sole_replicas.ts";

/** Options of {@link applyProviderAssignment}. */
export interface ProviderAssignmentOptions {
  readonly provider: DataProvider;
  /** This member's name. */
  readonly name: string;
  /** A unique ID of this process. */
  readonly writer: string;
  readonly partition: number;
  readonly call: AssignmentCall;
}

/** @throws {TypeError} If the data is durable but the replica assignments are not. */
export function assertPersistentAssignments({ provide, coordination }: ResolvedOptions): void {
  const { dir, simulatedHost } = backendOf(coordination)!;
  if (provide?.durable !== true || dir !== undefined || simulatedHost !== undefined) return;
  throw new TypeError(
    `Cannot start as 'provide.durable' needs a directory, where the member remembers which partitions it has: add coordination: ${coordination.name}({ dir }), on the disk of your data`,
  );
}

/** Creates the sender for a member's outgoing transfers. */
export function createSender(runtime: RuntimeContext, soleReplicas: SoleReplicas): PartitionSender {
  const { clock, strategy, options: { provide, logger } } = runtime;
  return new PartitionSender({
    provider: provide,
    clock,
    logger,
    pageMs: strategy.timing.responseMs,
    holds: (partition) =>
      runtime.state.partitions[partition]?.inSync
        .some(({ member }) => member === strategy.member) === true,
    mayBegin: (partition, version) =>
      runtime.state.version >= version && soleReplicas.isQuiesced(partition),
  });
}

/** Imports or deletes a partition through the application's `provide`. */
export async function applyProviderAssignment(
  runtime: RuntimeContext & { readonly sender: PartitionSender },
  { provider, name, writer, partition, call: { type, from, signal } }: ProviderAssignmentOptions,
): Promise<void> {
  runtime.sender.forget(partition);
  if (type === "unassigned" || (from.length === 0 && !provider.durable)) {
    await provider.remove(partition as PartitionId);
  }
  if (type === "unassigned" || from.length === 0) return;
  let attempts = 0;
  const { clock, rpc } = runtime;
  const find = (id: string): Source | undefined => {
    const { state } = runtime;
    const member = memberOf(state, id);
    const isComplete = state.partitions[partition]!.inSync.some((one) => one.member === id);
    return member === undefined || !isComplete
      ? undefined
      : { addr: member.addr, live: member.session !== undefined };
  };
  await receivePartition({
    provider,
    partition,
    from,
    to: name,
    version: runtime.state.version,
    attempt: () => `${writer} ${clock.now()} ${++attempts}`,
    clock,
    find,
    send: (addr, request) => rpc.request(addr, PAGE, request),
    signal,
  });
}
