/**
 * Reports what this member keeps for the application.
 *
 * @module
 */
import { nameOf } from "../../../coordination/core/state.ts";
import {
  type Inventory,
  type InventoryQuery,
  MAX_LISTED,
  type MemoryStatus,
  type StoreStatus,
} from "../../../../dashboard/core/inventory.ts";
import { mergeInventories } from "../../../../dashboard/core/inventory_merge.ts";
import {
  isGrouped,
  parseStoreName,
  storeNamespace,
  type StoreType,
} from "../../../store/core/keys.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { Service, ServiceContext } from "../../service.ts";
import { ledEntries, ledPartitions, selected } from "./sizes.ts";
import { failuresOf, Traffic } from "./traffic.ts";

export const INVENTORY: Method<InventoryQuery, unknown> = jsonMethod("inventory", "bulk");

/** Every report has these fields. The services fill them. */
const REQUIRED = {
  jobs: [],
  counts: { locks: 0, lockWaiters: 0, singletons: 0 },
  kinds: [],
  queues: [],
  bullmqQueues: [],
};
const REQUIRED_MEMORY = { objectBytes: 0, taskBytes: 0, bullmqBytes: 0 };

/** Serves {@link INVENTORY}. */
export class LocalInventory {
  readonly traffic: Traffic;
  readonly #context: ServiceContext;

  constructor(context: ServiceContext, services: readonly Service[]) {
    this.#context = context;
    const { clock, data: { stats, replicas } } = context;
    this.traffic = new Traffic(context, stats, () => {
      stats.expire(clock.now(), (_, name) => replicas.usage.bytesOf(storeNamespace(name)) > 0);
      for (const service of services) service.expireCounters?.(context);
    });
    context.rpc.respond(INVENTORY, (query) => this.#report(services, query));
  }

  async #report(services: readonly Service[], query: InventoryQuery): Promise<Inventory> {
    const ledBefore = new Set(ledPartitions(this.#context));
    const parts = await Promise.all(
      services.map(async ({ inventory }) => await inventory?.(this.#context, query)),
    );
    const stores = this.#stores();
    const own: Inventory = {
      ...Object.assign({}, REQUIRED, ...parts),
      stores: selected(stores.store, query),
      lists: selected(stores.lists, query),
      sets: selected(stores.sets, query),
      memory: [Object.assign(this.#memory(), ...parts.map((part) => part?.memory))],
      traffic: this.traffic.samples,
      truncated: [],
      missing: [],
    };
    const counted = ledPartitions(this.#context).filter((id) => ledBefore.has(id));
    return { ...mergeInventories([own], query.limit, MAX_LISTED), counted };
  }

  #stores(): Readonly<Record<StoreType, readonly StoreStatus[]>> {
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
    const rows: Record<StoreType, StoreStatus[]> = { store: [], lists: [], sets: [] };
    for (const [store, size] of sizes) {
      const counters = data.stats.all.get(store), { type, name } = parseStoreName(store);
      rows[type].push({
        name,
        ...size,
        reads: counters?.reads.count ?? 0,
        hits: counters?.hits ?? 0,
        writes: counters?.writes.count ?? 0,
        failures: counters ? failuresOf([counters.reads, counters.writes]) : 0,
        evictions: counters?.evictions ?? 0,
        evict: policies.get(store)?.evict ? "lru" : undefined,
        maxBytes: policies.get(store)?.maxBytes,
      });
    }
    return rows;
  }

  #memory(): MemoryStatus {
    const { database } = this.#context.data;
    const { usage, maxBytes } = this.#context.data.replicas;
    return {
      member: nameOf(this.#context.local.member),
      dataBytes: usage.dataBytes,
      evictableBytes: usage.evictableBytes,
      ...REQUIRED_MEMORY,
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
