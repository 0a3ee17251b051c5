/**
 * A status as lines of text: what the page shows.
 *
 * @module
 */
import {
  contactOf,
  describeHeld,
  findingsOf,
  progressOf,
  roleOf,
  toneOf,
  versionOf,
  viewOf,
  zonesOf,
} from "../dashboard/core/reading.ts";
import { describeDataSafety } from "../dashboard/core/data_safety.ts";
import { kindNoticesOf } from "../dashboard/core/inventory_words.ts";
import { counted, duration, percent } from "../dashboard/core/words.ts";
import type { Status } from "../dashboard/status.ts";
import { type Cell, colorize, printable, table } from "./terminal.ts";

const MAX_MOVES = 10;

/** All but the events. */
export function screenOf(status: Status): readonly string[] {
  return [summary(status), findings(status), members(status), moves(status), policies(status)]
    .flatMap((lines) => lines.length === 0 ? [] : ["", ...lines]).slice(1);
}

/** The last events, the latest first, after an empty line. */
export function eventsOf({ events, atMs: nowMs }: Status, max: number): readonly string[] {
  const rows = events.toReversed().slice(0, Math.max(0, max))
    .map(({ atMs, text }) => [duration(Math.max(1_000, nowMs - atMs)), text]);
  return rows.length === 0 ? [] : ["", ...table(["AGO", "EVENT"], rows)];
}

function summary(status: Status): string[] {
  const { clusterName, self, health, members, partitions, coordination, inventory } = status;
  const up = members.filter(({ state }) => state !== "down").length;
  const facts = [
    `${up} of ${counted(members.length + (status.evicted?.length ?? 0), "member")} up`,
    ...health.failureTolerance === undefined ? [] : [`${health.failureTolerance} can fail`],
    ...partitions.length > 0 ? [counted(partitions.length, "partition")] : [],
    coordination,
    `as ${self} sees it`,
  ];
  const verdict = colorize(health.status, toneOf(health.status));
  return [
    `${printable(clusterName)} is ${verdict}: ${printable(facts.join(", "))}`,
    ...[describeDataSafety(status) ?? [], health.reasons, kindNoticesOf(inventory)].flat().map((
      line,
    ) => printable(`  ${line}`)),
  ];
}

function policies({ inventory }: Status): readonly string[] {
  const { stores = 0, queues = 0, limit } = inventory?.policies ?? {};
  if (stores + queues === 0) return [];
  const owners = `${counted(stores, "store")} and ${counted(queues, "queue")}`;
  return [printable(`${owners} have a policy, of at most ${limit} each: see the command policies`)];
}

function findings(status: Status): readonly string[] {
  return status.members.flatMap((member) =>
    findingsOf(member, status).map((line) => colorize(`${member.name}: ${line}`, "bad"))
  );
}

function members(status: Status): readonly string[] {
  const isNode = status.kind === "node";
  const load = isNode ? ["SHARE"] : ["LEADS", "HOLDS"];
  return table(
    ["ZONE", "MEMBER", "ADDRESS", "STATE", "ROLE", ...load, "VIEW", "VERSION", "CONTACT"],
    [...zonesOf(status).values()].flat().map((member): readonly Cell[] => [
      member.zone ?? "",
      member.name,
      member.addr === member.name ? "" : member.addr,
      [member.state, toneOf(member.state)],
      roleOf(member, status),
      ...isNode ? [percent(member.share ?? 0, 1)] : [member.leads, member.holds],
      [viewOf(member), member.differs && "bad"],
      versionOf(member),
      [contactOf(member), member.answers === false ? "bad" : undefined],
    ]),
  );
}

function moves({ moves, rebalance, pausedForMs, held }: Status): readonly string[] {
  const rows = moves.slice(0, MAX_MOVES)
    .map((move) => [move.partition, move.from ?? "new replica", move.to, progressOf(move)]);
  return [
    ...pausedForMs === undefined
      ? []
      : [`Rebalancing is paused for ${duration(pausedForMs)} more.`],
    ...describeHeld(held).map((line) => printable(line)),
    ...rebalance === undefined
      ? []
      : [`Rebalancing: ${rebalance.done} of ${rebalance.total} done.`],
    ...table(["PARTITION", "FROM", "TO", "PROGRESS"], rows),
    ...moves.length > MAX_MOVES ? [`and ${moves.length - MAX_MOVES} more`] : [],
  ];
}
