/**
 * The rule for durable data: a replica or a Raft log is deleted only on proof. Each such deletion
 * goes through {@link deleteDurable}. What has no proof is set aside first.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";

/** Why a deletion loses nothing that is still wanted. `docs/internals/safety.md` argues each. */
export type Proof =
  /** It has no entries, or is an unfinished copy of another. */
  | { readonly reason: "empty"; readonly entries: number }
  /** These other members have confirmed its contents or their successors. */
  | { readonly reason: "replicated"; readonly holders: readonly string[] }
  /** A leader's history has each of its writes that may have been acknowledged. */
  | { readonly reason: "compared" }
  /** The controller of that cluster, which shares this member's history, has a majority without it. */
  | { readonly reason: "committed"; readonly cluster: string }
  /** The database has confirmed each of its commits since that version. */
  | { readonly reason: "persisted"; readonly sinceVersion: number }
  /** An operator has given it up. */
  | { readonly reason: "operator"; readonly command: "recover" }
  /** A copy of it, or of all that the leader's history lacks, is on the disk before the deletion is. */
  | { readonly reason: "setAside" };

/** Data without a proof, with the cause for the operator. */
export interface Doubt {
  readonly doubt: string;
}

/** Whether there is a proof. */
export function isProof(verdict: Proof | Doubt): verdict is Proof {
  return "reason" in verdict;
}

/** Performs the deletion of a durable replica or of Raft state. */
export function deleteDurable<T>(proof: Proof, remove: () => T): T {
  assert(holds(proof), "durable data is deleted only on proof");
  return remove();
}

function holds(proof: Proof): boolean {
  switch (proof.reason) {
    case "empty":
      return proof.entries === 0;
    case "replicated":
      return proof.holders.length > 0;
    case "committed":
      return proof.cluster !== "";
    case "persisted":
      return proof.sinceVersion > 0;
    case "compared":
    case "operator":
    case "setAside":
      return true;
    default:
      return false;
  }
}
