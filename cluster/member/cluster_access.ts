/**
 * The parts of the public `Cluster` that its own components use. `Cluster` documents each member.
 *
 * @module
 */
import type { PartitionId } from "../coordination/placement/mod.ts";
import type { ClusterView, Member } from "../coordination/view.ts";
import type { CallOptions } from "../../kit/calls.ts";
import type { Rebalance } from "./monitoring/event_map.ts";
import type { ClusterHealth } from "./monitoring/health.ts";
import type { CloseOptions } from "./shutdown/request_drain.ts";

/** Read access, which also works before the member starts. */
export interface ClusterReader extends ClusterView {
  readonly self: Member;
  readonly config: Readonly<Record<string, unknown>>;
  readonly health: ClusterHealth;
  partition(key: string): PartitionId;
  leader(of: string | PartitionId): Member | undefined;
  replicas(of: string | PartitionId): readonly Member[];
}

/** Read access and the operations of the admin API. */
export interface ClusterAdmin extends ClusterReader {
  drain(member: string, options: CallOptions): Promise<void>;
  remove(member: string, options: CallOptions & { readonly force?: boolean }): Promise<void>;
  transferLeadership(of: string | PartitionId, to: string, options: CallOptions): Promise<void>;
  rebalance(options: CallOptions & { readonly dryRun: boolean }): Promise<Rebalance>;
  pauseRebalancing(forMs: number, options: CallOptions): Promise<void>;
  recover(options: CallOptions): Promise<void>;
  backup(options: CallOptions): ReadableStream<Uint8Array>;
  restore(stream: ReadableStream<Uint8Array>, options: CallOptions): Promise<void>;
}

/** A member that can be shut down. */
export interface Closable {
  close(options: CloseOptions): Promise<void>;
}
