// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { swim } from "../../gossip/swim/mod.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { jump, ring } from "../../shard/mod.ts";
import type { Node } from "../node.ts";
import { keptLog, scripted, ScriptedCore } from "./_harness.ts";
import { addressOf, names, world, worlds } from "./_harness_world.ts";

const tagsOf = (node: Node, name: string) => node.peers.find((peer) => peer.name === name)?.tags;

for (const [protocol, world] of worlds) {
  describe(`tags with ${protocol}`, () => {
    it("appear on peers and in events, from join until expired", async () => {
      const { create, cluster, during, clock, end } = world();
      const [a, b] = await cluster(2);
      const events: unknown[] = [];
      for (const type of ["join", "tags", "leave", "expired"] as const) {
        a!.addEventListener(type, ({ detail }) => events.push(detail));
      }
      const [first, second] = [{ role: "ingester" }, { role: "querier", zone: "ü" }];
      const c = create("c", { tags: first });
      assertEquals(c.peers[0]!.tags, first);
      await during(c.start([addressOf("a")]));
      for (const tags of [{}, second, second]) {
        await clock.advance(2_000);
        c.setTags(tags);
        assertEquals([c.tags, tagsOf(c, "c") ?? {}], [tags, tags]);
      }
      await clock.advance(2_000);
      assertEquals([tagsOf(a!, "c"), tagsOf(b!, "c"), tagsOf(c, "a")], [second, second, undefined]);
      assert(Object.isFrozen(tagsOf(a!, "c")));
      await during(c.stop());
      assertThrows(() => c.setTags({}), StoppedError);
      await clock.advance(70_000);
      const who = { id: "c", generation: 1 };
      assertEquals(events, [
        { type: "join", ...who, tags: first },
        { type: "tags", ...who, tags: {}, previous: first },
        { type: "tags", ...who, tags: second, previous: {} },
        { type: "leave", ...who, tags: second },
        { type: "expired", ...who, tags: second },
      ]);
      await end();
    });

    it("may be set before the start, without starting the node or showing the earlier ones", async () => {
      const { create, cluster, during, clock, end } = world();
      const [a] = await cluster(1);
      const b = create("b", { tags: { v: "1" } });
      const seen = new Set<unknown>();
      b.observe(() => void seen.add(tagsOf(b, "b")?.v));
      const timers = clock.pending;
      b.setTags({ v: "2" });
      assertEquals([tagsOf(b, "b"), clock.pending], [{ v: "2" }, timers]);
      await during(b.start([addressOf("a")]));
      await clock.advance(1_000);
      assertEquals([tagsOf(a!, "b"), [...seen]], [{ v: "2" }, ["2"]]);
      await end();
    });

    for (const generation of [1, 2]) {
      it(`do not outlive a crash and a restart at generation ${generation} without them`, async () => {
        const { create, cluster, network, during, clock, end } = world();
        const [a, b] = await cluster(2);
        const transport = network.transport(addressOf("c"));
        const crashed = create("c", { tags: { v: "1" }, transport });
        await during(crashed.start([addressOf("a")]));
        await during(crashed.changeState("participant"));
        await clock.advance(1_000);
        await transport.close();
        const c = create("c", { generation });
        await during(c.start([addressOf("a")]));
        await clock.advance(2_000);
        for (const node of [a!, b!, c]) {
          assertEquals([names(node.peers), tagsOf(node, "c")], ["abc", undefined]);
        }
        await end();
      });
    }

    it("select, weigh and zone the owners alike on every node, and follow changes", async () => {
      const { cluster, during, clock, end } = world();
      const shardByTags = { select: { role: "ingester" }, weight: "cores", zone: "az" };
      const nodes = await cluster(5, { shardByTags });
      const [a, b, c, d, e] = nodes;
      a!.setTags({ role: "ingester", cores: "3", az: "x" });
      b!.setTags({ role: "ingester", cores: "0.5", az: "x" });
      c!.setTags({ role: "ingester", az: "y" });
      d!.setTags({ role: "querier", cores: "9" });
      await during(Promise.all(nodes.map((node) => node.changeState("participant"))));
      const check = async (specs: { name: string; weight?: number; zone?: string }[]) => {
        await clock.advance(2_000);
        const expected = ring().place(specs);
        for (const { sharder } of nodes) {
          for (let key = 0; key < 200; key++) {
            const owners = sharder.lookup(key, 2, "readWrite", { spreadZones: true });
            assertEquals(names(owners), expected.owners(key, 2, { spreadZones: true }).join(""));
          }
        }
      };
      const kept = [{ name: "b", weight: 0.5, zone: "x" }, { name: "c", zone: "y" }];
      await check([{ name: "a", weight: 3, zone: "x" }, ...kept]);
      assertEquals(e!.sharder.peers.map(({ tags }) => tags), [a!.tags, b!.tags, c!.tags]);
      a!.setTags({});
      e!.setTags({ role: "ingester", cores: "2" });
      await check([{ name: "e", weight: 2 }, ...kept]);
      await end();
    });

    it("count a peer's invalid weight as 1, with a warning", async () => {
      const { create, during, clock, end } = world();
      const logger = keptLog();
      const a = create("a", { shardByTags: { weight: "w" }, logger });
      const b = create("b", { tags: { w: "heavy" } });
      for (const node of [a, b]) {
        await during(node.start([addressOf("a")]));
        await during(node.changeState("participant"));
      }
      await clock.advance(1_000);
      const plain = ring().place(["a", "b"]);
      for (let key = 0; key < 50; key++) {
        assertEquals(names(a.sharder.lookup(key, 1)), plain.owners(key, 1)[0]);
      }
      assert(logger.fields.some(({ detail }) => `${detail}`.includes("the tag 'w' of b is not")));
      await end();
    });
  });
}

