// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { it } from "node:test";
import { Machines } from "../../acceptance/_harness.ts";
import { clusterOf } from "../../store/_harness.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { MessageStream } from "../../../transport/rpc/message_stream.ts";

it("a member without a secret serves no backup command to a peer without one", async () => {
  const { world, members: [a, b] } = await clusterOf("ab");
  const received = (async () => {
    const conn = await runtimeOf(a).backups.transport.dial(b.self.addr);
    const stream = new MessageStream(conn);
    await stream.send({ type: "backup" });
    return await stream.receive();
  })();
  await world.advance(100);
  assertEquals((await received).reason, "otherSecret");
});

it("a member that is still starting says so, and not that it needs an upgrade", async () => {
  const machines = await Machines.with("abcde", {
    disk: true,
    secret: "correct horse battery staple",
  });
  const { transport } = runtimeOf(machines.of("b").cluster).backups;
  machines.kill("acde");
  const { addr } = machines.start("a").cluster.self;
  await machines.advance(10);
  for (const type of ["backup", "restore"]) {
    const { message } = await machines.time.during((async () => {
      const stream = new MessageStream(await transport.dial(addr));
      await stream.send({ type });
      return await stream.receive();
    })());
    assertMatch(message, /still starting/);
  }
});
