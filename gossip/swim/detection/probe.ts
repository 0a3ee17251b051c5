import type { Acks } from "./acks.ts";
import type { Awareness } from "./awareness.ts";
import type { Tombstones } from "../members/tombstones.ts";
import type { Dissemination } from "../dissemination/dissemination.ts";
import type { MemberEventTracker } from "../members/member_events.ts";
import { ALIVE, DEAD, isPeer, LEFT, type Member, SUSPECT } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { Nack, Ping } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import type { Self } from "../members/self.ts";
import { MAX_POSTPONED } from "./suspicion.ts";
import type { Timer } from "../timers.ts";
import type { Turn } from "../turn.ts";
import type { FailureTransitions } from "../members/failure_transitions.ts";

/** The first protocol version with nacks. */
const NACK_PROTOCOL = 4;

/** Dependencies of {@link Prober}. */
export interface ProberOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly dissemination: Dissemination;
  readonly awareness: Awareness;
  readonly tombstones: Tombstones;
  readonly failures: FailureTransitions;
  readonly acks: Acks;
  readonly memberEvents: MemberEventTracker;
  /** Receives the payload of each ack to a probe. */
  readonly acked: (target: Member, payload: Uint8Array | undefined) => void;
  /** Returns the name of a peer that gets every second probe, if any. */
  readonly watched: () => string | undefined;
}

interface Probe {
  readonly seqNo: number;
  readonly target: Member;
  /** The target's incarnation when the probe started. */
  readonly incarnation: number;
  readonly generation: number | undefined;
  /** The probe's deadline. */
  failsAt: number;
  timer: Timer;
  due: () => void;
  postponed: number;
  nacksWanted: number;
  nacks: number;
}

/** The failure detector: one probe at a time, round robin over the table in random order (SWIM §4.3, Lifeguard §IV). */
export class Prober {
  readonly #parts: ProberOptions;
  #index = 0;
  #probe: Probe | undefined;
  #lastTarget: Member | undefined;
  #tickAt: number;
  #tick: Timer;
  #tickMissed = false;
  #stopped = false;

  /** Schedules the first probe within one interval. */
  constructor(options: ProberOptions) {
    this.#parts = options;
    const { turn, settings } = options;
    this.#tickAt = turn.now + turn.random() * settings.probeIntervalMs;
    this.#tick = turn.timers.set(this.#tickAt, () => this.#ticked());
  }

