// @ts-nocheck: test code
/**
 * Runs several cores in one process, with virtual time, an in-memory message queue and manually
 * flushed disks. For protocol unit tests; the simulator is in `sim/`.
 *
 * @module
 */
import { Disk, Member } from "./_harness_member.ts";
import { blankState, type BootstrapMember, bootstrapState } from "../bootstrap.ts";
import type { RaftEffect, RaftInput, Recovered } from "../contract.ts";
import { RaftCore } from "../core.ts";
import type { Entry, HardState, NodeId, SnapshotMeta, Term } from "../entry.ts";
import type { Message } from "../message.ts";
import type { RaftOptions } from "../options.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

/** A command's bytes. */
export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Options of {@link Cluster}. */
export interface ClusterInit {
  /** The initial members. A plain ID is a voter. */
  readonly members: readonly (NodeId | BootstrapMember)[];
  /** Nodes that start blank. */
  readonly blank?: readonly NodeId[];
  /** @default {1} */
  readonly seed?: number;
  /** @default {the defaults} */
  readonly options?: RaftOptions;
  /** Whether writes are durable immediately. @default {true} */
  readonly immediateDisk?: boolean;
  /** Whether committed entries are applied immediately. @default {true} */
  readonly immediateApply?: boolean;
  /** Per-node random sources that replace the seeded one, for exact election timeouts. */
  readonly draws?: Readonly<Record<NodeId, () => number>>;
}

/** Several members, their network, and the clock. */
export class Cluster {
  readonly members = new Map<NodeId, Member>();
  readonly random: () => number;
  /** In-flight messages, in send order. */
  network: Message[] = [];
  /** Messages for which this returns `false` are dropped on send. */
  filter: (message: Message) => boolean = () => true;
  /** Called after each step. */
  onStep: (member: Member, input: RaftInput, effects: readonly RaftEffect[]) => void = () => {};
  /** Called for each sent message. */
  onSend: (member: Member, message: Message) => void = () => {};
  now = 0;
  immediateDisk: boolean;
  immediateApply: boolean;
  readonly #init: ClusterInit;
  #proposal = 0;
  readonly #tasks: (() => void)[] = [];
  #isRunning = false;

  constructor(init: ClusterInit) {
    this.#init = init;
    this.random = seeded(init.seed ?? 1);
    this.immediateDisk = init.immediateDisk ?? true;
    this.immediateApply = init.immediateApply ?? true;
    const initialMembers = init.members.map((m) =>
      typeof m === "string" ? { id: m, address: `${m}:1` } : m
    );
    for (const { id } of initialMembers) this.add(id, bootstrapState(initialMembers));
    for (const id of init.blank ?? []) this.add(id, blankState());
  }

