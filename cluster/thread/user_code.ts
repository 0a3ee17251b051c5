/**
 * The options that are user code. They run on the application side, and the engine gets proxies.
 *
 * @module
 */
import type { Held } from "../coordination/leaderships.ts";
import type { PartitionId } from "../coordination/placement/partition_id.ts";
import type { Member } from "../coordination/view.ts";
import type { CallOptions } from "../../kit/calls.ts";
import type { Clock } from "../../kit/clock.ts";
import { pauseAtMost, untilAborted } from "../../kit/scheduling/clock_waits.ts";
import type { ClusterReader } from "../member/cluster_access.ts";
import { type DataEntry, INCOMPLETE_IMPORT } from "../member/handoff/provider.ts";
import type { MemberHooks } from "../member/hook_calls.ts";
import type { ResolvedOptions } from "../member/resolved_options.ts";
import { type Emit, emitted } from "./bridge/streams.ts";
import type { Interface } from "./bridge/stubs.ts";
import { type EngineConfig, HEARTBEAT_MS } from "./protocol.ts";
import { callbackAbortController } from "../coordination/callback_signal.ts";

/** Entries cross in batches, since each round trip may wait for a busy event loop. */
const BATCH_BYTES = 256 * 1024;
const BATCH_ENTRIES = 256;

type WithSignal = Required<CallOptions>;
type Entries = readonly DataEntry[];

/** The methods of {@link USER_CODE}. */
export interface UserCode {
  partitionAssigned(
    partition: PartitionId,
    from: readonly Member[],
    options: WithSignal,
  ): Promise<void>;
  partitionUnassigned(partition: PartitionId, options: WithSignal): Promise<void>;
  /** Settles only once the leadership has ended, or the hook has failed. */
  leaderElected(partition: PartitionId, held: Held): Promise<void>;
  export(partition: PartitionId, options: WithSignal): AsyncIterable<Entries>;
  import(
    partition: PartitionId,
    produce: (emit: Emit<Entries>) => Promise<void>,
    options: WithSignal,
  ): Promise<void>;
  remove(partition: PartitionId): Promise<void>;
  discover(
    onFailure: (source: string, error: unknown) => Promise<void>,
    options: CallOptions,
  ): Promise<readonly string[]>;
}

export const USER_CODE: Interface<UserCode> = {
  name: "user code",
  methods: {
    partitionAssigned: "request",
    partitionUnassigned: "request",
    leaderElected: "request",
    export: "stream",
    import: "request",
    remove: "request",
    discover: "request",
  },
};

/** The application's side. */
export function userCodeOf(
  cluster: ClusterReader,
  { hooks, provide, discovery, logger }: ResolvedOptions,
): UserCode {
  return {
    async partitionAssigned(partition, sources, { signal }) {
      const from = Object.freeze(
        sources.flatMap(({ name }) => cluster.members.find((one) => one.name === name) ?? []),
      );
      await hooks.partitionAssigned!({ cluster, partition, signal, from });
    },
    async partitionUnassigned(partition, { signal }) {
      await hooks.partitionUnassigned!({
        cluster,
        partition,
        signal,
        to: cluster.replicas(partition),
      });
    },
    async leaderElected(partition, { token, signal }) {
      if (!signal.aborted) await hooks.leaderElected!({ cluster, partition, token, signal });

      await untilAborted(signal);
    },
    async *export(partition, { signal }) {
      // It must also abort when the export has ended, by when the engine's signal no longer reaches here.
      const abort = callbackAbortController(logger, partition);
      void untilAborted(signal).then(() => abort.abort(signal.reason));
      try {
        const entries = await provide!.export(partition, { signal: abort.signal });
        if (!(Symbol.asyncIterator in Object(entries) || Symbol.iterator in Object(entries))) {
          throw new TypeError("export() returned nothing to loop over");
        }
        yield* batchesOf(entries);
      } finally {
        abort.abort();
      }
    },
    async import(partition, produce, options) {
      await provide!.import(partition, entriesOf(emitted(produce)), options);
    },
    remove: async (partition) => void await provide!.remove(partition),
    discover: async (onFailure, options) =>
      await discovery!.discover({
        ...options,
        onFailure: ({ source, error }) => void onFailure(source, error).catch(() => {}),
      }),
  };
}

/** The engine's side. */
export function proxiesOf(
  code: UserCode,
  config: EngineConfig,
  clock: () => Clock,
): Partial<Pick<ResolvedOptions, "hooks" | "provide" | "discovery">> {
  const { provide, discovery } = config;
  const hooks: MemberHooks = {
    partitionAssigned: ({ partition, from, signal }) =>
      code.partitionAssigned(partition, from, { signal }),
    partitionUnassigned: ({ partition, signal }) => code.partitionUnassigned(partition, { signal }),
    leaderElected: ({ partition, token, signal }) =>
      whileHeld(clock(), signal, () => code.leaderElected(partition, { token, signal })),
  };
  return {
    hooks: Object.fromEntries(config.hooks.map((name) => [name, hooks[name]])),
    ...(provide && {
      provide: {
        ...provide,
        export: (partition, options) => entriesOf(code.export(partition, options)),
        async import(partition, entries, options) {
          let isComplete = false;
          const produce = async (emit: Emit<Entries>): Promise<void> => {
            for await (const batch of batchesOf(entries)) if (!await emit(batch)) return;
            isComplete = true;
          };
          await code.import(partition, produce, options);
          // The last batch has reached the end of `entries`, whether or not the application took all of it.
          if (!isComplete) throw new Error(INCOMPLETE_IMPORT);
        },
        remove: (partition) => code.remove(partition),
      },
    }),
    ...(discovery && {
      discovery: {
        ...discovery,
        discover: ({ onFailure, ...options } = {}) =>
          code.discover(
            (source, error) => Promise.resolve(onFailure?.({ source, error })),
            options,
          ),
      },
    }),
  };
}

/** Repeats work that ended while its lease lasts here: the application's copy of a deadline is slightly earlier. */
export async function whileHeld(
  clock: Clock,
  signal: AbortSignal,
  work: () => Promise<void>,
): Promise<void> {
  while (!signal.aborted) {
    await work();
    await pauseAtMost(clock, HEARTBEAT_MS, signal);
  }
}

/** Malformed entries pass, for the engine to reject. Bytes are copied, since an export may reuse its buffer. */
async function* batchesOf(
  entries: Iterable<DataEntry> | AsyncIterable<DataEntry>,
): AsyncGenerator<Entries> {
  const batch: DataEntry[] = [];
  let bytes = 0;
  for await (const entry of entries) {
    batch.push(
      Array.isArray(entry)
        ? entry.map((part) => part instanceof Uint8Array ? new Uint8Array(part) : part) as never
        : entry,
    );
    bytes += entry?.[0]?.length + entry?.[1]?.length;
    if (bytes < BATCH_BYTES && batch.length < BATCH_ENTRIES) continue;
    yield batch.splice(0);
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

async function* entriesOf(batches: AsyncIterable<Entries>): AsyncGenerator<DataEntry> {
  for await (const batch of batches) yield* batch;
}
