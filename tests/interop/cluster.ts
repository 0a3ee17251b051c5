/**
 * A cluster of peers under test, and the check that all live nodes have converged.
 *
 * @module
 */
import { pushPullIntervalMs } from "../../gossip/swim/formulas.ts";
import type { PeerState } from "../../shard/peer.ts";
import { differences } from "./differences.ts";
import type { PeerKind } from "./kinds.ts";
import {
  isReset,
  isTimeout,
  type OwnersQuery,
  type PeerClaim,
  PeerProgram,
  type PeerView,
  type TlsFiles,
} from "./line_protocol.ts";
import { randomKeys, seeded } from "./seeded.ts";
import type { Ports } from "./ports.ts";
import { ProgramError } from "../support/program.ts";

/** One node of the cluster: a process, or one of the many nodes of a process. */
export interface Member {
  /** Unique in the cluster. */
  readonly name: string;
  /** Its listen address. */
  readonly addr: string;
  /** Its implementation. */
  readonly kind: PeerKind;
  /** The process that it runs in. */
  readonly program: PeerProgram;
  /** Its name, when its process runs more than one node. */
  readonly node?: string;
}

/** Options of {@link Cluster}. */
export interface ClusterOptions {
  /** Allocates ports. */
  readonly ports: Ports;
  /** Seeds the keys that are looked up. */
  readonly seed: number;
  /** TLS between the peers. Default: cleartext. */
  readonly tls?: TlsFiles;
  /** Name of the cluster. @default {"interop"} */
  readonly label?: string;
  /** Network namespace that the processes run in. Default: the driver's. */
  readonly netns?: string;
}

/** Options of {@link Cluster.agree}. */
export interface AgreeOptions {
  /**
   * The timeout for all peer lists to converge. The default allows for the state exchange that
   * repairs a missed update, which {@link Cluster.late} counts.
   */
  readonly withinMs?: number;
  /** Keys looked up; 0: none. @default {10000} */
  readonly keys?: number;
}

/** The result of {@link Cluster.agree}. */
export interface Agreement {
  /** The number of nodes, all of which had the expected list. */
  readonly nodes: number;
  /** The number of nodes that looked up the keys, all with the same result. */
  readonly answered: number;
  /** When the last list became right, in wall milliseconds; 0 when only processes of many nodes were asked. */
  readonly at: number;
}

/**
 * Gossip delivers within seconds or not at all. Each node sends an update in 4·⌈log₁₀(n + 1)⌉
 * packets to random peers, so one update in sixteen misses a node among 9, and one in a thousand
 * among 150. Those nodes wait for the periodic state exchange.
 */
const lateAfterMs = 5_000;

/** Covers two state exchanges, since the first partner may have missed the update too. */
function healingMs(nodes: number): number {
  return 2 * pushPullIntervalMs(nodes, 30_000) + 10_000;
}

const lookups = [
  { algorithm: "ring", tokens: 512, count: 3, op: "read" },
  { algorithm: "ring", tokens: 512, count: 2, op: "readWrite" },
  { algorithm: "rendezvous", count: 3, op: "read" },
  { algorithm: "multiprobe", count: 3, op: "read" },
] as const;

/** Runs peers, and tracks the peer list that each must report. */
export class Cluster {
  readonly #options: ClusterOptions;
  readonly #members = new Map<string, Member>();
  readonly #expected = new Map<string, PeerClaim>();
  readonly #programs = new Set<PeerProgram>();
  #agreements = 0;
  #repeatedJoins = 0;
  #timely = 0;
  #late = 0;

