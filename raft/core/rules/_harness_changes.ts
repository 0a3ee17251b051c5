/**
 * Changes of the configuration in short, for tests.
 *
 * @module
 */
import { Cluster } from "./_harness.ts";
import { of, Solo } from "./_harness_solo.ts";
import type { MemberChange, RaftEffect, RaftInput, RejectReason } from "../contract.ts";
import type { NodeId } from "../entry.ts";

type Transition = "auto" | "joint" | "explicit";

/** `+a` a voter, `~a` a learner, `-a` out. */
export function changes(text: string): readonly MemberChange[] {
  return text.split(" ").map((part): MemberChange => {
    const id = part.slice(1);
    if (part[0] === "-") return { type: "remove", id };
    return { type: part[0] === "+" ? "addVoter" : "addLearner", id, address: `${id}:1` };
  });
}

/** Asks for changes, as {@link changes} reads them, or to `leave` the joint phase. */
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

/** Why a change was refused. */
export const reason = (effects: readonly RaftEffect[]): RejectReason | undefined =>
  of(effects, "rejected")[0]?.reason;

/** The voters in a member's view. */
export const voters = (cluster: Cluster, id: NodeId): string =>
  cluster.at(id).core.status.config.voters.join(" ");

/** A group that `a` leads. */
export function led(
  members: ConstructorParameters<typeof Cluster>[0]["members"],
  blank: NodeId[] = [],
): Cluster {
  const cluster = new Cluster({ members, blank });
  cluster.elect("a");
  return cluster;
}
