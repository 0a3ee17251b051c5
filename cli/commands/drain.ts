import { counted } from "../../dashboard/core/words.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import { Failure, type Outcome } from "../failure.ts";
import { secretOf } from "../folder.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson } from "../terminal.ts";

/** `drain NAME`: ends when the member holds nothing. What could never end is refused before anything changes. */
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
    throw new Failure("critical", `${self} hears no majority, so nothing can move: see status`);
  }
  if (!members.some((one) => one !== member && one.state === "up")) {
    throw new Failure("failed", `no other member can take what ${name} holds: start one first`);
  }
  if (coordination === "gossip") await remote.turnTo(member, clusterName); // each speaks for itself
  const ordered = remote.order("/drain", { member: name }, options);
  if (!invocation.has("json")) tellProgress(remote, name);
  await ordered.finally(() => remote.close());
  if (invocation.has("json")) printJson({ drained: name, held: member.holds });
  else print([printable(`${name} holds nothing, and can be stopped.`)]);
  return "done";
}

/** Until the remote is closed. */
function tellProgress(remote: Remote, name: string): void {
  let told: number | undefined;
  remote.until(({ members }) => {
    const { holds, state } = members.find((one) => one.name === name) ?? {};
    if (holds && holds !== told) {
      note([printable(`${name} is ${state}, and still holds ${counted(holds, "partition")}`)]);
    }
    told = holds;
    return false;
  }, Infinity).catch(() => {}); // the order tells what went wrong
}
