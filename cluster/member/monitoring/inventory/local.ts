/**
 * Reports what this member keeps for the application.
 *
 * @module
 */
import { nameOf } from "../../../coordination/core/state.ts";
import {
  type HolderStatus,
  type Inventory,
  type InventoryQuery,
  type KindStatus,
  MAX_LISTED,
  type MemoryStatus,
  selectBullmqQueues,
  type StoreStatus,
} from "../../../../dashboard/core/inventory.ts";
import { mergeInventories } from "../../../../dashboard/core/inventory_merge.ts";
import { JOB_SERVICE, type JobsInventory } from "../../../services/jobs/engine/method.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import {
  BULLMQ_NAMESPACE,
  isGrouped,
  OBJECTS_NAMESPACE,
  QUEUE_NAMESPACES,
} from "../../../store/core/keys.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import {
  type LiveObjects,
  OBJECTS_SERVICE,
  type ObjectsQuery,
  type ObjectStatus,
  ownedObjects,
} from "../../../services/objects/inventory.ts";
import {
  ledBullmqQueues,
  localQueues,
  withLastFailures,
} from "../../../services/queues/inventory.ts";
import { ledEntries, memoryByQueue, storedKinds } from "./sizes.ts";
import { failuresOf, Traffic } from "./traffic.ts";

/** From protocol level 2. */
export const INVENTORY: Method<InventoryQuery, unknown> = jsonMethod("inventory", "bulk");
/** From protocol level 2. */
export const OBJECTS: Method<ObjectsQuery, readonly ObjectStatus[]> = jsonMethod(
  "object keys",
  "bulk",
);
/** From protocol level 7. The request names a kind whose stored alarms an operator has deleted. */
export const FORGET_ALARMS: Method<string, true> = jsonMethod("forget alarms", "bulk");

const NO_JOBS: JobsInventory = { jobs: [], held: [], wanted: [], clientTickets: [] };
/** Stands for a member's name. Clients have none. */
const CLIENT = "(client)";

/** Serves {@link INVENTORY}, {@link OBJECTS} and {@link FORGET_ALARMS}. */
export class LocalInventory {
  readonly traffic: Traffic;
  readonly #context: StoreContext;

