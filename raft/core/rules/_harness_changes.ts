// @ts-nocheck: test code
/**
 * Shorthand for configuration changes in tests.
 *
 * @module
 */
import { Cluster } from "./_harness.ts";
import { of, Solo } from "./_harness_solo.ts";
import type { MemberChange, RaftEffect, RaftInput, RejectReason } from "../contract.ts";
import type { NodeId } from "../entry.ts";

type Transition = "auto" | "joint" | "explicit";

/** Parses `+a` (add voter), `~a` (add learner) and `-a` (remove). */
export function changes(text: string): readonly MemberChange[] {
  return text.split(" ").map((part): MemberChange => {
    const id = part.slice(1);
    if (part[0] === "-") return { type: "remove", id };
    return { type: part[0] === "+" ? "addVoter" : "addLearner", id, address: `${id}:1` };
  });
}

/** Proposes {@link changes}, or `leaveJoint` for `"leave"`. */
export function change(
  on: Solo | Cluster,
  text: string,
  transition: Transition = "auto",
  expectedConfigIndex?: number,
): readonly RaftEffect[] {
  const input: RaftInput = {
    type: "changeConfig",
    proposal: 7,
    change: text === "leave"
      ? { type: "leaveJoint" }
      : { type: "change", changes: changes(text), transition },
    ...(expectedConfigIndex !== undefined && { expectedConfigIndex }),
  };
  return on instanceof Solo ? on.step(input) : on.step(on.leader!.id, input);
}

/** Returns the reason a change was rejected. */
export const reason = (effects: readonly RaftEffect[]): RejectReason | undefined =>
  of(effects, "rejected")[0]?.reason;

/** The voters in a member's view. */
export const voters = (cluster: Cluster, id: NodeId): string =>
  cluster.at(id).core.status.config.voters.join(" ");

/** A group that `a` leads. */
export function withLeader(
  members: ConstructorParameters<typeof Cluster>[0]["members"],
  blank: NodeId[] = [],
): Cluster {
  const cluster = new Cluster({ members, blank });
  cluster.elect("a");
  return cluster;
}
