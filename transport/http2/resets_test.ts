// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { rawServer } from "../tests/_harness.ts";
import { http2 } from "../http2.ts";
import { ResetBudget } from "./resets.ts";

describe("http2()", needs("net"), () => {
  it("spreads resets across sessions so that the server terminates none", async () => {
    const server = await rawServer((stream) => stream.respond({ ":status": 200 }));
    const transport = http2();
    const aborted = async () => (await transport.dial(server.addr)).abort();
    for (let done = 0; done < 1_200; done += 100) {
      await Promise.all(Array.from({ length: 100 }, aborted));
    }
    assert(server.sessions.length > 1);
    await transport.close();
    server.close();
  });
});

describe("Resets", () => {
  it("stays within nghttp2's limits of 1,000 per burst and 33 per second", () => {
    const resets = new ResetBudget();
    let [allowed, tokens, at] = [0, 1_000, 0];
    for (let now = 0; now < 600_000; now += 5) {
      tokens = Math.min(1_000, tokens + Math.floor(now / 1_000 - at) * 33);
      at = Math.floor(now / 1_000);
      if (!resets.allow(1, now)) continue;
      resets.add(now);
      allowed++;
      assert(--tokens > 0, `after ${allowed} in ${now} ms`);
    }
    assert(allowed > 18_000); // still makes progress
  });

  it("reserves budget for open streams", () => {
    const resets = new ResetBudget();
    assertEquals([resets.allow(800, 0), resets.allow(801, 0)], [true, false]);
    for (let i = 0; i < 300; i++) resets.add(0);
    assertEquals([resets.allow(500, 0), resets.allow(501, 0)], [true, false]);
    assertEquals(resets.allow(530, 1_000), true);
  });
});
