import { counted } from "../../dashboard/core/words.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import { Failure, type Outcome } from "../failure.ts";
import { secretOf } from "../state_dir.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson } from "../terminal.ts";

/** `drain NAME`: waits until the member has no replicas. A drain that cannot finish is rejected beforehand. */
export async function drain(invocation: Invocation): Promise<Outcome> {
  const name = invocation.argument;
  const options = { timeoutMs: invocation.timeoutMs(Infinity), secret: secretOf(invocation) };
  const remote = new Remote(invocation);
  const { members, self, coordination, clusterName } = await remote.clusterStatus();
  const member = members.find((one) => one.name === name);
  if (member === undefined) {
    const names = listed(members.map((one) => one.name), ", ");
    throw new Failure("failed", `there is no member named ${shown(name)}: there are ${names}`);
  }
  if (members.find((one) => one.name === self)?.says?.hearsMajority !== true) {
    throw new Failure("critical", `${self} reaches no majority, so nothing can move: see status`);
  }
  if (!members.some((one) => one !== member && one.state === "up")) {
    throw new Failure("failed", `no other member can take what ${name} holds: start one first`);
  }
  if (coordination === "gossip") await remote.connectTo(member, clusterName); // a gossip member can only drain itself
  const execution = new Operator(remote, options).executeOrPost("/drain", { member: name });
  if (!invocation.has("json")) reportProgress(remote, name);
  await execution.finally(() => remote.close());
  if (invocation.has("json")) printJson({ drained: name, held: member.holds });
  else print([printable(`${name} holds nothing, and can be stopped.`)]);
  return "done";
}

/** Until the remote is closed. */
function reportProgress(remote: Remote, name: string): void {
  let reported: number | undefined;
  let obstacle: string | undefined;
  remote.until(({ members, health }) => {
    const { holds, state } = members.find((one) => one.name === name) ?? {};
    if (holds && holds !== reported) {
      note([printable(`${name} is ${state}, and still holds ${counted(holds, "partition")}`)]);
    }
    reported = holds;
    const reason = health.reasons.find((one) => one.startsWith("the drain of "));
    if (reason !== undefined && reason !== obstacle) note([printable(reason)]);
    obstacle = reason;
    return false;
  }, Infinity).catch(() => {}); // the drain request reports errors
}
