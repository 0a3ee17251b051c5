// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../messaging.ts";
import { decodeCommand, encodeCommand } from "../core/commands.ts";
import { placementOf } from "../core/records.ts";
import { sendCommand } from "../caller/send.ts";
import { EMPTY, gated } from "./_harness.ts";

const CLAIM = { type: "claim", queue: "q", session: 1, id: 1, limit: 1 };

describe("claims", () => {
  it("log 11 changes for ten tasks of a key, and none if they find nothing", async () => {
    const { world, members: [a, b] } = await clusterOf("ab", { partitions: 1 });
    const [tasks, seen] = [queue(b, "q"), []];
    await Promise.all(range(10).map((i) => tasks.add(i, { key: "k" })));
    const { log } = runtimeOf(a).data.replica(0), before = log.lastIndex;
    tasks.work(({ data }) => void seen.push(data));
    await world.advance(1_000);
    assertEquals([seen, await tasks.stats()], [range(10), EMPTY]);
    assertEquals(log.lastIndex - before, 11);
    await Promise.all([sendCommand(runtimeOf(b), 0, CLAIM), world.advance(100)]);
    assertEquals(log.lastIndex - before, 11);
  });

  it("leave their reports to be sent alone if they fail", async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const [tasks, { started, handler }, { requests }] = [queue(a, "q"), gated(), runtimeOf(a)];
    tasks.work(handler);
    await tasks.add(0);
    await world.advance(100);
    let failed;
    requests.run = (_, { text }) => {
      delete requests.run;
      failed = decodeCommand(text);
      return Promise.reject(new Error("refused"));
    };
    started[0].finish();
    await world.advance(1_000);
    assertEquals([failed.type, failed.reports.length], ["claim", 1]);
    assertEquals([started.length, await tasks.stats()], [1, EMPTY]);
  });

  it("keep a result that is too large to replicate only together with them", async () => {
    const { world, members: [a] } = await clusterOf("ab", { partitions: 1 });
    const [tasks, { started, handler }] = [queue(a, "q", { keepResultMs: 60_000 }), gated()];
    for (const id of ["first", "语".repeat(200)]) await tasks.add(0, { id });
    tasks.work(handler);
    await world.advance(100);
    runtimeOf(a).data.leaderOf(0).limits.maxChangeBytes = 4_000;
    started[0].finish("x".repeat(3_400));
    assertEquals(await tasks.result("first"), "x".repeat(3_400));
    await world.advance(1_000);
    assertEquals(started.map(({ attempt }) => attempt), [1, 1]);
  });

  it("are malformed if their reports are", () => {
    for (const reports of [null, 1, "x", {}, [null], [["task", 1, "lost"]]]) {
      assertEquals(decodeCommand(encodeCommand({ ...CLAIM, reports })), undefined);
    }
  });
});

describe("generated ids", () => {
  it("share a partition for 64 tasks or 250 ms", async () => {
    const { world, members: [a] } = await clusterOf("a", { partitions: 1 });
    const add = async () => placementOf(await queue(a, "q").add(0));
    const batches = await Promise.all(range(65).map(add));
    assertEquals(batches.lastIndexOf(batches[0]), 63);
    await world.advance(250);
    const later = await add();
    assert(!batches.includes(later));
    await world.advance(100);
    assertEquals(await add(), later);
  });
});
