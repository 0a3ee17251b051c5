// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import type { Hono } from "hono";
import { worlds } from "../tests/_harness_world.ts";
import type { Status } from "../../dashboard/status.ts";

const statusOf = async (page: Hono): Promise<Status> =>
  await (await page.request("/status")).json();

for (const [protocol, world] of worlds) {
  describe(`node.page() with ${protocol}`, () => {
    it("shows key shares, departed nodes and unreachable nodes", async () => {
      const { cluster, create, network, clock, during, end } = world();
      const [a, b] = await cluster(2);
      const page = a!.page();
      const transport = network.transport("10.0.0.3:80");
      const c = create("c", { transport });
      await during(c.start([a!.advertiseAddr]));
      for (const node of [a!, b!]) await during(node.changeState("participant"));
      await clock.until(() => a!.sharder.peers.length === 2, 10_000);
      const before = await statusOf(page);
      assertEquals(before.health.reasons, []);
      assertEquals(before.members.map(({ share }) => Math.round(4 * share!) / 4), [0.5, 0.5, 0]);

      await during(b!.stop());
      await transport.close();
      await clock.until(() => a!.peers.length === 1, 60_000);
      const { members, events } = await statusOf(page);
      assertEquals(members.map(({ name, state, share }) => [name, state, share]), [
        ["a", "participant", 1],
        ["c", "down", 0],
      ]);
      for (const line of ["c joined", "b is now participant", "b left", "c is down"]) {
        assert(events.some(({ text }) => text === line), line);
      }
      assertStringIncludes(await (await page.request("/")).text(), "unreachable: c");
      await end();
    });

    it("queries peer dashboards and names those with divergent views", async () => {
      const { cluster, create, clock, during, end } = world();
      const [a, b] = await cluster(3);
      const alone = create("c", { advertiseAddr: "10.0.9.9:80" });
      await during(alone.start([]));
      const pages: Record<string, Hono> = { b: b!.page(), c: alone.page() };
      const page = a!.page({
        urlOf: ({ name }) => `http://${name}/`,
        fetch: async (url) => await pages[new URL(url).host]!.request(url),
      });
      await clock.until(() => false, 3_000);
      const { members } = await statusOf(page);
      assertEquals(members.map(({ answers, differs }) => [answers, differs?.lines]), [
        [true, undefined],
        [true, undefined],
        [true, ["sees a, b as no member; most say viewer"]],
      ]);
      assertStringIncludes(await (await page.request("/")).text(), "1 member sees something else");
      await end();
    });

    it("refuses wrong options, and ends its streams with the node", async () => {
      const { cluster, end } = world();
      const [a] = await cluster(1);
      assertThrows(() => a!.page({ urlOf: "/cluster" as never }), TypeError, "must be a function");
      const { body } = await a!.page().request("/", { headers: { accept: "text/event-stream" } });
      const reader = body!.getReader();
      await reader.read();
      await end();
      assert((await reader.read()).done);
    });
  });
}
