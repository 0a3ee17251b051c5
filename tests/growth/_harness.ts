// @ts-nocheck: test code
import { backendOf } from "../../cluster/coordination/coordination.ts";
import { clusterOf } from "../../cluster/store/_harness.ts";
import { runtimeOf } from "../../cluster/store/wal/_harness.ts";
import { virtualClient } from "../../sim/cluster/clients/virtual_client.ts";

const secret = "the secret of all members and clients";

/** Members in virtual time, one for each letter, and a client of the first. */
export async function clusterWithClient(names: string, options: object): Promise<object> {
  const env = await clusterOf(names, { secret, logger: false, ...options });
  const [member] = env.members;
  const { state: { hash }, view } = runtimeOf(member);
  const host = backendOf(env.world).simulatedHost("client");
  const client = await virtualClient(
    host,
    { cluster: "default", hash, agreed: true, current: true, view },
    { endpoints: [member.self.addr], discover: false, secret, logger: false },
  );
  return { ...env, member, client, during: host.during };
}
