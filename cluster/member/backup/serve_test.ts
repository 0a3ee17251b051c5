// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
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
