// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf } from "../../../store/_harness.ts";
import { needs } from "../../../../tests/_needs.ts";
import { Channels, Connection } from "../api/connection.ts";
import { linkTo } from "../api/link.ts";

const connectTo = (member) => new Connection(new Channels(linkTo(member)), true, () => {});

describe("BullMQ's leader", needs("env", "read", "sys"), () => {
  it("gives restored jobs to a worker that was waiting before the restore", async () => {
    const [old, fresh] = [await clusterOf("a"), await clusterOf("abc")];
    const job = { name: "job", body: "body", timestamp: 0 };
    await connectTo(old.members[0]).call("q", "addJobs", [job]);
    const worker = connectTo(fresh.members[0]);
    const claim = () => worker.call("q", "claim", { token: "token", nowMs: 0, lockMs: 1_000 });
    assertEquals(await claim(), {});
    const woken = worker.wait("q", 0, 60_000);
    await fresh.members[1].restore((await new Response(old.members[0].backup()).blob()).stream());
    await fresh.world.advance(10_000);
    assertEquals([await woken, (await claim()).job.body], [0, "body"]);
  });
});
