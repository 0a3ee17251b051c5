// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import { describe, it } from "node:test";
import { scuttlebutt } from "../../gossip/scuttlebutt/mod.ts";
import { swim } from "../../gossip/swim/mod.ts";
import type { Node } from "../node.ts";
import { addressOf, names, type World, world } from "./_harness_world.ts";

const SEED = addressOf("a");

/** Forms a cluster in which every node lists only `a`, and returns a function that crashes one. */
async function form({ create, network, during, clock }: World, all: string) {
  const transports = [...all].map((name) => network.transport(addressOf(name)));
  const nodes = [...all].map((name, i) => create(name, { transport: transports[i]! }));
  for (const node of nodes) await during(node.start([SEED]));
  await clock.advance(40_000);
  assert(agree(nodes, all));
  return { nodes, crash: (index: number) => transports[index]!.close() };
}

const agree = (nodes: readonly Node[], all: string) =>
  nodes.every(({ peers }) => names(peers) === all);

for (const gossip of [swim(), scuttlebutt()]) {
  describe(`a restart under a new name at the same address, with ${gossip.name}`, () => {
    it("never lists the predecessor, and the others drop it within 2 s and permanently", async () => {
      for (let seed = 1; seed <= 3; seed++) {
        const it = world(seed, gossip);
        const { nodes, crash } = await form(it, "abcd");
        await crash(3);
        const successor = it.create("z", { advertiseAddr: addressOf("d") });
        const seen: string[] = [];
        successor.observe((peers) => void seen.push(names(peers)));
        for (const type of ["join", "down", "up"] as const) {
          nodes[1]!.addEventListener(type, ({ detail }) => seen.push(`${type} ${detail.id}`));
        }
        await it.during(successor.start([SEED]));
        const live = [...nodes.slice(0, 3), successor];
        assert(await it.clock.until(() => agree(live, "abcz"), 2_000), `seed ${seed}`);
        await it.clock.advance(30_000);
        assertEquals(seen.sort(), ["abcz", "down d", "join z"], `seed ${seed}`);
        await it.end();
      }
    });

    it("lists the first name again when it returns to the address", async () => {
      const it = world(1, gossip);
      const { nodes, crash } = await form(it, "abc");
      await crash(2);
      const transport = it.network.transport(addressOf("c"));
      await it.during(it.create("z", { advertiseAddr: addressOf("c"), transport }).start([SEED]));
      await it.clock.advance(2_000);
      await transport.close();
      const again = it.create("c", { generation: 2 });
      await it.during(again.start([SEED]));
      assert(await it.clock.until(() => agree([...nodes.slice(0, 2), again], "abc"), 3_000));
      await it.end();
    });

    it("keeps the node that an address reaches when another one advertises it by mistake", async () => {
      const it = world(1, gossip);
      const { nodes } = await form(it, "abc");
      const transport = it.network.transport(addressOf("z"));
      const views: string[] = [];
      nodes[0]!.observe((peers) => void views.push(names(peers)));
      await it.during(it.create("z", { advertiseAddr: addressOf("c"), transport }).start([SEED]));
      await it.clock.advance(2_000);
      assert(agree(nodes, "abc"));
      await it.clock.advance(20_000);
      assertEquals(views.filter((view) => !view.includes("c")), []);
      await it.end();
    });
  });
}

describe("a restart of the only seed, with swim", () => {
  for (
    const [how, pauseMs, name] of [
      ["leaves", 2_000, "a"],
      ["leaves", 300_000, "a"],
      ["crashes", 500, "a"],
      ["crashes", 500, "z"],
      ["crashes", 15_000, "a"],
      ["crashes", 120_000, "a"],
    ] as const
  ) {
    it(`is found within 10 s when it ${how} and returns as ${name} after ${pauseMs} ms`, async () => {
      for (const [seed, all] of ["ab", "abc", "abcde"].entries()) {
        const it = world(seed + 1, swim());
        const { nodes, crash } = await form(it, all);
        await (how === "leaves" ? it.during(nodes[0]!.stop()) : crash(0));
        await it.clock.advance(pauseMs);
        const again = it.create(name, { advertiseAddr: SEED, generation: 2 });
        await it.during(again.start([SEED]));
        const expected = [name, ...all.slice(1)].sort().join("");
        assert(
          await it.clock.until(() => agree([again, ...nodes.slice(1)], expected), 10_000),
          all,
        );
        await it.end();
      }
    });
  }

  it("is sought at the usual interval while it is a member, and again after ten minutes", async () => {
    const it = world(1, swim({ pushPullIntervalMs: 0 }));
    const { nodes: [a, b] } = await form(it, "abc");
    const dialsIn = async (ms: number) => {
      const before = b!.stats.driver.exchangesOpened;
      await it.clock.advance(ms);
      return b!.stats.driver.exchangesOpened - before;
    };
    assertEquals(await dialsIn(120_000), 0);
    await it.during(a!.stop());
    assert(await dialsIn(610_000) >= 120);
    assertLessOrEqual(await dialsIn(120_000), 3);
    await it.end();
  });
});
