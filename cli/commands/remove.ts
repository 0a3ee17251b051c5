import type { Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { print, printable, printJson } from "../terminal.ts";

/** `remove MEMBER`. The cluster refuses if that member is live. */
export async function remove(invocation: Invocation): Promise<Outcome> {
  const member = invocation.argument;
  await (await Operator.of(invocation)).result({
    type: "admin",
    path: "/remove",
    body: { member },
  });
  if (invocation.has("json")) printJson({ removed: member });
  else print([printable(`Removed ${member}. The other members replace its replicas.`)]);
  return "done";
}
