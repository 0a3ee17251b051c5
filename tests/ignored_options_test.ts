// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { coordinator, elect } from "../cluster/services/jobs/mod.ts";
import { memConnPair, memFetch, memListener } from "../memconn/mod.ts";
import { metricsRoutes } from "../metrics/routes.ts";
import { channel } from "../cluster/services/messaging.ts";
import { Cluster, gossip, memory, memoryNetwork, Node } from "../mod.ts";
import { Group, line } from "../raft/node/_harness_nodes.ts";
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
  it("is named once, without its value", () => {
    const create = () => memoryNetwork({ secret: "hidden" });
    assertEquals(warningsOf(create), [
      "memoryNetwork() ignores the option 'secret': it takes no options",
    ]);
    assertEquals(warningsOf(create), []);
  });

  it("gets a suggestion if it is misspelt", () => {
    assertMatch(warningsOf(() => memListener({ maxBaclog: 1 }))[0], /'maxBaclog'.*'maxBacklog'/);
  });

  it("is reported by each factory, and a correct call is not", () => {
    const advertiseAddr = "127.0.0.1:1";
    const transport = memoryNetwork().transport(advertiseAddr);
    const factories = {
      memoryNetwork,
      memConnPair,
      memFetch: (options) => memFetch(() => {}, options),
      faulty: (options) => faulty(transport, { random: () => 0, ...options }),
    };
    for (const [name, create] of Object.entries(factories)) {
      assertEquals(warningsOf(() => create()), []);
      assertMatch(warningsOf(() => create({ odd: 1 }))[0], RegExp(`^${name}.. ignores .*'odd'`));
    }
    const node = new Node({ name: "a", clusterName: "x", advertiseAddr, transport });
    assertEquals(warningsOf(() => node.metricsRoutes()), []);
    assertThrows(() => node.metricsRoutes({ token: true }), TypeError, "no option 'token'");
    assertThrows(() => metricsRoutes(node.registry, { token: true }), TypeError, "'token'");
  });
});

describe("a service that has no options", () => {
  it("refuses one", async () => {
    await using cluster = await Cluster.join({ coordination: memory() });
    const options = { signal: AbortSignal.abort() };
    assertThrows(() => channel(cluster, "news", options), TypeError, "no option 'signal'");
    assertThrows(() => gossip({ dir: "data" }), TypeError, "no option 'dir'");
    assertThrows(() => gossip({ secret: "s" }), TypeError, "'secret' belongs to Cluster.join()");
    assertThrows(() => coordinator(cluster, options), TypeError, "no option 'signal'");
    assertThrows(() => elect(cluster, "x", () => {}, options), TypeError, "no option 'signal'");
  });
});

describe("an unknown option of a method", () => {
  it("is refused by each call of a RaftNode, and a correct one is not", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    const { signal } = new AbortController();
    const timed = { signal, timeoutMs: 1_000 };
    const proposal = { ...timed, enqueueTimeoutMs: 1_000, session: undefined };
    const calls = {
      propose: [[line("x")], proposal],
      barrier: [[], proposal],
      readIndex: [[], timed],
      verifyLeader: [[], timed],
      transferLeadership: [[undefined], timed],
      changeMembership: [[[]], { ...timed, expectedConfigIndex: 1, force: false }],
      snapshot: [[], { signal }],
    };
    for (const [name, [args, known]] of Object.entries(calls)) {
      const outcome = await group.time.value(node[name](...args, known).catch((error) => error));
      assertEquals(outcome instanceof TypeError, false);
      await assertRejects(() => node[name](...args, { timeout: 1 }), TypeError, "'timeout'");
    }
    await group.time.value(group.close());
  });

  it("is reported by the calls of a Node", async () => {
    const advertiseAddr = "127.0.0.1:1";
    const transport = memoryNetwork().transport(advertiseAddr);
    const node = new Node({ name: "a", clusterName: "x", advertiseAddr, transport });
    for (const [name, ...args] of [["start", []], ["changeState", "participant"], ["stop"]]) {
      let call;
      const [warning] = warningsOf(() => call = node[name](...args, { timeoutMs: 1 }));
      assertMatch(warning, RegExp(`^${name}.. ignores the option 'timeoutMs'`));
      await call;
    }
  });
});
