import type { Prng } from "../../../kit/pure/prng.ts";
import { between, chance, oneOf } from "../../draw.ts";
import type { OperationKind, Result } from "../../linearizability/operation.ts";
import { Recorder, type Recording } from "../../linearizability/recorder.ts";
import type { Settings } from "../../protocol.ts";
import { encodeCommand } from "./key_value.ts";
import type { Group } from "./group.ts";
import type { Reply } from "./callers.ts";
import { slotOf } from "./network.ts";
import { numberIn } from "./settings.ts";

/** Time that a client waits for a response before it retries or gives up. */
const RESPONSE_TIMEOUT_MS = 2000;
const ATTEMPTS = 4;
/** Maximum delay between a request and its cancellation. */
const CANCELLED_WITHIN_US = 30_000;

/** Simulated clients. Each sends one request at a time and records its outcome. */
export class Clients {
  readonly recorder = new Recorder();
  /** For each completed read's ID, the number of commands applied when it was served. */
  readonly readAt = new Map<number, number>();
  /** Number of operations in progress. */
  pending = 0;
  /** Whether clients start new operations. */
  isOpen = true;
  /** Number of successful operations. */
  succeeded = 0;
  readonly #group: Group;
  readonly #settings: Settings;
  readonly #random: Prng;
  readonly #cancels: Prng;
  readonly #cancelled = new Set<number>();
  #value = 0;

  /** Starts all clients. */
  constructor(group: Group, settings: Settings) {
    this.#group = group;
    this.#settings = settings;
    this.#random = group.simulation.random("clients");
    this.#cancels = group.simulation.random("cancellations");
    for (let client = 0; client < numberIn(settings, "clients"); client++) {
      this.#think(client, 1);
    }
  }

  /**
   * Sends one request from each new client, starting at the leader, since non-members cannot
   * redirect.
   */
  sendFinalRequests(): void {
    const slot = this.#group.leader?.slot;
    for (let client = 100; client < 104; client++) this.#request(client, 1, slot);
  }

  /** Counts the cancelled requests that took effect anyway. */
  countCancelled(): void {
    for (const { operation } of this.#group.ledger.applied) {
      if (this.#cancelled.has(operation)) this.#group.count("cancelled command took effect");
    }
  }

  #think(client: number, sequence: number): void {
    const { simulation } = this.#group;
    const us = numberIn(this.#settings, "thinkMs") * 2000 * this.#random();
    simulation.at(simulation.now + Math.ceil(us) + 1, () => {
      if (this.isOpen) this.#request(client, sequence);
    });
  }

  #request(client: number, sequence: number, first?: number): void {
    const random = this.#random;
    const { simulation } = this.#group;
    const key = `k${between(random, 0, numberIn(this.#settings, "keys") - 1)}`;
    const reads = chance(random, numberIn(this.#settings, "readShare"));
    const leased = this.#settings["leaseReads"] === true;
    const kind: OperationKind = reads
      ? oneOf<OperationKind>(
        random,
        [...(leased ? ["leaseRead"] as const : []), "leaderRead", "followerRead"],
      )
      : oneOf<OperationKind>(random, ["write", "cas", "append"]);
    const value = `${++this.#value}`;
    const argument = reads
      ? null
      : kind === "cas"
      ? [chance(random, 0.5) ? null : `${between(random, 1, this.#value)}`, value] as const
      : kind === "append"
      ? `${value.at(-1)}`
      // Occasionally exceed `maxEntryBytes`.
      : chance(random, 0.02)
      ? value.padEnd(400, "x")
      : value;
    const recording = this.recorder.invoke(client, kind, key, argument, simulation.now);
    this.pending++;
    let mayHaveApplied = false;
    let isOver = false;
    let attempt = 0;
    const end = (act: () => void): void => {
      if (isOver) return;
      isOver = true;
      this.pending--;
      act();
      this.#think(client, sequence + 1);
    };
    const giveUp = (): void =>
      end(() => {
        if (mayHaveApplied) recording.unknown(simulation.now);
        else recording.fail(simulation.now);
      });
    // A cancelled operation has an unknown outcome.
    if (this.#group.cancelPercent > 0 && this.#cancels() * 100 < this.#group.cancelPercent) {
      simulation.at(
        simulation.now + Math.ceil(this.#cancels() * CANCELLED_WITHIN_US),
        () =>
          end(() => {
            recording.unknown(simulation.now);
            this.#group.count(reads ? "read cancelled" : "command cancelled");
            if (!reads) this.#cancelled.add(recording.id);
          }),
      );
    }
    const command = encodeCommand({
      client,
      sequence,
      operation: recording.id,
      kind,
      key,
      argument,
    });
    const send = (slot: number): void => {
      const mine = ++attempt;
      const process = this.#group.at(slot);
      const again = (leader: string | undefined): void => {
        if (isOver || mine !== attempt) return;
        if (attempt >= ATTEMPTS) return giveUp();
        const next = leader === undefined ? this.#anySlot() : slotOf(leader);
        const waitUs = leader === undefined ? 100_000 : 1000;
        simulation.at(simulation.now + waitUs, () => {
          if (!isOver && mine === attempt) send(next);
        });
      };
      if (process === undefined) return again(undefined);
      const onReply = (reply: Reply): void => {
        if (isOver) return;
        if (reply.type === "done") {
          return end(() => this.#done(recording, { kind, reply, at: simulation.now }));
        }
        if (reply.type === "refused") return again(reply.leader);
        mayHaveApplied = true;
        again(undefined);
      };
      // The response is delayed, so it may arrive after the next attempt.
      const later = (reply: Reply): void => {
        simulation.at(simulation.now + 500, () => onReply(reply));
      };
      if (reads) process.read(key, { byRound: kind === "leaderRead" }, later);
      else process.propose([command], later);
      simulation.at(simulation.now + RESPONSE_TIMEOUT_MS * 1000, () => {
        if (isOver || mine !== attempt) return;
        mayHaveApplied = true;
        again(undefined);
      });
    };
    if (first !== undefined) return send(first);
    // Include deposed leaders that have not stepped down yet.
    const leaders = this.#group.running.filter(({ lastStep }) => lastStep.role === "leader");
    const leader = leaders.length === 0 ? undefined : oneOf(random, leaders).slot;
    const isDirect = kind !== "followerRead" && leader !== undefined && chance(random, 0.9);
    send(isDirect ? leader : this.#anySlot());
  }

  #anySlot(): number {
    return between(this.#random, 0, this.#group.machines.length - 1);
  }

  #done(
    recording: Recording,
    { kind, reply, at }: {
      readonly kind: OperationKind;
      readonly reply: Extract<Reply, { type: "done" }>;
      readonly at: number;
    },
  ): void {
    this.succeeded++;
    if (kind === "write") return recording.ok(at);
    if (kind !== "cas" && kind !== "append") {
      this.readAt.set(recording.id, reply.at);
      this.#group.count(`served: ${kind}`);
    }
    recording.ok(at, reply.result as Result);
  }
}