describe("invalid tags", () => {
  it("are rejected with their cause, and change nothing", async () => {
    const { create, during, end } = world(1, swim({ maxPacketBytes: 512 }));
    const options = { tags: { w: "2" }, shardByTags: { weight: "w" } };
    const [idle, running] = [create("a", options), create("b", options)];
    await during(running.start());
    for (
      const [index, [tags, Class, message]] of ([
        [
          { k: "ü".repeat(253) },
          RangeError,
          "at most 512 bytes as JSON: current value is 514 bytes",
        ],
        [{ k: "x".repeat(480) }, RangeError, "must fit in 'maxPacketBytes'"],
        [{ w: 2 }, TypeError, "'tags.w' must be a string"],
        [new Map(), TypeError, "'tags' must be a plain object"],
        [null, TypeError, "'tags' must be a plain object"],
        ...["0", "-1", "1001", "", "0x10", "1 "].map((w) =>
          [{ w }, RangeError, "the tag 'w' must be"] as const
        ),
      ] as const).entries()
    ) {
      const given = { ...options, tags: tags as never, advertiseAddr: `10.0.1.${index}:80` };
      assertThrows(() => create("c", given), Class, message);
      for (const node of [idle, running]) {
        assertThrows(() => node.setTags(tags as never), Class, message);
        assertEquals([node.tags, node.peers[0]!.tags], [{ w: "2" }, { w: "2" }]);
      }
    }
    running.setTags({ w: "1000" });
    await end();
  });

  it("include settings that the sharder or the protocol cannot follow", () => {
    const gossip = scripted(new ScriptedCore());
    for (
      const [options, message] of [
        [{ shardByTags: true }, "'shardByTags' must be an object"],
        [{ shardByTags: { weights: "w" } }, "no option 'shardByTags.weights'"],
        [{ shardByTags: { zone: 1 } }, "'shardByTags.zone' must be the name of a tag"],
        [{ shardByTags: { select: { role: undefined } } }, "'shardByTags.select.role' must be a"],
        [{ shardByTags: { weight: "w" }, sharder: jump() }, "needs a sharder with weights"],
        [{ shardByTags: {}, gossip }, "must carry tags"],
        [{ tags: { a: "b" }, gossip }, "must carry tags"],
      ] as const
    ) assertThrows(() => world().create("a", options as never), TypeError, message);
    assertThrows(
      () => world().create("a", { gossip }).setTags({ a: "b" }),
      TypeError,
      "must carry tags",
    );
  });
});
