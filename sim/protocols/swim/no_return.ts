import { generationOf } from "../../../gossip/swim/members/generation.ts";
import type { Tapped } from "./tapped.ts";
import type { ProcessInfo, Watcher } from "../../observation.ts";
import { gained, lost } from "../../view_change.ts";
import { perProcessMap } from "./per_process_map.ts";
import { ViolationError } from "../../violation.ts";

/** Maximum delay of a response, allowing for paused processes and slow networks. */
const GRACE_MS = 90_000;

const UNKNOWN_GENERATION = -1;

/** One process's view of a peer, and the time at which it removed that peer. */
interface PeerRecord {
  /** The generation that the process last gossiped, or {@link UNKNOWN_GENERATION}. */
  generation: number;
  incarnation: number;
  gone: boolean;
  /** The local time at which the peer was removed from the view. */
  lostAtMs: number;
  /** Whether a packet from the peer has arrived since its removal. */
  hadContact: boolean;
}

/**
 * A stale update must not revive a dead or departed peer at a known generation and incarnation.
 * Revival is forbidden while the record is kept, requires direct contact after that, and is
 * forbidden once the peer's process has ended.
 */
export function noReturn({ facts, tap, settings }: Tapped): Watcher {
  const { gossipToTheDeadMs, collectedMemoryMs } = settings;
  const records = perProcessMap<PeerRecord>();
  const recordOf = (proc: ProcessInfo, name: string): PeerRecord => {
    const view = records(proc);
    let record = view.get(name);
    if (record === undefined) {
      record = {
        generation: UNKNOWN_GENERATION,
        incarnation: 0,
        gone: false,
        lostAtMs: Infinity,
        hadContact: false,
      };
      view.set(name, record);
    }
    return record;
  };
  const ran = (name: string): boolean =>
    facts.processesNamed(name).some(({ endedAt }) => endedAt > facts.now - GRACE_MS * 1000);
  const gone = (record: PeerRecord, incarnation: number): void => {
    if (record.generation === UNKNOWN_GENERATION) return;
    record.incarnation = Math.max(record.incarnation, incarnation);
    record.gone = true;
  };
  const mayReturn = (
    proc: ProcessInfo,
    name: string,
    { lostAtMs, hadContact }: PeerRecord,
  ): boolean => {
    const agoMs = proc.localMs - lostAtMs;
    if (agoMs >= 0 && agoMs < gossipToTheDeadMs) return false;
    if (agoMs >= 0 && agoMs < collectedMemoryMs && !hadContact) return false;
    return ran(name);
  };
  const alive = (
    proc: ProcessInfo,
    name: string,
    generation: number,
    incarnation: number,
  ): void => {
    const record = recordOf(proc, name);
    if (
      record.gone && record.generation === generation && incarnation <= record.incarnation &&
      !mayReturn(proc, name, record)
    ) {
      throw new ViolationError(
        "no-return",
        `${proc.name} revived ${name} at ${generation}/${incarnation}`,
      );
    }
    record.generation = generation;
    record.incarnation = incarnation;
    record.gone = false;
  };
  if (!settings.announceGeneration) return {};
  return {
    viewed(proc, change) {
      for (const { name } of lost(change)) {
        const record = recordOf(proc, name);
        record.lostAtMs = proc.localMs;
        record.hadContact = false;
      }
      // A permitted return creates a new record, possibly at an older incarnation. A dead message
      // may replace its broadcast before it is sent.
      for (const { name } of gained(change)) {
        const record = records(proc).get(name);
        if (record?.gone === true && mayReturn(proc, name, record)) record.incarnation = 0;
      }
    },
    delivered(proc, { from }) {
      const record = records(proc).get(from.name);
      if (record !== undefined) record.hadContact = true;
    },
    sent(packet) {
      const { from } = packet;
      for (const message of tap.packet(packet)) {
        if (message.type === "dead") gone(recordOf(from, message.node), message.incarnation);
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
          const record = recordOf(from, name);
          if (generation !== undefined && record.generation === UNKNOWN_GENERATION) {
            record.generation = generation;
          }
          gone(record, incarnation);
        } else if (generation !== undefined) alive(from, name, generation, incarnation);
      }
    },
  };
}
