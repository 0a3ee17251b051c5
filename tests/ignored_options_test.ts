// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { coordinator, elect } from "../jobs/mod.ts";
import { memConnPair, memFetch, memListener } from "../memconn/mod.ts";
import { channel } from "../messaging/mod.ts";
import { Cluster, gossip, memory, memoryNetwork, Node } from "../mod.ts";
import { faulty } from "../transport/mod.ts";

/** Stands in for LogTape, which another test of this process may have loaded. */
function warningsOf(act) {
  const root = Symbol.for("logtape.rootLogger");
  const [before, warnings] = [globalThis[root], []];
  globalThis[root] = { getChild: () => ({ warn: (message) => warnings.push(message) }) };
  try {
    act();
  } finally {
    if (before === undefined) delete globalThis[root];
    else globalThis[root] = before;
  }
  return warnings;
}

describe("an option that a factory ignores", () => {
  it("is named once, with its right place and without its value", () => {
    const create = () => assertEquals(gossip({ seeds: [], secret: "hidden" }).name, "gossip");
    assertEquals(
      warningsOf(create),
      ["seeds", "secret"].map((name) =>
        `gossip() ignores the option '${name}': it takes no options. '${name}' belongs to Cluster.join()`
      ),
    );
    assertEquals(warningsOf(create), []);
  });

  it("gets a suggestion if it is misspelt", () => {
    assertMatch(warningsOf(() => memListener({ maxBaclog: 1 }))[0], /'maxBaclog'.*'maxBacklog'/);
  });

  it("is reported by each factory, and a correct call is not", async () => {
    await using cluster = await Cluster.join({ coordination: memory() });
    const advertiseAddr = "127.0.0.1:1";
    const transport = memoryNetwork().transport(advertiseAddr);
    const factories = {
      memoryNetwork,
      memConnPair,
      memFetch: (options) => memFetch(() => {}, options),
      faulty: (options) => faulty(transport, { random: () => 0, ...options }),
      channel: (options) => channel(cluster, "news", options),
      coordinator: (options) => coordinator(cluster, options),
      elect: (options) => elect(cluster, `${options}`, () => {}, options)[Symbol.dispose](),
    };
    for (const [name, create] of Object.entries(factories)) {
      assertEquals(warningsOf(() => create()), []);
      assertMatch(warningsOf(() => create({ odd: 1 }))[0], RegExp(`^${name}.. ignores .*'odd'`));
    }
    const node = () => new Node({ name: "a", clusterName: "x", advertiseAddr, transport });
    assertEquals(warningsOf(() => node().metricsRoutes()), []);
  });
});
