// @ts-nocheck: test code
/**
 * Runs real nodes in one process, with virtual time, a partitionable memory network and stores that
 * survive restarts.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import type { Clock } from "../../kit/clock.ts";
import { memoryNetwork } from "../../transport/memory/memory.ts";
import {
  type Conn,
  type DialOptions,
  type Transport,
  type TransportHandlers,
  UnreachableError,
} from "../../transport/transport.ts";
import { ProposalError } from "../errors.ts";
import type { LogStore, SnapshotStore } from "../log_store.ts";
import type { Founder, RaftNodeOptions } from "./node_options.ts";
import { RaftNode } from "./raft_node.ts";
import { MemorySnapshotStore } from "../snapshot/memory_snapshot_store.ts";
import type { AppliedCommand, StateMachine } from "../state_machine.ts";
import { MemoryLogStore } from "../wal/memory_log_store.ts";
import { seeded } from "../../kit/pure/_harness_seeded.ts";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";

/** One turn of the event loop. */
export const turn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** A clock that advances when the event loop is idle. */
export class VirtualTime implements Clock {
  readonly #clock = new VirtualClock(0);
  readonly now: Clock["now"] = () => this.#clock.now();
  readonly setTimer: Clock["setTimer"] = (afterMs, fire) => this.#clock.setTimer(afterMs, fire);

