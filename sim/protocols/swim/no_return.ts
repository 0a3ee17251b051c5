import { generationOf } from "../../../gossip/swim/members/generation.ts";
import type { Tapped } from "./tapped.ts";
import type { Life, Watcher } from "../../observation.ts";
import { gained, lost } from "../../view_change.ts";
import { ofEachName } from "./of_each_name.ts";
import { ViolationError } from "../../violation.ts";

/** Maximum delay of a response, allowing for paused processes and slow networks. */
const GRACE_MS = 90_000;

const UNSAID = -1;

/** One process's view of a peer, and the time at which it removed that peer. */
interface Belief {
  /** The generation that the process last gossiped, or {@link UNSAID}. */
  generation: number;
  incarnation: number;
  gone: boolean;
  /** The local time at which the peer was removed from the view. */
  lostAtMs: number;
  /** Whether a packet from the peer has arrived since its removal. */
  heard: boolean;
}

/**
 * A stale update must not revive a dead or departed peer at a known generation and incarnation.
 * Revival is forbidden while the record is kept, requires direct contact after that, and is
 * forbidden once the peer's process has ended.
 */
export function noReturn({ facts, tap, settings }: Tapped): Watcher {
  const { gossipToTheDeadMs, collectedMemoryMs } = settings;
  const beliefs = ofEachName<Belief>();
  const beliefOf = (life: Life, name: string): Belief => {
    const view = beliefs(life);
    let belief = view.get(name);
    if (belief === undefined) {
      belief = {
        generation: UNSAID,
        incarnation: 0,
        gone: false,
        lostAtMs: Infinity,
        heard: false,
      };
      view.set(name, belief);
    }
    return belief;
  };
  const ran = (name: string): boolean =>
    facts.livesOf(name).some(({ endedAt }) => endedAt > facts.now - GRACE_MS * 1000);
  const gone = (belief: Belief, incarnation: number): void => {
    if (belief.generation === UNSAID) return;
    belief.incarnation = Math.max(belief.incarnation, incarnation);
    belief.gone = true;
  };
  const mayReturn = (life: Life, name: string, { lostAtMs, heard }: Belief): boolean => {
    const agoMs = life.localMs - lostAtMs;
    if (agoMs >= 0 && agoMs < gossipToTheDeadMs) return false;
    if (agoMs >= 0 && agoMs < collectedMemoryMs && !heard) return false;
    return ran(name);
  };
  const alive = (life: Life, name: string, generation: number, incarnation: number): void => {
    const belief = beliefOf(life, name);
    if (
      belief.gone && belief.generation === generation && incarnation <= belief.incarnation &&
      !mayReturn(life, name, belief)
    ) {
      throw new ViolationError(
        "no-return",
        `${life.name} revived ${name} at ${generation}/${incarnation}`,
      );
    }
    belief.generation = generation;
    belief.incarnation = incarnation;
    belief.gone = false;
  };
  if (!settings.announceGeneration) return {};
  return {
    viewed(life, change) {
      for (const { name } of lost(change)) {
        const belief = beliefOf(life, name);
        belief.lostAtMs = life.localMs;
        belief.heard = false;
      }
      // A permitted return creates a new record, possibly at an older incarnation. A dead message
      // may replace its broadcast before it is sent.
      for (const { name } of gained(change)) {
        const belief = beliefs(life).get(name);
        if (belief?.gone === true && mayReturn(life, name, belief)) belief.incarnation = 0;
      }
    },
    delivered(life, { from }) {
      const belief = beliefs(life).get(from.name);
      if (belief !== undefined) belief.heard = true;
    },
    sent(packet) {
      const { from } = packet;
      for (const message of tap.packet(packet)) {
        if (message.type === "dead") gone(beliefOf(from, message.node), message.incarnation);
        else if (message.type === "alive" && message.node !== from.name) {
          const generation = generationOf(message.meta);
          if (generation !== undefined) alive(from, message.node, generation, message.incarnation);
        }
      }
    },
    written(written) {
      const message = tap.message(written);
      if (message.type !== "pushPull") return;
      const { from } = written;
      for (const { name, state, incarnation, meta } of message.nodes) {
        if (name === from.name) continue;
        const generation = generationOf(meta);
        if (state === 2 || state === 3) {
          const belief = beliefOf(from, name);
          if (generation !== undefined && belief.generation === UNSAID) {
            belief.generation = generation;
          }
          gone(belief, incarnation);
        } else if (generation !== undefined) alive(from, name, generation, incarnation);
      }
    },
  };
}
