/**
 * Interprets a status for both the dashboard and the CLI.
 *
 * @module
 */
import { compareNumbered } from "../../kit/pure/names.ts";
import { listed } from "../../kit/pure/words.ts";
import type { Health, MemberStatus, MoveStatus, Status } from "../status.ts";
import { liveReplicasOf } from "./data_safety.ts";
import { duration, percent, size } from "./words.ts";

/** The severity with which a value is displayed. */
export type Tone = "good" | "warn" | "bad" | "plain";

const TONES: Readonly<Record<Exclude<Tone, "plain">, readonly string[]>> = {
  good: ["healthy", "up", "participant", "join", "rebalanceComplete"],
  warn: ["degraded", "leaving", "draining", "waiting", "terminating", "leave"],
  bad: ["critical", "down", "partitionLost", "conflict"],
};

/** The tone of a health status, member state or event type. */
export function toneOf(word: string): Tone {
  return (["good", "warn", "bad"] as const).find((tone) => TONES[tone].includes(word)) ?? "plain";
}

/** Combines the local health with the results of polling the other members. */
export function overallHealth(own: Health, members: readonly MemberStatus[]): Health {
  const naming = (what: string, holds: (member: MemberStatus) => boolean) => {
    const names = members.filter(holds).map(({ name }) => name);
    return names.length === 0 ? [] : [`${what}: ${listed(names, ", ")}`];
  };
  const found = [
    ...naming(
      "no answer",
      ({ answers, state }) => answers === false && (state !== "down" || own.status === "critical"),
    ),
    ...naming("divergent view", ({ differs }) => differs !== undefined),
  ];
  // The state counts a silent member until its lease has expired.
  const silent = members.filter(({ answers, state }) => answers === false && state !== "down");
  return {
    status: own.status === "healthy" && found.length > 0 ? "degraded" : own.status,
    ready: own.ready,
    reasons: [...own.reasons, ...found],
    ...own.failureTolerance !== undefined &&
      { failureTolerance: Math.max(0, own.failureTolerance - silent.length) },
  };
}

/** Members by zone, both in order. Those without a zone have the empty one. */
export function zonesOf({ members }: Status): ReadonlyMap<string, readonly MemberStatus[]> {
  const sorted = members.toSorted((a, b) =>
    compareNumbered(a.zone ?? "", b.zone ?? "") || compareNumbered(a.name, b.name)
  );
  return Map.groupBy(sorted, ({ zone }) => zone ?? "");
}

/** What sets a member apart: how its view differs, and why, as far as it knows. */
export function findingsOf({ differs, says }: MemberStatus, { health }: Status): readonly string[] {
  const isApart = differs !== undefined || says?.hearsMajority === false;
  const own = isApart ? says?.health.reasons.filter((line) => !health.reasons.includes(line)) : [];
  return [...differs?.lines ?? [], ...own ?? []];
}

/** The member's consensus role; empty if it has none. */
export function roleOf({ name, says }: MemberStatus, { controller }: Status): string {
  return name === controller ? "controller" : says?.votes === true ? "voter" : "";
}

/** The time since the last contact. */
export function contactOf({ answers, lastContactMs }: MemberStatus): string {
  if (answers === true) return "now";
  if (lastContactMs !== undefined) return `${duration(lastContactMs)} ago`;
  return answers === false ? "no answer" : "–";
}

/** The short hash of the member's view. */
export function viewOf({ says }: MemberStatus): string {
  return says === undefined || says.version === 0 ? "–" : says.viewHash.slice(0, 6);
}

/** The application's version if the member reports one, else the library's. */
export function versionOf({ appVersion, says }: MemberStatus): string {
  return appVersion ?? says?.release ?? "–";
}

/** The progress of a replica transfer. */
export function progressOf({ bytes, progress }: MoveStatus): string {
  const known = [
    ...bytes === undefined ? [] : [size(bytes)],
    ...progress === undefined ? [] : [percent(progress)],
  ];
  return known.join(", ") || "under way";
}

/** What matters most about a partition. */
export type Condition = "whole" | "moving" | "short" | "leaderless";

/** The condition of each partition. */
export function conditionsOf(status: Status): readonly Condition[] {
  const replicas = liveReplicasOf(status);
  const moving = new Set(status.moves.map(({ partition }) => partition));
  return status.partitions.map((partition, at) => {
    if (partition.leader === undefined) return "leaderless";
    if (moving.has(partition.id)) return "moving";
    return replicas[at]! >= status.wantedReplicas ? "whole" : "short";
  });
}

/** A sentence for each member that holds replicas back. */
export function describeHeld(held: Status["held"] = []): readonly string[] {
  return [...Map.groupBy(held, ({ member }) => member)].map(([member, replicas]) => {
    const ids = listed(replicas.map(({ partition }) => String(partition)), ", ");
    const noun = replicas.length === 1 ? "partition" : "partitions";
    return `${member} holds an extra replica of ${noun} ${ids} while new members are on probation.`;
  });
}
