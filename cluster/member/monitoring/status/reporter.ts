/**
 * Reports this member's view to its peers. Runs on every member, even if its own dashboard is never opened.
 *
 * @module
 */
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { Outline, Report } from "../../../../dashboard/core/report.ts";
import { software } from "../../../../kit/release.ts";
import { stringKey } from "../../../../shard/key.ts";
import type { MemberRuntime } from "../../member_runtime.ts";
import type { ClusterEvent } from "../event_map.ts";
import type { ClusterView } from "../../../coordination/view.ts";
import { EventJournal } from "./journal.ts";

/** The RPC topic. */
export const STATUS: Method<StatusRequest, unknown> = jsonMethod("status", "control");

/** A status request. `viewHash` identifies the view that the requester already has. */
export interface StatusRequest {
  readonly viewHash?: string;
  /** Requests the events up to this version, which precede the requester's start. */
  readonly eventsUpTo?: number;
}

/** Reports on one member. */
export class Reporter {
  readonly runtime: MemberRuntime;
  /** Whether all members go through the same versions. */
  readonly hasConsensus: boolean;
  readonly journal: EventJournal = new EventJournal();
  /** The version of the first state that this member saw; 0 before that. */
  firstVersion: number = 0;
  readonly #name: () => string;
  readonly #hashes = new WeakMap<ClusterView, string>();
  #version = 0;
  #changedMs: number;

  constructor(runtime: MemberRuntime, hasConsensus: boolean, name: () => string) {
    this.runtime = runtime;
    this.hasConsensus = hasConsensus;
    this.#name = name;
    this.#changedMs = runtime.clock.now();
    runtime.watchers.subscribe(() => runtime.observe(() => this.#trackVersion()), () => {});
    runtime.rpc.respond(STATUS, (request) => this.report(request ?? {}));
  }

  /** Adds an event to the journal. */
  record(event: ClusterEvent): void {
    const { view, wallMs } = this.runtime;
    // Events up to the first state come from the journals of other members.
    this.firstVersion ||= view.version;
    if (view.version === this.firstVersion && this.#version === 0) return;
    this.journal.add(event, view.version, Math.round(wallMs()));
  }

  /** What this member sees now. */
  report({ viewHash: known, eventsUpTo }: StatusRequest): Report {
    const { view, strategy, health, clock, moving, options } = this.runtime;
    const viewHash = this.#hashOf(view);
    const position = strategy.remembered?.position;
    this.#trackVersion();
    return {
      name: this.#name(),
      says: {
        ...software(),
        version: view.version,
        viewHash,
        health,
        votes: strategy.hasVote,
        hearsMajority: strategy.hasQuorum,
        ...(options.secret !== undefined &&
          {
            encryption: options.encryption,
            unencryptedConnections: this.runtime.unencryptedConnections(),
          }),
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

  #trackVersion(): void {
    const { view, clock } = this.runtime;
    if (view.version === this.#version) return;
    this.firstVersion ||= view.version;
    this.#version = view.version;
    this.#changedMs = clock.now();
  }

  /** With gossip, versions and the retention of down members differ between members, so they are excluded. */
  #hashOf(view: ClusterView): string {
    if (!this.#hashes.has(view)) {
      const text = JSON.stringify([
        this.hasConsensus && view.version,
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