  /** Creates an empty cluster. */
  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  /** The live, joined members, by name. */
  get members(): readonly Member[] {
    return [...this.#members.values()];
  }

  /** The number of retried joins, which need an external peer or a shared process. */
  get repeatedJoins(): number {
    return this.#repeatedJoins;
  }

  /** The numbers of convergence checks that did and did not wait for a state exchange. */
  get late(): { readonly late: number; readonly timely: number } {
    return { late: this.#late, timely: this.#timely };
  }

  /** A member's expected state in every list. */
  stateOf(member: Member): PeerState {
    return this.#expected.get(member.name)?.state ?? "viewer";
  }

  /** A free port. */
  port(): number {
    return this.#options.ports.take(1);
  }

  /** Starts a process with one node, which has not joined yet. */
  spawn(kind: PeerKind, name: string, args: readonly string[] = []): Member {
    const addr = `127.0.0.1:${this.#options.ports.take(1)}`;
    const program = this.#run(kind, ["--name", name, "--addr", addr, ...args]);
    return { name, addr, kind, program };
  }

  /** Starts a process with many nodes, `prefix`0, `prefix`1, …; peers of ours only. */
  spawnMany(kind: PeerKind, prefix: string, count: number): readonly Member[] {
    const port = this.#options.ports.take(count);
    const args = ["--addr", `127.0.0.1:${port}`, "--nodes", `${count}`, "--name-prefix", prefix];
    const program = this.#run(kind, args);
    return Array.from({ length: count }, (_, i) => {
      const name = `${prefix}${i}`;
      return { name, node: name, addr: `127.0.0.1:${port + i}`, kind, program };
    });
  }

  /**
   * Starts a node in its own process and joins it through `via`. Without `via`, it bootstraps the
   * cluster.
   */
  async add(
    kind: PeerKind,
    name: string,
    via: readonly Member[] = [],
    args: readonly string[] = [],
  ): Promise<Member> {
    const member = this.spawn(kind, name, args);
    await this.join(member, via);
    return member;
  }

  /** Joins a node through others. */
  async join(member: Member, via: readonly Member[]): Promise<void> {
    const request = {
      do: "start",
      ...(member.node === undefined ? {} : { node: member.node }),
      peers: via.map((other) => other.addr),
    } as const;
    for (let attempt = 1;; attempt++) {
      try {
        await about(member, "start", member.program.request(request));
        break;
      } catch (error) {
        // ckit loses about one reply in a thousand, even among its own nodes (a sleeping reader is
        // not woken within its 2 s), and a process with dozens of nodes may be busy for longer.
        // The other node's timeout may then expire first, and the busy one sees only a reset.
        // Applications retry, so the driver does too, but only in these cases.
        const excused = member.node === undefined
          ? [member, ...via].some(({ kind }) => kind.outside) && isTimeout(error as Error)
          : isTimeout(error as Error) || isReset(error as Error);
        if (!excused || attempt === 3) throw error;
        this.#repeatedJoins++;
      }
    }
    this.#members.set(member.name, member);
    this.#expected.set(member.name, { name: member.name, addr: member.addr, state: "viewer" });
  }

  /** Changes a node's state. Resolves once the node has broadcast it. */
  async state(member: Member, state: PeerState): Promise<void> {
    this.#expected.set(member.name, { name: member.name, addr: member.addr, state });
    await about(
      member,
      `state ${state}`,
      member.program.request({
        do: "state",
        ...(member.node === undefined ? {} : { node: member.node }),
        state,
      }),
    );
  }

  /** Stops a node: it leaves, then its process must end with code 0. */
  async stop(member: Member): Promise<void> {
    this.#forget(member);
    await about(member, "stop", member.program.request({ do: "stop" }));
    const { code } = await member.program.ended;
    if (code !== 0) throw new Error(`${member.name} stopped with exit code ${code}`);
  }

  /** Ends a node's process with SIGKILL. */
  async kill(member: Member): Promise<void> {
    this.#forget(member);
    await member.program.end();
  }

  /**
   * Waits until every member has the whole peer list, each peer at its address and in its state, and itself marked; then looks up keys
   * with every algorithm on all that can.
   *
   * @throws {Error} When a list is not right in time, or two nodes place one key differently. The message names them.
   */
  async agree(options: AgreeOptions = {}): Promise<Agreement> {
    const { keys = 10_000 } = options;
    const withinMs = options.withinMs ?? healingMs(this.#members.size);
    const began = performance.now();
    const expected = [...this.#expected.values()].sort(byName);
    const signal = AbortSignal.timeout(withinMs);
    const crowds = new Set<PeerProgram>();
    const views: Promise<number>[] = [];
    for (const member of this.#members.values()) {
      if (member.node === undefined) {
        views.push(this.#viewOf(member, expected, signal, withinMs));
      } else if (!crowds.has(member.program)) {
        crowds.add(member.program);
        const asked = member.program.request({ do: "agree", peers: expected, ms: withinMs });
        views.push(about(member, "agree", asked).then(() => 0));
      }
    }
    const settled = await Promise.allSettled(views);
    const wrong = settled.filter((one) => one.status === "rejected").map((one) =>
      one.reason.message
    );
    if (wrong.length > 0) throw new Error(wrong.slice(0, 8).join("\n    "));
    if (options.withinMs === undefined) {
      if (performance.now() - began < lateAfterMs) this.#timely++;
      else this.#late++;
    }
    const at = Math.max(...settled.map((one) => one.status === "fulfilled" ? one.value : 0));
    const answered = keys === 0 ? 0 : await this.#place(keys, expected, withinMs);
    return { nodes: this.#members.size, answered, at };
  }

  /** Waits until one member's list satisfies `accepts`. */
  until(member: Member, accepts: (view: PeerView) => boolean, withinMs: number): Promise<PeerView> {
    return member.program.until(accepts, AbortSignal.timeout(withinMs));
  }

  /** Kills whatever still runs. */
  async close(): Promise<void> {
    await Promise.all([...this.#programs].map((program) => program.end()));
  }

  #run(kind: PeerKind, args: readonly string[]): PeerProgram {
    const { tls, netns } = this.#options;
    const program = new PeerProgram({
      command: kind.command,
      ...(netns === undefined ? {} : { netns }),
      args: [
        ...args,
        "--label",
        this.#options.label ?? "interop",
        ...(tls === undefined
          ? []
          : ["--tls-cert", tls.cert, "--tls-key", tls.key, "--tls-ca", tls.ca]),
      ],
    });
    this.#programs.add(program);
    void program.ended.then(() => this.#programs.delete(program));
    return program;
  }

  #forget(member: Member): void {
    this.#members.delete(member.name);
    this.#expected.delete(member.name);
  }

  async #viewOf(
    member: Member,
    expected: readonly PeerClaim[],
    signal: AbortSignal,
    withinMs: number,
  ): Promise<number> {
    try {
      const view = await member.program.until(
        (view) => differences(member.name, view.peers, expected).length === 0,
        signal,
      );
      return view.at;
    } catch (error) {
      if (error instanceof ProgramError) throw new Error(`${member.name}: ${error.message}`);
      const wrong = differences(member.name, member.program.view.peers, expected);
      throw new Error(
        `${member.name} after ${withinMs / 1_000} s: ${wrong.slice(0, 6).join(", ")}` +
          (wrong.length > 6 ? ` and ${wrong.length - 6} more` : ""),
      );
    }
  }

  async #place(
    keyCount: number,
    peers: readonly PeerClaim[],
    withinMs: number,
  ): Promise<number> {
    const keys = randomKeys(seeded(this.#options.seed + this.#agreements++), keyCount);
    // A multi-node process responds for all of its nodes, or fails if they differ.
    const asked = new Map<PeerProgram, Member>();
    for (const member of this.#members.values()) {
      if (!asked.has(member.program)) asked.set(member.program, member);
    }
    const answered = new Set<PeerProgram>();
    for (const lookup of lookups) {
      let first: { readonly name: string; readonly owners: readonly string[] } | undefined;
      const replies = [...asked.values()].map((member) => {
        const reply = this.#ownersOf(member, { ...lookup, keys }, peers, withinMs);
        reply.catch(() => {}); // awaited below, one after another
        return { member, reply };
      });
      for (const { member, reply } of replies) {
        const owners = await reply;
        if (owners === undefined) continue;
        answered.add(member.program);
        const texts = owners.map((names) => JSON.stringify(names));
        first ??= { name: member.name, owners: texts };
        const at = texts.findIndex((text, i) => text !== first!.owners[i]);
        if (at >= 0) {
          throw new Error(
            `${lookup.algorithm} (${lookup.op}): ${first.name} places ${
              JSON.stringify(keys[at])
            } on ${first.owners[at]}, ${member.name} on ${texts[at]}`,
          );
        }
      }
    }
    return this.members.filter((member) => answered.has(member.program)).length;
  }

  /**
   * A member's response while its list is as expected. A response during a change would describe
   * another membership.
   */
  async #ownersOf(
    member: Member,
    query: OwnersQuery,
    peers: readonly PeerClaim[],
    withinMs: number,
  ): Promise<readonly (readonly string[] | null)[] | undefined> {
    if (member.node !== undefined) return await ownersOf(member, { ...query, peers, ms: withinMs });
    const signal = AbortSignal.timeout(withinMs);
    for (;;) {
      await this.#viewOf(member, peers, signal, withinMs);
      const { view } = member.program;
      const owners = await ownersOf(member, query);
      if (member.program.view === view) return owners;
    }
  }
}

async function ownersOf(
  member: Member,
  query: OwnersQuery & { readonly peers?: readonly PeerClaim[]; readonly ms?: number },
): Promise<readonly (readonly string[] | null)[] | undefined> {
  try {
    const reply = await member.program.request({
      do: "owners",
      ...query,
    });
    if (reply.owners?.length !== query.keys.length) {
      throw new Error(
        `${member.name} looked up ${reply.owners?.length} of ${query.keys.length} keys`,
      );
    }
    return reply.owners;
  } catch (error) {
    if (error instanceof ProgramError && error.message.startsWith("unsupported")) return undefined;
    throw error;
  }
}

async function about<T>(member: Member, action: string, promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (error) {
    throw new Error(`${member.name}, ${action}: ${(error as Error).message}`, { cause: error });
  }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}
