// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { SimProcess } from "../../coordination/memory/process.ts";
import { VirtualTime } from "../../coordination/memory/virtual_time.ts";
import { redetect, watchAddress } from "./address_watch.ts";

const [PUBLIC, PRIVATE, LOOPBACK] = ["192.0.2.3:1", "10.0.0.3:1", "127.0.1.1:1"];

/** Runs a watch for a minute. A detection fails once the results are used up. */
async function watched(results, stopMs = 60_000) {
  const time = new VirtualTime();
  const detect = () =>
    results.length ? Promise.resolve(results.shift()) : Promise.reject("no route");
  const watch = watchAddress({ addr: PUBLIC, detect, clock: new SimProcess(time).clock });
  await time.advance(stopMs);
  watch.stop();
  await time.advance(60_000);
  return watch.changed;
}

describe("watchAddress", () => {
  it("fails a start whose address has changed", async () => {
    const { reason } = await watched([PUBLIC, PRIVATE, PRIVATE]);
    assertMatch(reason.message, /changed from 192\.0\.2\.3:1 to 10\.0\.0\.3:1.*CK_ADVERTISE/);
  });

  it("ignores the same address, one odd result, loopback and failures", async () => {
    const results = [PUBLIC, PUBLIC, PRIVATE, PUBLIC, LOOPBACK, LOOPBACK, PRIVATE];
    assertEquals([(await watched(results)).aborted, results], [false, []]);
  });

  it("detects nothing once it is stopped", async () => {
    const results = [PUBLIC, PRIVATE, PRIVATE];
    assertEquals([(await watched(results, 3_000)).aborted, results], [false, [PRIVATE, PRIVATE]]);
  });

  it("detects once more when the start ends", async () => {
    const { clock } = new SimProcess(new VirtualTime());
    const finish = (found) =>
      watchAddress({ addr: PUBLIC, detect: () => Promise.resolve(found), clock }).finish();
    await finish(PUBLIC);
    await assertRejects(() => finish(PRIVATE), Error, "address has changed");
  });
});

describe("redetect", () => {
  const seeds = ["10.1.0.1:1", "10.0.0.1:1"];
  const route = ({ host }) => Promise.resolve(host.replace(/1$/, "3"));

  it("keeps an address that is on the route to any seed", async () => {
    assertEquals(await redetect(PRIVATE, { seeds, route }), PRIVATE);
  });

  it("replaces one that is on the route to none", async () => {
    assertEquals(await redetect(PUBLIC, { seeds, route }), "10.1.0.3:1");
  });

  it("takes no interface's address when the seeds have no route", async () => {
    await assertRejects(() => redetect(PUBLIC, { seeds, route: () => Promise.reject("no route") }));
  });
});
