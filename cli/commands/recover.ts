/**
 * `recover`: finds the member with the newest state, asks for confirmation, and re-bootstraps the cluster there.
 *
 * @module
 */
import type { MemberStatus, Status } from "../../dashboard/status.ts";
import { compareNames } from "../../kit/pure/names.ts";
import { confirm } from "../confirm.ts";
import { Failure, type Outcome } from "../failure.ts";
import { secretOf } from "../state_dir.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson, table } from "../terminal.ts";

/** Refuses if any member has a quorum, or if the set of reachable members changes during the prompt. */
export async function recover(invocation: Invocation): Promise<Outcome> {
  const options = { timeoutMs: invocation.timeoutMs(120), secret: secretOf(invocation) };
  const remote = new Remote(invocation);
  const first = await remote.clusterStatus();
  const newest = newestOf(first);
  const status = await remote.connectTo(newest, first.clusterName);
  const missing = missingOf(status);
  note(situationOf(status, newest));
  await confirm(invocation, `Recover on ${newest.name}?`);
  const now = await remote.connectTo(newest, first.clusterName);
  if (
    compareStates(newestOf(now), newest) > 0 || missingOf(now).join("\n") !== missing.join("\n")
  ) {
    throw new Failure("failed", "nothing was changed, as other members answer now: run it again");
  }
  await new Operator(remote, options).executeOrPost("/recover", {});
  if (invocation.has("json")) printJson({ recovered: newest.name, without: missing });
  else {
    print([
      printable(`Recovered on ${newest.name}. The members that run join it by themselves.`),
      "One that had continued without it stops as superseded: see the runbook.",
    ]);
  }
  return "done";
}

/** The reachable member with the newest state; names break ties. @throws {Failure} When there is nothing to recover. */
export function newestOf(
  { members, coordination }: Pick<Status, "members" | "coordination">,
): MemberStatus {
  if (["etcd", "postgres", "gossip"].includes(coordination)) {
    throw new Failure(
      "failed",
      `with ${coordination}() members need no majority of their own: there is nothing to recover`,
    );
  }
  const working = members.find(({ says }) => says?.hearsMajority);
  if (working !== undefined) {
    throw new Failure("failed", `${working.name} reaches a majority: there is nothing to recover`);
  }
  const [newest] = members.filter(({ answers }) => answers)
    .sort((a, b) => compareStates(b, a) || compareNames(a.name, b.name));
  if (newest === undefined) throw new Failure("failed", "the member was not started yet");
  return newest;
}

/** Above 0 when the state of `a` is newer. */
function compareStates(a: MemberStatus, b: MemberStatus): number {
  const [x, y] = [a.says?.position ?? [], b.says?.position ?? []];
  return x.map((part, at) => part - (y[at] ?? 0)).find(Boolean) ?? x.length - y.length;
}

function missingOf({ members }: Status): readonly string[] {
  return members.flatMap(({ name, answers }) => answers ? [] : name).sort(compareNames);
}

function situationOf(
  { members, clusterName, health }: Status,
  newest: MemberStatus,
): readonly string[] {
  const rows = members.map((member) => {
    const state = compareStates(member, newest) < 0 ? "has an older state" : "has the newest state";
    return [member.name, member.addr, member.answers ? state : "does not answer"];
  });
  return [
    printable(`${clusterName} has no majority.`),
    ...health.reasons.map((line) => printable(`  ${line}`)),
    "",
    ...table(["MEMBER", "ADDRESS", "FOUND"], rows),
    "",
    "What only the missing members have will be lost. If they still run somewhere, there will be",
    "two clusters. Go on only if they are gone for good.",
  ];
}