  constructor(context: StoreContext) {
    this.#context = context;
    this.traffic = new Traffic(context, context.data.stats);
    context.rpc.respond(INVENTORY, (query) => this.#report(query));
    context.rpc.respond(
      OBJECTS,
      (query) => ownedObjects(context, this.#name, this.#objects, query),
    );
    context.rpc.respond(FORGET_ALARMS, async (kind) => {
      await context.components.find(OBJECTS_SERVICE)?.forgetAlarms(kind);
      return true as const;
    });
  }

  get #name(): string {
    return nameOf(this.#context.local.member);
  }

  get #objects(): LiveObjects | undefined {
    // A report does not wait for a blocked application.
    return this.#context.application?.blockedMs
      ? undefined
      : this.#context.components.find(OBJECTS_SERVICE);
  }

  async #report({ details, prefix, limit }: InventoryQuery): Promise<Inventory> {
    const kinds = await this.#objects?.kinds() ?? this.#declaredKinds();
    const led = ledEntries(this.#context);
    const queueBytes = memoryByQueue(led, ({ queueBytes }) => queueBytes);
    const bullmqBytes = memoryByQueue(led, (entries) => entries.managedBytesOf(BULLMQ_NAMESPACE));
    const service = this.#context.components.find(JOB_SERVICE);
    const work = service?.inventory ?? NO_JOBS;
    const selected = <T extends { readonly name: string }>(rows: readonly T[]) =>
      rows.filter(({ name }) => name.startsWith(prefix));
    const queues = selected(localQueues(this.#context, queueBytes.keys()))
      .map((queue) => ({ ...queue, memoryBytes: queueBytes.get(queue.name) ?? 0 }));
    const heldByClients = work.clientTickets.filter(({ isHeld }) => isHeld).length;
    const own: Inventory = {
      jobs: selected(work.jobs).map((job) =>
        details ? job : { ...job, runs: job.runs.map(({ error: _, ...run }) => run) }
      ),
      counts: {
        locks: work.held.filter(({ grant }) => grant.kind === "lock").length + heldByClients,
        lockWaiters: work.wanted.filter(({ kind }) => kind === "lock").length +
          work.clientTickets.length - heldByClients,
        singletons: work.held.filter(({ grant }) => grant.kind === "duty").length,
      },
      ...(details && {
        locks: selected([...this.#holders(work, "lock"), ...clientLocksOf(work)]),
        singletons: selected(this.#holders(work, "duty")),
      }),
      stores: selected(this.#stores()),
      kinds: selected([...kinds, ...storedKinds(led)]),
      queues: details ? withLastFailures(this.#context, queues) : queues,
      bullmqQueues: selectBullmqQueues(ledBullmqQueues(this.#context), prefix)
        .map((queue) => ({ ...queue, memoryBytes: bullmqBytes.get(queue.name) ?? 0 })),
      memory: [this.#memory()],
      traffic: this.traffic.samples,
      truncated: [],
      missing: [],
    };
    return mergeInventories([own], limit, MAX_LISTED);
  }

  /** The kinds of a blocked application must not appear as undeclared. */
  #declaredKinds(): readonly KindStatus[] {
    const { monitor, local } = this.#context;
    return [...new Set(monitor.reportOf(local.member)?.kinds)]
      .map((name) => ({ name, members: 1, live: 0, events: 0 }));
  }

  #holders({ held, wanted }: JobsInventory, kind: "lock" | "duty"): readonly HolderStatus[] {
    const [member, nowMs] = [this.#name, this.#context.wallMs()];
    const waiting = Map.groupBy(wanted.filter((one) => one.kind === kind), ({ name }) => name);
    return [
      ...held.filter(({ grant }) => grant.kind === kind).map(({ grant, ageMs }) => ({
        name: grant.name,
        holder: member,
        sinceMs: Math.round(nowMs - ageMs),
        token: grant.token,
        waiters: [],
      })),
      ...[...waiting].map(([name, { length }]) => ({ name, waiters: [{ member, count: length }] })),
    ];
  }

  #stores(): readonly StoreStatus[] {
    const { data, state } = this.#context;
    const sizes = new Map<string, { entries: number; bytes: number }>();
    const sizeOf = (name: string) => {
      if (!sizes.has(name)) sizes.set(name, { entries: 0, bytes: 0 });
      return sizes.get(name)!;
    };
    for (const { tables } of ledEntries(this.#context)) {
      for (const table of tables.values()) {
        if (isGrouped(table.prefix)) continue;
        const size = sizeOf(table.prefix.slice(0, -1));
        size.entries += table.size;
        size.bytes += table.bytes;
      }
    }
    const policies = new Map(state.stores?.map((policy) => [policy.name, policy]));
    for (const name of [...policies.keys(), ...data.stats.all.keys()]) sizeOf(name);
    return [...sizes].map(([name, size]) => {
      const counters = data.stats.all.get(name);
      return {
        name,
        ...size,
        reads: counters?.reads.count ?? 0,
        hits: counters?.hits ?? 0,
        writes: counters?.writes.count ?? 0,
        failures: counters ? failuresOf([counters.reads, counters.writes]) : 0,
        evictions: counters?.evictions ?? 0,
        evict: policies.get(name)?.evict ? "lru" : undefined,
        maxBytes: policies.get(name)?.maxBytes,
      };
    });
  }

  #memory(): MemoryStatus {
    const { database } = this.#context.data;
    const { usage, maxBytes } = this.#context.data.replicas;
    return {
      member: this.#name,
      dataBytes: usage.dataBytes,
      evictableBytes: usage.evictableBytes,
      objectBytes: usage.bytesOf(OBJECTS_NAMESPACE),
      taskBytes: QUEUE_NAMESPACES.reduce((sum, namespace) => sum + usage.bytesOf(namespace), 0),
      bullmqBytes: usage.bytesOf(BULLMQ_NAMESPACE),
      budgetBytes: maxBytes < Infinity ? maxBytes : undefined,
      ...(database &&
        {
          database: {
            commitMs: database.writer.commitMs,
            writtenRows: database.writer.writtenRows,
            loadedRows: database.loader.loadedRows,
            loading:
              this.#context.state.partitions.filter((_, id) => database.loader.epochOf(id)).length,
          },
        }),
    };
  }
}

function clientLocksOf({ clientTickets }: JobsInventory): readonly HolderStatus[] {
  return [...Map.groupBy(clientTickets, ({ grant }) => grant.name)].map(([name, tickets]) => {
    const held = tickets.find(({ isHeld }) => isHeld);
    const count = tickets.length - (held ? 1 : 0);
    return {
      name,
      ...held && { holder: CLIENT, token: held.grant.token },
      waiters: count > 0 ? [{ member: CLIENT, count }] : [],
    };
  });
}
