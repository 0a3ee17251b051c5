import { writeU32 } from "../../../kit/pure/little_endian.ts";
import { hash } from "../members/hash.ts";
import { isPeer, type Member } from "../members/member.ts";
import type { PeerStates } from "../members/peer_states.ts";

/**
 * A stream ping with this sequence number requests the digest as the payload of its ack. memberlist
 * responds without a payload. Probes count from 1.
 */
export const DIGEST_SEQ_NO = 0;

/**
 * Returns 64 bits that summarize what a push/pull could change, in any order of the members. Dead
 * members are left out: nodes reap them at different times, and they matter only to a node that
 * still counts them as peers.
 */
export function digestOf(members: readonly Member[], states: PeerStates): Uint8Array {
  let lowSum = 0, highSum = 0;
  for (const { name, address, generation, incarnation, state } of members) {
    if (!isPeer(state)) continue;
    const { newState, time, tags } = states.declaredBy(name);
    const text = `${address} ${generation} ${incarnation} ${state} ${newState} ${time} ${name}` +
      (tags === undefined ? "" : ` ${tags.time} ${tags.json}`);
    lowSum = lowSum + hash(text, 0x9e37_79b1) >>> 0;
    highSum = highSum + hash(text, 0x85eb_ca77) >>> 0;
  }
  const digest = new Uint8Array(8);
  writeU32(digest, 0, lowSum);
  writeU32(digest, 4, highSum);
  return digest;
}
