// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, etcd, gossip, raft } from "../../../mod.ts";
import { eventually, needsEtcd, startEtcd } from "../../../coordination/etcd/client/_harness.ts";
import { MIB, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { needs } from "../../../../tests/_needs.ts";
import { channel } from "../../messaging.ts";
import { GAP, listen } from "./_harness.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };

async function exchange(coordination) {
  const join = (seeds) =>
    Cluster.join({
      listen: "127.0.0.1:0",
      seeds,
      clusterName: "test",
      coordination: coordination(),
      logger,
    });
  await using a = await join([]);
  await using b = await join([a.self.addr]);
  await using c = await join([a.self.addr]);
  await eventually(() => assertEquals([a, b, c].map((one) => one.members.length), [3, 3, 3]));
  const { heard } = await listen(a);
  const drain = async (count) => {
    await eventually(() => assert(heard.length >= count));
    return heard.splice(0);
  };

  // More than any buffer holds, so it arrives only if the publisher is held back.
  const large = "x".repeat(MIB);
  for (const i of range(48)) await channel(b, "news").publish([i, large]);
  assertEquals((await drain(48)).map(([i]) => i), range(48));

  await Promise.all([...range(10_000).map((i) => channel(c, "news").publish(i)), c.close()]);
  assertEquals(await drain(10_000), range(10_000));

  runtimeOf(b).rpc.connect(a.self.addr, "channels").close();
  await channel(b, "news").publish("after a reset");
  await eventually(() => assertEquals([heard[0], heard.at(-1)], [GAP, "after a reset"]));
}

describe("channels over sockets", needs("net", "read", "env", "sys"), () => {
  const options = { timeout: 120_000 };
  it("work with raft()", options, () => exchange(raft));
  it("work with gossip()", options, () => exchange(gossip));
  it("work with etcd()", { ...options, ...needsEtcd() }, async () => {
    const server = await startEtcd();
    await exchange(() => etcd({ endpoints: server.endpoints })).finally(() => server.close());
  });
});
