// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../../coordination/errors.ts";
import { SimProcess } from "../../../coordination/memory/process.ts";
import { VirtualTime } from "../../../coordination/memory/virtual_time.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import { Pacer } from "../../../../kit/scheduling/pacer.ts";
import { Channels, Connection } from "./connection.ts";

/** A worker and a producer that share a channel, whose requests go to `respond`. */
function setUp(respond, startEnded) {
  const time = new VirtualTime(), sim = new SimProcess(time), { clock } = sim, requests = [];
  const defer = (act) => time.defer(act);
  const link = {
    clock,
    defer,
    wallMs: () => sim.wallMs(),
    pacer: new Pacer({ clock, defer }),
    waiting: (promise) => promise,
    startEnded,
    uniqueName: () => "sender",
    send: (_, request) => (requests.push(request), respond(request, clock)),
  };
  const channels = new Channels(() => link);
  const [worker, producer] = [true, false].map((is) => new Connection(channels, is, () => {}));
  return { time, requests, worker, producer };
}

const namesOf = ({ text }) => JSON.parse(text).map((command) => command[0]);
const succeed = ({ text }) => Promise.resolve(JSON.stringify(JSON.parse(text).map((_, i) => [i])));

async function timeOut(clock, ms) {
  await pause(clock, ms);
  throw new ClusterError("timeout", "no response", { outcome: "unknown" });
}

describe("a channel of BullMQ's backend", () => {
  it("repeats no batch that has failed its leader, and outlasts an error of its own", async () => {
    const failures = [new ClusterError("leaderFailed", "see its log"), undefined];
    const { time, requests, worker } = setUp((request) =>
      failures.length > 0 ? Promise.reject(failures.shift()) : succeed(request)
    );
    const outcomes = [];
    for (let i = 0; i < 3; i++) {
      worker.call("q", "addLog", "1", "row", 0).catch(({ name }) => name).then((one) =>
        outcomes.push(one)
      );
      await time.advance(5_000);
    }
    assertEquals([outcomes, requests.length], [["ClusterError", "TypeError", 0], 3]);
  });

  it("keeps a batch's id through a long outage, and drops the commands that timed out", async () => {
    let isDown = true;
    const { time, requests, worker, producer } = setUp((request, clock) =>
      isDown ? timeOut(clock, 10_000) : succeed(request)
    );
    const added = assertRejects(() => producer.call("q", "addJobs", []), ClusterError);
    const logged = worker.call("q", "addLog", "1", "row", 0);
    await time.advance(600_000);
    isDown = false;
    await time.advance(20_000);
    assertEquals([(await added).outcome, await logged], ["unknown", 1]);
    assertEquals(new Set(requests.map(({ sequence }) => sequence)), new Set([1]));
    assertEquals([requests[0], requests.at(-1)].map(namesOf), [
      ["addJobs", "addLog"],
      [undefined, "addLog"],
    ]);
  });

  it("stops backing off when the member's start ends, but only once", async () => {
    const start = new AbortController();
    const { time, requests, worker } = setUp(
      () => Promise.reject(new ClusterError("timeout", "not yet")),
      start.signal,
    );
    worker.call("q", "announce", "id", "name", "host");
    await time.advance(5_500);
    const before = requests.length;
    start.abort();
    await time.advance(1);
    assertEquals(requests.length, before + 1);
    await time.advance(900);
    assertEquals(requests.length, before + 1);
  });

  it("sends no write in the batch of an earlier announcement", async () => {
    const { time, requests, worker, producer } = setUp(succeed);
    producer.call("q", "addJobs", []);
    worker.call("q", "announce", "id", "name", "host");
    producer.call("q", "meta");
    producer.call("q", "addJobs", []);
    await time.advance(1);
    assertEquals(requests.map(namesOf), [["addJobs", "announce", "meta"], ["addJobs"]]);
  });

  it("renews locks ahead of a producer's backlog", async () => {
    const { time, requests, worker, producer } = setUp(succeed);
    for (let i = 0; i < 1_000; i++) producer.call("q", "addJobs", []);
    worker.call("q", "renewLocks", [], 1_000);
    await time.advance(1);
    assertEquals(namesOf(requests[0])[0], "renewLocks");
  });

  it("counts the time of failed polls towards a wait", async () => {
    const { time, worker } = setUp((_, clock) => timeOut(clock, 1_000));
    let hasEnded = false;
    worker.wait("q", 0, 3_000).then(() => hasEnded = true);
    await time.advance(4_000);
    assert(hasEnded);
  });
});
