import { toneOf } from "../../dashboard/core/reading.ts";
import { partitioner } from "../../cluster/coordination/placement/partitioner.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson, table } from "../terminal.ts";

/** `where KEY`. The partition is computed here, so the key gets into no access log. */
export async function where(invocation: Invocation): Promise<Outcome> {
  const key = invocation.argument;
  const { partitions, members, hash, self } = await new Remote(invocation).clusterStatus();
  if (partitions.length === 0) {
    throw new Failure("critical", `${self} belongs to no working cluster yet: see status`);
  }
  const partition = partitioner(partitions.length, hash as "xxh64")(key);
  const { leader = null, token = null, replicas, behind } = partitions[partition]!;
  const copies = [...replicas, ...behind].flatMap((holder) =>
    members.filter(({ name }) => name === holder).map(({ name, addr, zone, state }) => {
      const role = name === leader ? "leader" : behind.includes(name) ? "behind" : "replica";
      return { name, role, addr, zone, state };
    })
  );
  if (invocation.has("json")) printJson({ key, partition, leader, token, copies });
  else {
    const led = leader === null ? "which has no leader" : `led by ${leader} with token ${token}`;
    print([
      printable(`${key} is in partition ${partition}, ${led}`),
      "",
      ...table(
        ["MEMBER", "ROLE", "ADDRESS", "ZONE", "STATE"],
        copies.map((
          { name, role, addr, zone = "", state },
        ) => [name, role, addr, zone, [state, toneOf(state)]]),
      ),
    ]);
  }
  const isCutOff = members.find(({ name }) => name === self)?.says?.hearsMajority === false;
  if (isCutOff) note([printable(`${self} reaches no majority, so this may be out of date.`)]);
  return leader === null || isCutOff ? "critical" : "done";
}
