/**
 * Tells other members what this one sees. Every member has it, also one whose page nobody opens.
 *
 * @module
 */
import type { Outline, Report } from "../../dashboard/core/report.ts";
import { software } from "../../dashboard/software.ts";
import { stringKey } from "../../shard/key.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { ClusterEvent } from "../observe/event_map.ts";
import type { ClusterView } from "../../coordination/view.ts";
import { Journal } from "./journal.ts";

/** By this name members ask each other. */
export const TOPIC = "status";

/** What the member that asks has already. */
export interface StatusQuestion {
  readonly viewHash?: string;
  /** It wants the events up to this version: they were before its time. */
  readonly eventsUpTo?: number;
}

/** Reports on one member. */
export class Reporter {
  readonly runtime: MemberRuntime;
  /** Whether all members go through the same versions. */
  readonly agrees: boolean;
  readonly journal: Journal = new Journal();
  /** Of the first state that this member saw; 0 before that. */
  firstVersion: number = 0;
  readonly #name: () => string;
  readonly #hashes = new WeakMap<ClusterView, string>();
  #version = 0;
  #changedMs: number;

  constructor(runtime: MemberRuntime, agrees: boolean, name: () => string) {
    this.runtime = runtime;
    this.agrees = agrees;
    this.#name = name;
    this.#changedMs = runtime.clock.now();
    runtime.watchers.subscribe(() => this.#look(), () => {});
    runtime.rpc.serve(TOPIC, (question) => this.report(question ?? {}));
  }

  /** Notes an event. */
  heard(event: ClusterEvent): void {
    const { seen: { view }, wallMs } = this.runtime;
    // Events up to the first state come from the journals of other members.
    this.firstVersion ||= view.version;
    if (view.version === this.firstVersion && this.#version === 0) return;
    this.journal.add(event, view.version, Math.round(wallMs()));
  }

  /** What this member sees now. */
  report({ viewHash: known, eventsUpTo }: StatusQuestion): Report {
    const { seen: { view }, strategy, health, clock, moving } = this.runtime;
    const viewHash = this.#hashOf(view);
    const position = strategy.remembered?.position;
    this.#look();
    return {
      name: this.#name(),
      says: {
        ...software(),
        version: view.version,
        viewHash,
        health,
        votes: strategy.hasVote,
        hearsMajority: strategy.hasQuorum,
        ...(position !== undefined && { position }),
      },
      viewAgeMs: clock.now() - this.#changedMs,
      ...(viewHash !== known && { outline: outlineOf(view) }),
      moves: moving.map(({ partition, to, bytes, entries = 0, totalEntries }) => ({
        partition,
        to,
        bytes,
        ...(totalEntries && { progress: Math.min(1, entries / totalEntries) }),
      })),
      events: eventsUpTo === undefined ? [] : this.journal.upTo(eventsUpTo),
    };
  }

  #look(): void {
    const { seen: { view }, clock } = this.runtime;
    if (view.version === this.#version) return;
    this.firstVersion ||= view.version;
    this.#version = view.version;
    this.#changedMs = clock.now();
  }

  /** With gossip, versions and the time for which the silent are remembered are each member's own, so they do not count. */
  #hashOf(view: ClusterView): string {
    if (!this.#hashes.has(view)) {
      const text = JSON.stringify([
        this.agrees && view.version,
        view.members.filter(({ live }) => live).map(({ name, addr }) => [name, addr]),
        view.partitions.map(({ leader, replicas }) =>
          [leader, ...replicas].map((one) => one?.name)
        ),
      ]);
      this.#hashes.set(view, stringKey(text).toString(16).padStart(16, "0"));
    }
    return this.#hashes.get(view)!;
  }
}

function outlineOf({ members, partitions }: ClusterView): Outline {
  const indexes = new Map(members.map(({ name }, index) => [name, index]));
  return {
    members: members.map(({ name, live }) => [name, live ? "up" : "down"]),
    leaders: partitions.map(({ leader }) => indexes.get(leader?.name ?? "") ?? -1),
  };
}
