import { memberNamed } from "../../../coordination/core/state.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { OBJECT_HANDOFFS } from "../engine/handoffs.ts";
import type { Link } from "../wire/link.ts";
import { OwnerServices } from "./services.ts";
import { SocketQuery } from "./socket_query.ts";
import { type ConnectionOwner, GatewayConnection } from "./gateway_connection.ts";
import { AlarmQueues } from "./alarm_queue.ts";
import { ALARM_CONCURRENCY } from "../limits.ts";
import { ActivationLimit } from "./activation_limit.ts";
import { ActivationPools } from "./activation_pool.ts";
import { OwnedPartition, type OwnedPartitionOptions } from "./owned_partition.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import type { MemberEngine } from "../../../member/runtime_context.ts";
import type { ComponentKey } from "../../../coordination/components.ts";
import { type ProcessMemory, processMemory } from "../../../store/memory/default_budget.ts";

/** The memory that bounds a member's activations, and what its slow sockets leave unread. */
export const PROCESS_MEMORY: ComponentKey<ProcessMemory> = { name: "process memory" };

/** Reads the limits at their first use, since that loads a module. */
export function memoryOf({ components }: MemberEngine): ProcessMemory {
  return components.get(PROCESS_MEMORY, processMemory);
}

/** The part of a member that runs the objects of the partitions that it leads. */
export class Owner implements ConnectionOwner {
  readonly services: OwnerServices;
  readonly pools: ActivationPools;
  readonly alarmQueues: AlarmQueues;
  readonly ownedPartitions: Map<number, OwnedPartition> = new Map();
  readonly gateways: Set<GatewayConnection> = new Set();
  readonly #context: MemberEngine;
  readonly #partitionOptions: OwnedPartitionOptions;
  #isClosed = false;

  constructor(context: MemberEngine) {
    this.#context = context;
    this.services = new OwnerServices(context);
    this.pools = new ActivationPools(
      new ActivationLimit(
        () => memoryOf(context),
        (limit) =>
          this.services.warn(
            "memory is nearly full, so idle objects are deactivated early: give the process more memory, or keep less in each object",
            { limit },
          ),
      ),
    );
    // A member that has just joined may yet declare the kind, with a lower bound.
    this.alarmQueues = new AlarmQueues(
      this.services,
      (kind) =>
        this.pools.get(kind)?.kind.alarmConcurrency ??
          (this.services.isStarting ? 0 : ALARM_CONCURRENCY),
    );
    this.#partitionOptions = {
      engine: context,
      services: this.services,
      pools: this.pools,
      alarmQueues: this.alarmQueues,
      socketQuery: new SocketQuery(context),
      deactivationTokens: new Map(),
      isClosing: () => this.#isClosing,
    };
    context.leaderships.add((partition, held) => this.#lead(partition, held), "objects");
    context.connect(OBJECT_HANDOFFS).guard(
      (partition) => this.ownedPartitions.get(partition)?.prepareHandoff(),
      (partition) => this.ownedPartitions.get(partition)?.hold.cancelHandoff(),
    ).catch(() => {}); // the engine has ended
  }

  get #isClosing(): boolean {
    return this.#isClosed || this.#context.shutdown.hasBegun;
  }

  /** Whether a handler is running. */
  get isBusy(): boolean {
    return this.ownedPartitions.values().some(({ activations }) =>
      activations.some(({ isBusy }) => isBusy)
    );
  }

  accept(link: Link): void {
    this.gateways.add(new GatewayConnection(this, link));
  }

  tick(nowMs: number): void {
    this.services.tick(nowMs);
    for (const gateway of this.gateways) {
      gateway.tick(nowMs, !memberNamed(this.#context.state, gateway.hello?.member ?? "")?.session);
    }
    this.pools.tick(nowMs);
  }

  /** Stops the objects that were not handed off, and activates no more. */
  leave(): void {
    this.#isClosed = true;
    for (const owned of this.ownedPartitions.values()) owned.leave();
  }

  close(): void {
    this.#isClosed = true;
    for (const owned of this.ownedPartitions.values()) owned.drop();
    for (const { link } of this.gateways) link.end();
  }

  /**
   * A lease may expire and be renewed within one leader epoch; the partition then starts afresh.
   */
  async #lead(partition: number, { token, signal }: Held): Promise<void> {
    signal.addEventListener("abort", () => this.ownedPartitions.get(partition)?.leave(), {
      once: true,
    });
    const isLeading = () => !signal.aborted && !this.#isClosed;
    while (isLeading()) {
      const owned = new OwnedPartition(this.#partitionOptions, partition, token);
      this.ownedPartitions.get(partition)?.drop(); // after `drainTimeoutMs` it is no longer awaited
      this.ownedPartitions.set(partition, owned);
      await owned.run();
      if (this.ownedPartitions.get(partition) === owned) this.ownedPartitions.delete(partition);
      if (isLeading()) {
        await pause(this.#context.clock, 50);
      }
    }
  }
}
