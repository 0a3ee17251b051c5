/**
 * `policies`: lists the policies of stores and queues, or drops one.
 *
 * @module
 */
import type { PolicyStatus } from "../../cluster/member/operator/policies.ts";
import { compareNames } from "../../kit/pure/names.ts";
import { shown } from "../../kit/pure/words.ts";
import { Failure, type Outcome } from "../failure.ts";
import { PROGRAM } from "../grammar.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { POLICY_TYPES } from "../requests.ts";
import { print, printable, printJson, table } from "../terminal.ts";

const KEPT = {
  inUse: "in use",
  paused: "paused",
  persist: "sets persist",
  earlierRelease: "declared by an earlier release",
};

/** `policies` and `policies drop store|lists|sets|queue NAME`. */
export async function policies(invocation: Invocation): Promise<Outcome> {
  const [, verb, word, name, ...surplus] = invocation.words;
  const type = POLICY_TYPES.find((one) => one === word);
  if (verb === undefined) return await list(invocation);
  if (verb !== "drop" || type === undefined || !name || surplus.length > 0) {
    throw new Failure(
      "usage",
      `policies takes nothing, or drop store|lists|sets|queue NAME: see ${PROGRAM} policies --help`,
    );
  }
  const operator = await Operator.of(invocation);
  await operator.result({ type: "admin", path: "/drop-policy", body: { [type]: name } });
  if (invocation.has("json")) printJson({ dropped: type, name });
  else print([printable(`Dropped the policy of the ${type} ${shown(name)}.`)]);
  return "done";
}

async function list(invocation: Invocation): Promise<Outcome> {
  const operator = await Operator.of(invocation);
  const all = await operator.result({ type: "admin", path: "/policies", body: {} });
  const rows = (all as readonly PolicyStatus[])
    .filter(({ name }) => name.startsWith(invocation.text("prefix") ?? ""))
    .sort((a, b) => compareNames(a.type, b.type) || compareNames(a.name, b.name));
  const cells = rows.map(({ type, name, policy, kept }) => [
    type,
    name,
    kept ? KEPT[kept] : "reclaimable",
    JSON.stringify(policy),
  ]);
  if (invocation.has("json")) printJson({ policies: rows });
  else if (rows.length === 0) print(["There are no policies."]);
  else print(table(["TYPE", "NAME", "STATE", "POLICY"], cells));
  return "done";
}