  /** Runs until `seen` returns a value. @throws {Error} After one virtual minute. */
  async until<T>(what: string, seen: () => T | undefined | false): Promise<T> {
    const end = this.now() + 60_000;
    for (let stuck = 0;;) {
      for (let turns = 0; turns < 12; turns++) {
        const value = seen();
        if (value !== undefined && value !== false) return value;
        await turn();
      }
      const beforeMs = this.now();
      if (!this.#clock.fireInstant(end)) throw new Error(`Timed out waiting until ${what}`);
      stuck = this.now() > beforeMs ? 0 : stuck + 1;
      if (stuck > 1000) throw new Error(`Timers keep firing: ${what}`);
    }
  }

  /** Advances time until a promise settles, and returns its value or error. */
  async settled<T>(promise: Promise<T>): Promise<{ value?: T; error?: unknown }> {
    let outcome: { value?: T; error?: unknown } | undefined;
    promise.then((value) => outcome = { value }, (error) => outcome = { error });
    return await this.until("a promise settles", () => outcome);
  }

  /** Advances time until a promise resolves. */
  async value<T>(promise: Promise<T>): Promise<T> {
    const outcome = await this.settled(promise);
    if ("error" in outcome) throw outcome.error;
    return outcome.value as T;
  }

  /** Returns a scheduler that delays each action by `delayMs()` and preserves their order. */
  inOrder(delayMs: () => number): (act: () => void) => void {
    const waiting: (() => void)[] = [];
    let last = 0;
    return (act) => {
      waiting.push(act);
      last = Math.max(last, this.now() + delayMs());
      this.setTimer(last - this.now(), () => waiting.shift()!());
    };
  }

  /** Advances time by `ms`. */
  async pass(ms: number): Promise<void> {
    const end = this.now() + ms;
    this.setTimer(ms, () => {});
    await this.until("time passes", () => this.now() >= end);
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A list of strings. Each command's result is its position, from 1. */
export class Journal implements StateMachine<number> {
  lines: readonly string[] = [];
  /** Blocks `apply`. */
  blocker: Promise<void> | undefined;

  apply(commands: readonly AppliedCommand[]): readonly number[] | Promise<readonly number[]> {
    const run = () => {
      const before = this.lines.length;
      this.lines = this.lines.concat(commands.map(({ command }) => decoder.decode(command)));
      return commands.map((_, i) => before + i + 1);
    };
    return this.blocker === undefined ? run() : this.blocker.then(run);
  }

  snapshot(): Iterable<Uint8Array> {
    const text = JSON.stringify(this.lines);
    return [encoder.encode(text.slice(0, 5)), encoder.encode(text.slice(5))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const stream = new TextDecoder();
    let text = "";
    for await (const chunk of chunks) text += stream.decode(chunk, { stream: true });
    this.lines = JSON.parse(text + stream.decode());
  }
}

/** Encodes a string as a command. */
export const line = (text: string): Uint8Array => encoder.encode(text);

/** A member and its stores. */
export interface Member {
  readonly id: string;
  readonly address: string;
  readonly log: MemoryLogStore;
  readonly snapshots: MemorySnapshotStore;
  journal: Journal;
  node: RaftNode<number> | undefined;
}

/** Overrides of a member's default options. */
export type MemberOptions = Partial<RaftNodeOptions<number>> & {
  /** Wraps the store, for example to inject faults. */
  readonly wrapLog?: (log: LogStore) => LogStore;
  readonly wrapSnapshots?: (snapshots: SnapshotStore) => SnapshotStore;
};

/** A Raft group under test. */
export class Group {
  readonly time: VirtualTime = new VirtualTime();
  readonly members: Map<string, Member> = new Map();
  readonly #network = memoryNetwork();
  readonly #conns = new Set<{ readonly from: string; readonly to: string; readonly conn: Conn }>();
  readonly #isolated = new Set<string>();
  #seed = 1;
  /** The network latency, drawn for each write. */
  latencyMs: (() => number) | undefined;

  /** Opens or reopens a member. */
  async start(id: string, options: MemberOptions = {}): Promise<RaftNode<number>> {
    const before = this.members.get(id);
    const log = new MemoryLogStore(before?.log);
    const snapshots = new MemorySnapshotStore(before?.snapshots);
    const address = options.address ?? `${id}:1`;
    const journal = new Journal();
    const { wrapLog, wrapSnapshots, ...rest } = options;
    const member: Member = { id, address, log, snapshots, journal, node: undefined };
    this.members.set(id, member);
    const node = await RaftNode.open<number>({
      id,
      clusterName: "test",
      address,
      transport: options.transport ?? this.transport(address),
      log: wrapLog?.(log) ?? log,
      snapshots: wrapSnapshots?.(snapshots) ?? snapshots,
      stateMachine: journal,
      heartbeatIntervalMs: 10,
      electionTimeoutMs: 100,
      clock: this.time,
      // In a busy process, the default waits for a real timer, which virtual time would overtake.
      defer: (act) => void setImmediate(act),
      random: seeded(this.#seed++),
      transportLimits: { minBackoffMs: 5, maxBackoffMs: 20 },
      ...rest,
    });
    member.node = node;
    return node;
  }

  /** Bootstraps a group with these voters. */
  async bootstrap(ids: readonly string[], options: MemberOptions = {}): Promise<void> {
    const bootstrap = initialVoters(ids);
    for (const id of ids) await this.start(id, { bootstrap, ...options });
  }

  /** Returns a running member's node. */
  node(id: string): RaftNode<number> {
    return this.members.get(id)!.node!;
  }

  /** The running nodes. */
  get nodes(): RaftNode<number>[] {
    return [...this.members.values()].flatMap(({ node }) => node ?? []);
  }

  /** Closes a member and keeps its stores. */
  async stop(id: string): Promise<void> {
    const member = this.members.get(id)!;
    const node = member.node;
    member.node = undefined;
    await node?.close();
  }

  /** Discards a stopped member's stores. */
  wipe(id: string): void {
    this.members.delete(id);
  }

  async close(): Promise<void> {
    for (const id of this.members.keys()) await this.stop(id);
  }

  /** Waits for a leader that a majority of `among` follows. */
  async leader(among: readonly string[] = [...this.members.keys()]): Promise<RaftNode<number>> {
    return await this.time.until("a leader is elected", () => {
      const nodes = among.flatMap((id) => this.members.get(id)?.node ?? []);
      return nodes.find((node) =>
        node.status.role === "leader" &&
        nodes.filter(({ status }) =>
          status.term === node.status.term && (status.leader?.id ?? status.id) === node.id
        ).length > among.length / 2
      );
    });
  }

  /** Returns the running nodes other than `leader`. */
  others(leader: RaftNode<number>): RaftNode<number>[] {
    return this.nodes.filter((node) => node !== leader);
  }

  /** Waits until the given members have applied exactly these lines. */
  async agree(
    lines: readonly string[],
    ids: readonly string[] = [...this.members.keys()],
  ): Promise<void> {
    const wanted = JSON.stringify(lines);
    await this.time.until(
      `all members have ${wanted.slice(0, 200)}`,
      () => ids.every((id) => JSON.stringify(this.members.get(id)!.journal.lines) === wanted),
    );
  }

  /** Partitions a member from the others. */
  isolate(id: string): void {
    const address = `${id}:1`;
    this.#isolated.add(address);
    for (const { from, to, conn } of [...this.#conns]) {
      if (from === address || to === address) conn.abort(new Error("partitioned"));
    }
  }

  /** Reconnects an isolated member. */
  heal(id: string): void {
    this.#isolated.delete(`${id}:1`);
  }

  /** Returns a transport that is subject to partitions and latency. */
  transport(address: string): Transport {
    const inner = this.#network.transport(address);
    return {
      get stats() {
        return inner.stats;
      },
      serve: (handlers: TransportHandlers) => inner.serve(handlers),
      send: () => {},
      dial: async (to: string, options?: DialOptions) => {
        if (this.#isolated.has(address) || this.#isolated.has(to)) {
          throw new UnreachableError(to, "The network is partitioned");
        }
        const conn = this.#withLatency(await inner.dial(to, options));
        this.#conns.add({ from: address, to, conn });
        return conn;
      },
      close: () => inner.close(),
      [Symbol.asyncDispose]: () => inner.close(),
    };
  }

  /** Delays writes in order. In-flight writes are lost if the connection closes. */
  #withLatency(conn: Conn): Conn {
    const { latencyMs, time } = this;
    if (latencyMs === undefined) return conn;
    const later = time.inOrder(latencyMs);
    return wrapped(conn, {
      write: (bytes: Uint8Array) => {
        const sent = bytes.slice();
        later(() => void conn.write(sent).catch(() => {}));
        return Promise.resolve();
      },
    });
  }
}

/** The IDs of a three-member group. */
export const abc: readonly string[] = ["a", "b", "c"];

/** Returns a `bootstrap` list. */
export function initialVoters(ids: readonly string[]): readonly Founder[] {
  return ids.map((id) => ({ id, address: `${id}:1` }));
}

/** Advances time and returns a proposal's error. */
export async function refused<T>(group: Group, promise: Promise<T>): Promise<ProposalError> {
  const { error } = await group.time.settled(promise);
  if (error instanceof ProposalError) return error;
  throw new Error(`Expected a ProposalError: current value is ${error}`);
}

/** Returns a proxy of `target` with some members overridden. */
export function wrapped<T extends object>(target: T, over: Partial<T>): T {
  return new Proxy(target, {
    get(_, name) {
      const value: unknown = Reflect.get(over, name) ?? Reflect.get(target, name, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
