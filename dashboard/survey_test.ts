// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { SimProcess } from "../cluster/coordination/memory/process.ts";
import { VirtualTime } from "../cluster/coordination/memory/virtual_time.ts";
import { needs } from "../tests/_needs.ts";
import { reportOf } from "./_harness.ts";
import { Feed, MAX_STREAMS } from "./feed.ts";
import { RELEASE } from "../kit/release.ts";
import type { Status } from "./status.ts";
import { Survey } from "./survey.ts";

function world() {
  const time = new VirtualTime();
  const { clock } = new SimProcess(time);
  const ending = new AbortController();
  const reads: number[] = [];
  const beganMs = clock.now();
  const read = () =>
    Promise.resolve({ atMs: reads.push(Math.round(clock.now() - beganMs)) } as Status);
  const feed = new Feed({ read, ended: ending.signal, clock });
  const open = () => feed.stream(({ atMs }) => String(atMs)).getReader();
  return { time, clock, ending, reads, feed, open };
}

describe("Feed", () => {
  it("asks once for many requests, and at most five times a second", async () => {
    const { time, reads, feed } = world();
    for (let i = 0; i < 3; i++) {
      await time.during(Promise.all(Array.from({ length: 50 }, () => feed.next())));
    }
    assertEquals(reads, [0, 200, 400]);
  });

  it("asks once a second for all streams, and not for unread ones", async () => {
    const { time, reads, feed, open } = world();
    const readers = Array.from({ length: MAX_STREAMS }, open);
    assert(!feed.isFull);
    for (let i = 0; i < 3; i++) await time.during(Promise.all(readers.map((one) => one.read())));
    await time.advance(60_000);
    assertEquals(reads, [0, 1_000, 2_000]);
    assert(feed.isFull && (await open().read()).done);
    await readers[0]!.cancel();
    assert(!feed.isFull);
  });

  it("ends streams and requests that wait", async () => {
    const { time, ending, feed, open } = world();
    const reader = open();
    await reader.read();
    const [next, refused] = [reader.read(), assertRejects(() => feed.next())];
    await time.advance(10);
    ending.abort();
    assert((await next).done);
    await refused;
  });
});

describe("Survey", () => {
  it("times out after a second and accepts only that member's report", async () => {
    const { time, clock } = world();
    const answers = {
      good: () => reportOf("good", 1),
      silent: () => new Promise(() => {}),
      failing: () => Promise.reject(new Error("refused")),
      stranger: () => reportOf("somebody else", 1),
      empty: () => null,
      broken: () => ({ ...reportOf("broken", 1), outline: { members: [7], leaders: [] } }),
      timeless: () => ({
        ...reportOf("timeless", 1),
        events: [{ atMs: 1e99, type: "", text: "" }],
      }),
    };
    const others = Object.entries(answers).map(([name, answer]) => ({ name, answer }));
    const beganMs = clock.now();
    const { reports } = await time.during(
      new Survey(clock, true).round(reportOf("own", 1), others, async (one) => await one.answer()),
    );
    assertEquals(reports.map(({ name }) => name), ["own", "good"]);
    assertEquals(Math.round(clock.now() - beganMs), 1_000);
  });
});

describe("the release that members report", needs("read"), () => {
  it("is that of the manifests", () => {
    for (const file of ["../deno.json", "../package.json"]) {
      assertEquals(
        RELEASE,
        JSON.parse(readFileSync(new URL(file, import.meta.url), "utf8")).version,
      );
    }
  });
});
