import type { GossipEffect } from "../../../gossip/strategy.ts";
import type { Cluster } from "../../cluster.ts";
import type { Packet, ProcessInfo, Watcher } from "../../observation.ts";
import type { SituationCounter } from "../../campaign/situations.ts";
import type { Wiretap } from "./wiretap.ts";

/** The additional situations that a SWIM campaign must reach. */
export const SWIM_SITUATIONS: readonly string[] = Object.freeze([
  "refutation",
  "refutation during a partition",
  "suspicion confirmed by another",
  "indirect probe succeeds",
  "probe fails with nacks only",
  "generation raised above another process",
  "update for a collected name refused",
  "stale generation refused",
  "foreign label refused",
  "checksum refused",
  "every node suspected",
  "conflict of two nodes with one name",
]);

interface IndirectProbe {
  readonly target: string;
  nacks: number;
  helpers: number;
}

/** Counts {@link SWIM_SITUATIONS}. */
export class SwimSituations implements Watcher {
  readonly #cluster: Cluster;
  readonly #tap: Wiretap;
  readonly #counter: SituationCounter;
  readonly #indirect = new WeakMap<ProcessInfo, Map<number, IndirectProbe>>();
  readonly #accusers = new Map<string, Set<string>>();

  constructor(cluster: Cluster, tap: Wiretap, counter: SituationCounter) {
    this.#cluster = cluster;
    this.#tap = tap;
    this.#counter = counter;
  }

  /** See {@link Watcher.sent}. */
  sent(packet: Packet): void {
    const { from } = packet;
    for (const message of this.#tap.packet(packet)) {
      if (message.type === "indirectPing") {
        let probes = this.#indirect.get(from);
        if (probes === undefined) this.#indirect.set(from, probes = new Map());
        const probe = probes.get(message.seqNo);
        if (probe !== undefined && probe.target === message.node) probe.helpers++;
        else probes.set(message.seqNo, { target: message.node, nacks: 0, helpers: 1 });
      } else if (message.type === "suspect") {
        const accusers = this.#accusers.get(message.node) ?? new Set();
        if (accusers.size === 1 && !accusers.has(message.from)) {
          this.#counter.hit("suspicion confirmed by another");
        }
        this.#accusers.set(message.node, accusers.add(message.from));
        if (this.#accusers.size > 2 && this.#accusers.size >= this.#counter.names) {
          this.#counter.hit("every node suspected");
          this.#accusers.clear();
        }
      }
    }
  }

  /** See {@link Watcher.delivered}. */
  delivered(proc: ProcessInfo, packet: Packet): void {
    const probes = this.#indirect.get(proc);
    if (probes === undefined || probes.size === 0 || packet.tampered) return;
    for (const message of this.#tap.packet(packet)) {
      if (message.type !== "ack" && message.type !== "nack") continue;
      const probe = probes.get(message.seqNo);
      if (probe === undefined) continue;
      if (message.type === "nack") probe.nacks++;
      else {
        probes.delete(message.seqNo);
        if (packet.from.name !== probe.target) this.#counter.hit("indirect probe succeeds");
      }
    }
  }

  /** See {@link Watcher.effect}. */
  effect(proc: ProcessInfo, effect: GossipEffect): void {
    if (effect.type === "conflict") this.#counter.hit("conflict of two nodes with one name");
    else if (effect.type === "refused") {
      const { reason } = effect.refusal;
      if (reason === "collected") this.#counter.hit("update for a collected name refused");
      else if (reason === "stale") this.#counter.hit("stale generation refused");
      else if (reason === "label") this.#counter.hit("foreign label refused");
      else if (reason === "crc") this.#counter.hit("checksum refused");
    } else if (effect.type === "counted") {
      if (effect.counter === "refutation") this.#refuted(proc);
      else if (effect.counter === "probeFailed") this.#failed(proc);
    }
  }

  #refuted(proc: ProcessInfo): void {
    this.#counter.hit("refutation");
    if (this.#cluster.network.conditions.isPartitioned) {
      this.#counter.hit("refutation during a partition");
    }
    const rival = this.#counter.lastOf(proc.name);
    if (
      rival !== undefined && rival !== proc || proc.generation < this.#highestOtherGeneration(proc)
    ) {
      this.#counter.hit("generation raised above another process");
    }
  }

  // Returns the highest generation of the other processes with this name.
  #highestOtherGeneration(proc: ProcessInfo): number {
    let max = 0;
    for (const { generation, id } of this.#cluster.processesNamed(proc.name)) {
      if (id !== proc.id) max = Math.max(max, generation);
    }
    return max;
  }

  #failed(proc: ProcessInfo): void {
    const probes = this.#indirect.get(proc);
    if (probes === undefined) return;
    for (const [seqNo, { nacks, helpers }] of probes) {
      if (nacks > 0 && nacks === helpers) this.#counter.hit("probe fails with nacks only");
      probes.delete(seqNo);
    }
  }
}
