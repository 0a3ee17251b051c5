// @ts-nocheck: test code
/**
 * Transports that record their events, for tests.
 *
 * @module
 */
import { type Clock, systemClock } from "../../kit/clock.ts";
import { joined } from "../../kit/pure/joined.ts";
import type { Transport } from "../../transport/transport.ts";
import type { SnapshotMeta } from "../core/entry.ts";
import type { Message, SnapshotMessage } from "../core/message.ts";
import { MemorySnapshotStore } from "../snapshot/memory_snapshot_store.ts";
import {
  RaftTransport,
  type RaftTransportLimits,
  type SnapshotDestination,
} from "./raft_transport.ts";

/** A heartbeat from `a` to `b`. */
export const heartbeat = (term: number): Message => ({
  type: "heartbeat",
  from: "a",
  to: "b",
  term,
  commit: 0,
  round: 0,
});

/** One node's transport and recorded events. */
export interface End {
  readonly raft: RaftTransport;
  readonly snapshots: MemorySnapshotStore;
  /** Received events, as `type` or `type detail`. */
  readonly events: string[];
  /** Every message in full. */
  readonly messages: unknown[];
  /** Resolves once a recorded event satisfies `wanted`. */
  until(wanted: (line: string) => boolean): Promise<string>;
  /** The response to an incoming snapshot, which by default goes to `snapshots`. */
  destination: ((message: SnapshotMessage) => Promise<SnapshotDestination>) | undefined;
  /** Simulates a full write backlog. */
  full: boolean;
}

/** Options of {@link end}. */
export interface EndOptions {
  readonly transport: Transport;
  readonly id: string;
  readonly address: string;
  readonly cluster?: string;
  readonly limits?: RaftTransportLimits;
  readonly defer?: (callback: () => void) => void;
  readonly clock?: Clock;
}

/** Creates and starts a transport. */
export function end(options: EndOptions): End {
  const events: string[] = [];
  const messages: unknown[] = [];
  const waiting: { wanted: (line: string) => boolean; resolve: (line: string) => void }[] = [];
  const record = (line: string) => {
    events.push(line);
    for (const one of [...waiting]) {
      if (!one.wanted(line)) continue;
      waiting.splice(waiting.indexOf(one), 1);
      one.resolve(line);
    }
  };
  const snapshots = new MemorySnapshotStore();
  const self: End = {
    events,
    messages,
    snapshots,
    destination: undefined,
    full: false,
    until: (wanted) => {
      const line = events.find(wanted);
      if (line !== undefined) return Promise.resolve(line);
      return new Promise((resolve) => waiting.push({ wanted, resolve }));
    },
    raft: new RaftTransport({
      transport: options.transport,
      clock: options.clock ?? systemClock(),
      random: () => 0.5,
      cluster: options.cluster ?? "test",
      id: options.id,
      address: options.address,
      ...(options.limits && { limits: options.limits }),
      ...(options.defer && { defer: options.defer }),
      handlers: {
        message: (message) => {
          messages.push(message);
          record(`${message.type} ${message.term}`);
        },
        forwarded: (from, forwarded) => {
          messages.push(forwarded);
          record(`${forwarded.type} ${forwarded.request} from ${from}`);
        },
        snapshot: async (message): Promise<SnapshotDestination> =>
          self.destination?.(message) ?? {
            type: "sink",
            sink: await snapshots.receive(message.meta, {
              leader: message.from,
              term: message.term,
            }),
          },
        snapshotReceived: ({ meta }) => record(`taken ${meta.id}`),
        unreachable: (node) => record(`unreachable ${node}`),
        refused: (reason, detail) => record(`refused ${reason} ${detail}`),
        full: () => self.full,
      },
    }),
  };
  self.raft.serve();
  return self;
}

/** Stores a snapshot of the given size. */
export async function stored(store: MemorySnapshotStore, bytes: number): Promise<SnapshotMeta> {
  const meta: SnapshotMeta = {
    index: 7,
    term: 2,
    configIndex: 0,
    id: "7-2",
    config: {
      voters: ["a", "b"],
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
      addresses: [["a", "a:1"], ["b", "b:1"]],
    },
  };
  const sink = await store.create(meta);
  for (let at = 0; at < bytes; at += 100_000) {
    await sink.write(new Uint8Array(Math.min(100_000, bytes - at)).fill(at / 100_000));
  }
  await sink.commit();
  return meta;
}

/** Returns a stored snapshot's data. */
export async function bytesOf(store: MemorySnapshotStore, id: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of await store.read(id)) chunks.push(chunk);
  return joined(chunks);
}