  /** Stops probing. */
  stop(): void {
    const { turn, acks } = this.#parts;
    this.#stopped = true;
    turn.timers.cancel(this.#tick);
    if (this.#probe === undefined) return;
    turn.timers.cancel(this.#probe.timer);
    acks.forget(this.#probe.seqNo);
    this.#probe = undefined;
  }

  /** Records that a relay received no ack from the target. */
  nacked(nack: Nack): void {
    const probe = this.#probe;
    if (probe?.seqNo !== nack.seqNo || probe.nacks >= probe.nacksWanted) return;
    probe.nacks++;
    this.#parts.turn.count("nack");
  }

  /**
   * Extends the current probe after a process pause, a limited number of times, because its ack may
   * be waiting unread.
   */
  postpone(ms: number): void {
    const probe = this.#probe;
    if (probe === undefined || probe.postponed++ >= MAX_POSTPONED) return;
    const { turn } = this.#parts;
    const { at } = probe.timer;
    const dueAt = Math.max(at, turn.now) + ms;
    // Shift the deadline equally, so that indirect probes get their full time.
    probe.failsAt += dueAt - at;
    turn.timers.cancel(probe.timer);
    probe.timer = turn.timers.set(dueAt, probe.due);
  }

  #ticked(): void {
    const { turn, settings } = this.#parts;
    const missed = Math.floor((turn.now - this.#tickAt) / settings.probeIntervalMs);
    this.#tickAt += (missed + 1) * settings.probeIntervalMs;
    this.#tick = turn.timers.set(this.#tickAt, () => this.#ticked());
    if (this.#probe === undefined) this.#begin();
    else this.#tickMissed = true;
  }

  #begin(): void {
    const target = this.#lastTarget = this.#watched() ?? this.#next();
    if (target === undefined) return;
    const { turn, settings, self, dissemination, awareness, acks } = this.#parts;
    turn.count("probe");
    const { incarnation, generation, name: node } = target;
    const seqNo = acks.expect((payload) => {
      this.#parts.acked(target, payload);
      this.#succeed();
    });
    const due = () => this.#probeIndirectly();
    this.#probe = {
      seqNo,
      target,
      incarnation,
      generation,
      failsAt: turn.now + awareness.scaleMs(settings.probeIntervalMs),
      timer: turn.timers.set(turn.now + settings.probeTimeoutMs, due),
      due,
      postponed: 0,
      nacksWanted: 0,
      nacks: 0,
    };
    const ping = pingFrom(self, { seqNo, node });
    if (target.state !== SUSPECT) return dissemination.send(target.address, ping);
    // Notify the suspect directly, so that it can refute with its ack (Lifeguard §IV.C, buddy
    // system).
    const suspect = { type: "suspect", incarnation, node, from: self.name } as const;
    dissemination.sendAlone(target, [ping, suspect]);
  }

  #probeIndirectly(): void {
    const probe = this.#probe!;
    const { turn, settings, self, table, dissemination } = this.#parts;
    const { target, seqNo } = probe;
    const relays = table.pick(
      settings.indirectChecks,
      (member) => member.state === ALIVE && member.name !== self.name && member !== target,
    );
    for (const relay of relays) {
      const nack = relay.vsn[1]! >= NACK_PROTOCOL;
      if (nack) probe.nacksWanted++;
      dissemination.send(relay.address, {
        type: "indirectPing",
        seqNo,
        target: target.addr,
        port: target.port,
        node: target.name,
        nack,
        sourceAddr: self.addr,
        sourcePort: self.port,
        sourceNode: self.name,
      });
    }
    probe.due = () => this.#fail();
    probe.timer = turn.timers.set(probe.failsAt, probe.due);
  }

  #succeed(): void {
    const { turn, awareness } = this.#parts;
    turn.timers.cancel(this.#probe!.timer);
    awareness.apply(-1);
    this.#end();
  }

  #fail(): void {
    const { turn, self, awareness, failures, acks } = this.#parts;
    const { seqNo, target, incarnation, generation, nacksWanted, nacks } = this.#probe!;
    acks.forget(seqNo);
    turn.count("probeFailed");
    awareness.apply(nacksWanted > 0 ? nacksWanted - nacks : 1);
    // The probe says nothing about a generation that has since replaced its target.
    if (target.generation === generation) {
      failures.suspect({ type: "suspect", incarnation, node: target.name, from: self.name }, true);
    }
    this.#end();
  }

  #end(): void {
    this.#probe = undefined;
    if (!this.#tickMissed || this.#stopped) return;
    this.#tickMissed = false;
    this.#begin();
  }

  #watched(): Member | undefined {
    const { table, watched } = this.#parts;
    const name = watched();
    if (name === undefined || name === this.#lastTarget?.name) return undefined;
    this.#reap(); // The round, which otherwise reaps, now takes twice as long.
    return table.named(name);
  }

  // Checks at most `table.size` entries, counting the wrap as one, so a tick may find no target.
  #next(): Member | undefined {
    const { self, table } = this.#parts;
    for (let checked = 0; checked < table.size; checked++) {
      if (this.#index >= table.size) {
        this.#reap();
        table.shuffle();
        this.#index = 0;
        continue;
      }
      const member = table.list[this.#index++]!;
      if (member.name !== self.name && isPeer(member.state)) return member;
    }
    return undefined;
  }

  #reap(): void {
    const { turn, settings, table, tombstones, dissemination, memberEvents } = this.#parts;
    if (table.count(DEAD) + table.count(LEFT) === 0) return;
    const before = turn.now - settings.gossipToTheDeadMs;
    for (let i = table.size - 1; i >= 0; i--) {
      const member = table.list[i]!;
      if (isPeer(member.state) || member.changedAt >= before) continue;
      tombstones.remember(member, turn.now);
      table.remove(member);
      memberEvents.ended(member);
      dissemination.drop(member.name);
    }
  }
}

/** Builds a ping with the local return address. */
export function pingFrom(
  self: Self,
  probe: { readonly seqNo: number; readonly node: string },
): Ping {
  return {
    type: "ping",
    ...probe,
    sourceAddr: self.addr,
    sourcePort: self.port,
    sourceNode: self.name,
  };
}
