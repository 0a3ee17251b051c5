// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { it } from "node:test";
import { Client } from "../../../../sim/objects/client.ts";
import { TestCluster } from "./_harness.ts";

it("objects: no handler runs in the async context of a request", async () => {
  const user = new AsyncLocalStorage<string>();
  const seen = new Set<string>();
  const note = (where: string) => () => void seen.add(`${where} ${user.getStore()}`);
  await user.run("starter", async () => {
    const env = await new TestCluster((self) => {
      note("make")();
      self.signal.addEventListener("abort", note("abort"));
      self.alarm("now", new Date(0));
      const pull = (controller: ReadableStreamDefaultController) => {
        note("pull")();
        controller.close();
      };
      return {
        method: note("method"),
        alarm: note("alarm"),
        open: note("open"),
        stop: note("stop"),
        fetch: () => new Response(new ReadableStream({ pull }, { highWaterMark: 0 })),
      };
    }, { idleMs: 500 }).start(1);
    await Promise.all(["ada", "bob"].map((name) => user.run(name, env.k.method)));
    await new Client().connect(env.k);
    await env.k.fetch(new Request("http://localhost/"));
    await env.advance(2_000);
  });
  assertEquals(
    [...seen].sort(),
    ["abort", "alarm", "make", "method", "open", "pull", "stop"].map((at) => `${at} undefined`),
  );
});
