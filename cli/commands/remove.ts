import { confirm } from "../confirm.ts";
import type { Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Operator, Refusal } from "../member_connection.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson } from "../terminal.ts";

/** `remove MEMBER`. The cluster refuses if that member is live, unless partitions wait for its former directory. */
export async function remove(invocation: Invocation): Promise<Outcome> {
  const member = invocation.argument;
  const operator = await Operator.of(invocation);
  const send = (body: object) => operator.result({ type: "admin", path: "/remove", body });
  // The first request has no `force`, which a member of 0.9.0 would refuse.
  await send({ member }).catch(async (error) => {
    if (!(error instanceof Refusal && error.reason === "lastHolder")) throw error;
    note([printable(`${error.message.replace(/: start it .*/, "")}.`)]);
    await confirm(invocation, `Give up that data in ${operator.subject}?`);
    await send({ member, force: true });
  });
  if (invocation.has("json")) printJson({ removed: member });
  else if (await isRunning(invocation, member)) {
    print([printable(`Gave up the former directory of ${member}, which keeps running.`)]);
  } else print([printable(`Removed ${member}. The other members replace its replicas.`)]);
  return "done";
}

/** The removal has succeeded, so a failure here must not fail the command. */
async function isRunning(invocation: Invocation, name: string): Promise<boolean> {
  const remote = new Remote(invocation);
  const status = await remote.clusterStatus().catch(() => undefined).finally(() => remote.close());
  return status?.members.some((one) => one.name === name && one.state !== "down") ?? false;
}
