/**
 * Coordination without consensus: each member computes the partition table from gossip.
 *
 * @module
 */
import { StoppedError } from "../../../kit/stopped_error.ts";
import type { Node } from "../../../membership/node.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { ANNOUNCEMENT } from "../codec.ts";
import type { Command, Outcome, Update } from "../core/commands.ts";
import { ShortfallTracker } from "../core/health/shortfall.ts";
import { MIN_PROTOCOL } from "../core/levels.ts";
import { isOldPeer } from "../core/migration.ts";
import { type MemberId, nameOf, NO_STATE, type State } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import {
  type Announcement,
  encodeBitmap,
  type Layout,
  parseAnnouncement,
} from "./core/announcement.ts";
import { MemberRoster } from "./core/roster.ts";
import { idOf, type KnownMember, OWN_SESSION, StateBuilder } from "./core/state.ts";
import { GossipJoin } from "./join.ts";
import { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import type { Strategy, StrategyOptions } from "../strategy.ts";
import { type Timing, timingOf } from "../core/timing.ts";

/** The gossip key of a member's announcement. */
const KEY = "member";
const REQUEST_TIMEOUT_MS = 5_000;
/** This strategy's leases never expire, but timers need a finite value. */
const LEASE_MS = 3_600_000;
/** The failure detector reports a crash within about this long. */
const DETECTION_MS = 10_000;

/** One member of a `gossip()` cluster. */
export class GossipStrategy implements Strategy {
  readonly member: MemberId;
  readonly leaseMs = LEASE_MS;
  readonly timing: Timing = timingOf(LEASE_MS);
  readonly failoverMs: number = this.timing.failoverMs;
  readonly hasVote = false;
  readonly controller = undefined;
  readonly #options: StrategyOptions;
  readonly protocols: Protocols;
  readonly #states: StateBuilder;
  readonly #closing = new AbortController();
  readonly #entry: GossipJoin;
  readonly #rpc: JsonRpc;
  readonly #roster: MemberRoster;
  /** Partitions whose local replica is complete. */
  readonly #whole = new Set<number>();
  readonly #shortfall = new ShortfallTracker();
  #state = NO_STATE;
  #node: Node | undefined;
  #layout: Layout;
  #started = false;
  #changes: Update["profile"] = {};
  #leaving = false;
  #cancel: () => void = () => {};

  constructor(options: StrategyOptions) {
    const { name, transport, partitions = 64, hash = "xxh64", evictAfterMs } = options;
    this.#options = options;
    this.member = idOf(name);
    this.protocols = new Protocols(transport);
    const rpcTransport = this.protocols.transport("topics");
    this.#rpc = new JsonRpc({
      transport: rpcTransport,
      clock: options.clock,
      handle: options.handleRequest,
      faults: options,
    });
    rpcTransport.serve({ packet: () => {}, connection: (conn) => void this.#rpc.serve(conn) });
    this.#entry = new GossipJoin(
      options,
      this.protocols,
      () => this.#started && this.#node!.peers.length === 1,
    );
    this.#states = new StateBuilder(name);
    this.#roster = new MemberRoster(evictAfterMs);
    this.#layout = { partitions, hash };
  }

  get session(): number {
    return this.#started ? OWN_SESSION : 0;
  }

  get holdsLease(): boolean {
    return this.#started;
  }

  get hasQuorum(): boolean {
    return this.#started;
  }

  get leaseExpiresMs(): number {
    return this.#options.clock.now() + LEASE_MS;
  }

  get waiting(): readonly string[] {
    const isolated = this.#started && this.#node!.health.isolated;
    return [
      ...this.#entry.waitsFor,
      ...isolated
        ? [`has never reached another member, and leads all partitions${this.#entry.causes}`]
        : [],
    ];
  }

  /** An ignored peer leads keys that this member gives to others. */
  get problems(): readonly string[] {
    const { old } = this.#roster;
    const unnamed = this.#entry.oldAddrs.filter((addr) => !old.some((one) => one.addr === addr));
    return [
      ...this.#roster.incompatible.map((name) =>
        `ignores ${name}, which has other 'partitions' or another 'hash': restart it with the cluster's values`
      ),
      ...[...old.map(({ name }) => name), ...unnamed].map((peer) =>
        `ignores ${peer}, which uses a protocol version below ${MIN_PROTOCOL}: upgrade @ck/cluster on it, or remove its 'maxProtocol'`
      ),
    ];
  }

  async start(signal?: AbortSignal): Promise<void> {
    const scope = AbortSignal.any([this.#closing.signal, ...signal === undefined ? [] : [signal]]);
    scope.throwIfAborted();
    const node = await this.#entry.node(scope);
    this.#node = node;
    await this.#entry.join(node, scope);
    this.#agreeOnLayout();
    this.#started = true;
    this.#announce();
    this.#recompute();
    this.#options.sessionChanged();
    this.#follow(node).catch(this.#options.fail);
  }

  // deno-lint-ignore require-await -- what fails is a rejection
  async propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    signal?.throwIfAborted();
    if (this.#closing.signal.aborted) throw new StoppedError("change the cluster");
    if (command.type === "leave") this.#leaving = true;
    else if (command.type === "update" && command.name === this.#options.name) {
      this.#changes = { ...this.#changes, ...command.profile };
    } else if (command.type === "markInSync") {
      for (const [partition] of command.replicas) this.#whole.add(partition);
    } else if (command.type === "evict") {
      this.#shortfall.dismiss(this.#state, nameOf(command.member));
    } else return { done: false, reason: "outdated" };
    this.#announce();
    return { done: true, number: this.#recompute().version };
  }

  request(addr: string, request: unknown): Promise<unknown> {
    return this.#rpc.request(addr, request, { timeoutMs: REQUEST_TIMEOUT_MS });
  }

  recover(): Promise<void> {
    this.#entry.beginAlone();
    return Promise.resolve();
  }

  abandon(): void {
    this.#started = false;
    this.#cancel();
  }

  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(new StoppedError("start"));
    this.#started = false;
    this.#cancel();
    await this.#node?.stop();
    this.#rpc.close();
    await this.protocols.close();
  }

  /**
   * Adopts the cluster's partitioning.
   *
   * @throws {ClusterError} When the local options conflict with it.
   */
  #agreeOnLayout(): void {
    const { partitions, hash } = this.#options;
    const other = this.#node!.keys.nodes().flatMap(({ id, left, down }) =>
      left || down ? [] : parseAnnouncement(this.#textOf(id)) ?? []
    ).find((one) => !isOldPeer(one));
    if (other === undefined) return;
    if (
      (partitions ?? other.partitions) !== other.partitions || (hash ?? other.hash) !== other.hash
    ) {
      throw new ClusterError(
        "otherSettings",
        `Cannot join as the settings must be the cluster's: it has ${other.partitions} partitions by ${other.hash}`,
      );
    }
    this.#layout = { partitions: other.partitions, hash: other.hash };
  }

  /** A member's latest announcement. */
  #textOf(name: string): string | undefined {
    return this.#node!.keys.of(name)?.entries
      .find(({ key, deleted }) => key === KEY && !deleted)?.value;
  }

  /** Publishes this member's announcement. */
  #announce(): void {
    const announcement: Announcement = {
      ...this.#options.profile(),
      ...this.#changes,
      ...this.#layout,
      leaving: this.#leaving,
      completeReplicas: encodeBitmap(this.#whole, this.#layout.partitions),
    };
    this.#node!.keys.set(KEY, JSON.stringify(ANNOUNCEMENT.encode(announcement)));
  }

  async #follow(node: Node): Promise<void> {
    for await (const _ of node.keys.watch()) {
      if (this.#started) this.#recompute();
    }
  }

  /** Recomputes and publishes the state. */
  #recompute(): State {
    const { clock, changed } = this.#options;
    const now = clock.now();
    const problems = this.problems.join();
    const state = this.#nextState(now);
    changed(state);
    if (this.problems.join() !== problems) this.#options.sessionChanged();
    this.#forget(state);
    this.#cancel();
    const deadline = this.#roster.deadline(now);
    if (deadline < Infinity && this.#started) {
      this.#cancel = clock.setTimer(deadline - now, () => this.#recompute());
    }
    return state;
  }

  #nextState(now: number): State {
    const nodes = this.#node!.keys.nodes();
    const nowMs = this.#options.wallMs();
    const heard = nodes.filter(({ left }) => !left)
      .map(({ id: name, down }) => ({ name, down, text: this.#textOf(name) }));
    const timed = this.#state.members.map((one) => ({ ...one, ...this.#roster.timesOf(one.name) }));
    const members = this.#roster.update(heard, this.#layout, now);
    this.#recordEvictions({ ...this.#state, members: timed }, members);
    const state = this.#state = this.#states.of({
      members,
      departed: nodes.filter(({ left }) => left)
        .map(({ id: name }) => ({ name, reason: "left", lastSeenMs: nowMs })),
      layout: this.#layout,
      nowMs,
    });
    const own = state.members.filter(({ id }) => id === this.member);
    const update = this.#shortfall.next(state, own);
    if (update === undefined) return state;
    // A state without this member's latest record of evictions would look healthy.
    this.#changes = { ...this.#changes, ...update.profile };
    this.#announce();
    return this.#nextState(now);
  }

  /** Only a member that has seen another live knows the cluster's size before its crash. */
  #recordEvictions(before: State, members: readonly KnownMember[]): void {
    for (const one of before.members) {
      if (one.session !== undefined || one.joinedMs === Infinity) continue;
      if (members.some(({ name }) => name === one.name)) continue;
      this.#shortfall.evicting(before, one, one.lastSeenMs! - DETECTION_MS, DETECTION_MS);
    }
  }

  /** Stops announcing replicas that have moved away. */
  #forget({ partitions }: State): void {
    const before = this.#whole.size;
    for (const partition of [...this.#whole]) {
      const { inSync, lagging } = partitions[partition]!;
      const isOwn = ({ member }: { readonly member: MemberId }) => member === this.member;
      if (!inSync.some(isOwn) && !lagging.some(isOwn)) this.#whole.delete(partition);
    }
    if (this.#whole.size < before) this.#announce();
  }
}
