import { generationOf } from "../../../gossip/swim/members/generation.ts";
import type { Tapped } from "./tapped.ts";
import type { ProcessInfo, Watcher } from "../../observation.ts";
import { ViolationError } from "../../violation.ts";

interface Issued {
  readonly seen: Set<number>;
  max: number;
}

interface Highest {
  ofAll: number;
  readonly of: Map<number, number>;
  /** The last announced generation and its incarnation, cached because most updates refer to it. */
  latest: number;
  ofLatest: number;
}

/**
 * Only a node itself raises its incarnation, and it never decreases. Peers report only incarnations
 * that the node announced for that name and generation.
 */
export function incarnationsGrow({ tap, settings }: Tapped): Watcher {
  const issued = new Map<ProcessInfo, Map<number, Issued>>();
  const highest = new Map<string, Highest>();
  const fail = (detail: string): never => {
    throw new ViolationError("incarnations-grow", detail);
  };
  const announce = (proc: ProcessInfo, generation: number, incarnation: number): void => {
    let generations = issued.get(proc);
    if (generations === undefined) issued.set(proc, generations = new Map());
    let own = generations.get(generation);
    if (own === undefined) generations.set(generation, own = { seen: new Set(), max: 0 });
    if (own.seen.has(incarnation)) return;
    if (incarnation < own.max) {
      fail(`${proc.name} announces incarnation ${incarnation} after ${own.max}`);
    }
    own.seen.add(incarnation);
    own.max = incarnation;
    let maximum = highest.get(proc.name);
    if (maximum === undefined) {
      maximum = { ofAll: 0, of: new Map(), latest: generation, ofLatest: 0 };
      highest.set(proc.name, maximum);
    }
    maximum.ofAll = Math.max(maximum.ofAll, incarnation);
    maximum.latest = generation;
    maximum.ofLatest = Math.max(maximum.of.get(generation) ?? 0, incarnation);
    maximum.of.set(generation, maximum.ofLatest);
  };
  // A leave message can be the first to announce an incarnation, if it replaces a queued
  // refutation.
  const depart = ({ name }: ProcessInfo, incarnation: number): void => {
    const known = highest.get(name);
    if (known !== undefined) known.ofAll = Math.max(known.ofAll, incarnation);
    else highest.set(name, { ofAll: incarnation, of: new Map(), latest: -1, ofLatest: 0 });
  };
  const claim = (
    proc: ProcessInfo,
    name: string,
    { generation, incarnation }: { readonly generation?: number; readonly incarnation: number },
  ): void => {
    const known = highest.get(name);
    const maximum = generation === undefined
      ? known?.ofAll
      : generation === known?.latest
      ? known.ofLatest
      : known?.of.get(generation);
    if (incarnation > (maximum ?? 0)) {
      const about = generation === undefined ? name : `${name}/${generation}`;
      fail(
        `${proc.name} claims that ${about} has incarnation ${incarnation}, above ${maximum ?? 0}`,
      );
    }
  };
  const alive = (
    proc: ProcessInfo,
    name: string,
    update: {
      readonly meta: Uint8Array | undefined;
      readonly incarnation: number;
    },
  ): void => {
    const generation = generationOf(update.meta);
    if (generation === undefined) return;
    if (name === proc.name) announce(proc, generation, update.incarnation);
    else claim(proc, name, { generation, incarnation: update.incarnation });
  };
  if (!settings.announceGeneration) return {};
  return {
    sent(packet) {
      const { from } = packet;
      for (const message of tap.packet(packet)) {
        if (message.type === "alive") alive(from, message.node, message);
        else if (message.type === "suspect" || message.type === "dead") {
          if (message.node === from.name) depart(from, message.incarnation);
          else claim(from, message.node, message);
        }
      }
    },
    written(written) {
      const message = tap.message(written);
      if (message.type !== "pushPull") return;
      // Record the sender's own entry before checking the others.
      for (const node of message.nodes) {
        if (node.name === written.from.name) alive(written.from, node.name, node);
      }
      for (const node of message.nodes) {
        if (node.name === written.from.name) continue;
        if (node.state === 0) alive(written.from, node.name, node);
        else claim(written.from, node.name, { incarnation: node.incarnation });
      }
    },
  };
}