  /** Starts an additional member. */
  add(id: NodeId, recovered: Recovered): Member {
    const disk = new Disk(recovered);
    const member = new Member(id, disk, this.#core(id, recovered));
    this.members.set(id, member);
    return member;
  }

  at(id: NodeId): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`No member ${id}`);
    return member;
  }

  /** The running members in the leader role, including stale leaders. */
  get leaders(): readonly Member[] {
    return [...this.members.values()].filter((m) => m.isUp && m.core.status.role === "leader");
  }

  /** The leader with the highest term. */
  get leader(): Member | undefined {
    return this.leaders.toSorted((a, b) => b.core.status.term - a.core.status.term)[0];
  }

  /** Steps a core and performs its effects. */
  step(id: NodeId, input: RaftInput): readonly RaftEffect[] {
    const member = this.at(id);
    if (!member.isUp) return [];
    const effects = member.core.step(input, this.now);
    for (const effect of effects) if (effect.type === "persist") member.written.write(effect);
    this.onStep(member, input, effects);
    this.#run(() => this.#perform(member, effects));
    return effects;
  }

  /** Inputs caused by a step follow its last effect, so writes start in token order. */
  #run(task: () => void): void {
    this.#tasks.push(task);
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      for (let next = this.#tasks.shift(); next !== undefined; next = this.#tasks.shift()) next();
    } finally {
      this.#isRunning = false;
      this.#tasks.length = 0;
    }
  }

  /** Proposes commands. @returns The proposal's number. */
  propose(id: NodeId, ...appliedCommands: string[]): number {
    const proposal = ++this.#proposal;
    this.step(id, { type: "propose", proposal, commands: appliedCommands.map(bytesOf) });
    return proposal;
  }

  /** Makes writes durable: all, or the first `count`. */
  flush(id: NodeId, count = Infinity): void {
    const member = this.at(id);
    for (; count > 0 && member.writes.length > 0 && member.isUp; count--) {
      const { effect, then } = member.writes.shift()!;
      member.disk.write(effect);
      this.#run(() => this.#perform(member, then));
      this.#run(() => this.step(id, { type: "persisted", token: effect.token }));
    }
  }

  /** Applies a member's pending entries. */
  apply(id: NodeId): void {
    const member = this.at(id);
    while (member.applying.length > 0 && member.isUp) {
      const { index } = member.applying.at(-1)!;
      member.applied.push(...member.applying);
      member.applying = [];
      this.step(id, { type: "applied", index });
    }
  }

  /** Delivers an in-flight message. */
  deliver(message: Message): void {
    const at = this.network.indexOf(message);
    if (at >= 0) this.network.splice(at, 1);
    this.receive(message);
  }

  /** Drops an in-flight message. A snapshot's sender is notified. */
  lose(message: Message): void {
    this.network.splice(this.network.indexOf(message), 1);
    if (message.type === "snapshot") {
      this.step(message.from, { type: "snapshotSent", node: message.to, ok: false });
    }
  }

  /** Delivers a message without removing it from the network. */
  receive(message: Message): void {
    const member = this.members.get(message.to);
    if (message.type !== "snapshot") {
      if (member?.isUp) this.step(message.to, { type: "message", message });
      return;
    }
    const state = this.members.get(message.from)?.disk.store.get(message.meta.id);
    const ok = member?.isUp === true && state !== undefined;
    if (ok) {
      member.disk.store.set(message.meta.id, state);
      this.step(message.to, { type: "snapshotReceived", message });
    }
    if (this.members.has(message.from)) {
      this.step(message.from, { type: "snapshotSent", node: message.to, ok });
    }
  }

  /** Delivers, writes and applies until the cluster is idle, without advancing time. */
  drain(): void {
    for (let rounds = 0; rounds < 10_000; rounds++) {
      let isBusy = false;
      for (const id of this.members.keys()) {
        if (this.at(id).writes.length > 0 && this.at(id).isUp) {
          this.flush(id);
          isBusy = true;
        }
        if (this.at(id).applying.length > 0 && this.at(id).isUp) {
          this.apply(id);
          isBusy = true;
        }
      }
      const messages = this.network;
      this.network = [];
      for (const message of messages) this.receive(message);
      if (!isBusy && messages.length === 0) return;
    }
    throw new Error("The cluster never became idle");
  }

  /** Advances time, draining at each deadline. */
  advance(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      this.drain();
      const next = Math.min(
        ...[...this.members.values()].map((m) => m.isUp ? m.core.deadline : Infinity),
      );
      if (next > end) break;
      this.now = Math.max(this.now, next);
      for (const member of this.members.values()) {
        if (member.isUp && member.core.deadline <= this.now) {
          this.step(member.id, { type: "timeout" });
        }
      }
    }
    this.now = end;
  }

  /** Makes a member campaign, then drains. */
  elect(id: NodeId): void {
    this.step(id, { type: "campaign" });
    this.drain();
  }

  /** Crashes a member. Its first `kept` in-flight writes survive. */
  crash(id: NodeId, kept = 0): void {
    const member = this.at(id);
    for (const { effect } of member.writes.slice(0, kept)) member.disk.write(effect);
    member.writes = [];
    member.applying = [];
    member.isUp = false;
  }

  /** Restarts a member from its disk. */
  restart(id: NodeId): void {
    const member = this.at(id);
    const recovered = member.disk.recover();
    const { snapshot } = recovered;
    member.written = new Disk(recovered, member.disk.store);
    member.core = this.#core(id, recovered);
    member.applied = snapshot === undefined ? [] : [...member.disk.store.get(snapshot.id)!.state];
    member.isUp = true;
  }

  /** Takes a snapshot at a member's applied index. */
  snapshot(id: NodeId): SnapshotMeta {
    const member = this.at(id);
    const { appliedIndex } = member.core.status;
    const meta = member.core.snapshotMeta(appliedIndex, `s-${appliedIndex}-${id}`);
    member.disk.store.set(meta.id, { meta, state: [...member.applied] });
    this.step(id, { type: "snapshotTaken", meta });
    return meta;
  }

  /** Drops messages between the sides in both directions. */
  partition(...sides: readonly (readonly NodeId[])[]): void {
    const side = (id: NodeId) => sides.findIndex((ids) => ids.includes(id));
    this.filter = (m) => side(m.from) === side(m.to);
  }

  /** Stops dropping messages. */
  heal(): void {
    this.filter = () => true;
  }

  /** Returns a member's applied commands as strings. */
  appliedCommands(id: NodeId): readonly string[] {
    return this.at(id).applied.filter((e) => e.kind === "command").map((e) =>
      new TextDecoder().decode(e.data)
    );
  }

  #core(id: NodeId, recovered: Recovered): RaftCore {
    const random = this.#init.draws?.[id] ?? this.random;
    return new RaftCore({ ...this.#init.options, id, recovered, random, now: this.now });
  }

  #perform(member: Member, effects: readonly RaftEffect[]): void {
    for (let i = 0; i < effects.length; i++) {
      const effect = effects[i]!;
      switch (effect.type) {
        case "send":
          this.#send(member, effect.message);
          break;
        case "persist":
          member.writes.push({ effect, then: effects.slice(i + 1) });
          if (this.immediateDisk) this.#run(() => this.flush(member.id));
          return;
        case "apply":
          member.applying.push(...effect.entries);
          if (this.immediateApply) this.#run(() => this.apply(member.id));
          break;
        case "restore": {
          const { meta } = effect;
          member.applying = [];
          member.applied = [...member.disk.store.get(meta.id)!.state];
          member.events.push(effect);
          this.#run(() => this.step(member.id, { type: "restored", index: meta.index }));
          break;
        }
        case "compact":
          member.disk.compact(effect.through);
          break;
        case "sendSnapshot": {
          const newest =
            [...member.disk.store.values()].toSorted((a, b) => b.meta.index - a.meta.index)[0];
          member.events.push(effect);
          if (newest === undefined || newest.meta.index < effect.atLeast) {
            this.#run(() =>
              this.step(member.id, { type: "snapshotSent", node: effect.to, ok: false })
            );
            break;
          }
          const { to, term } = effect;
          this.#send(member, {
            type: "snapshot",
            from: member.id,
            to,
            term,
            meta: newest.meta,
          });
          break;
        }
        default:
          member.events.push(effect);
      }
    }
  }

  #send(member: Member, message: Message): void {
    this.onSend(member, message);
    if (this.filter(message)) this.network.push(message);
    else if (message.type === "snapshot") {
      this.#run(() => this.step(member.id, { type: "snapshotSent", node: message.to, ok: false }));
    }
  }
}

/** Formats entries as `index/term`. */
export function brief(entries: readonly Entry[]): readonly string[] {
  return entries.map(({ index, term }) => `${index}/${term}`);
}

/** Returns a recovered state with a configuration at 1/1 and one command per element of `terms`. */
export function stateWith(
  members: readonly NodeId[],
  terms: readonly Term[],
  hard: Partial<HardState> = {},
): Recovered {
  const base = bootstrapState(members.map((id) => ({ id, address: `${id}:1` })));
  const entries = [
    ...base.entries,
    ...terms.map((term, i): Entry => ({
      index: i + 2,
      term,
      kind: "command",
      data: bytesOf(`${i + 2}/${term}`),
    })),
  ];
  const term = Math.max(1, ...terms);
  return { ...base, hardState: { term, votedFor: undefined, commit: 1, ...hard }, entries };
}
