// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { staticPeers } from "../../../discovery/mod.ts";
import { resolveOptions } from "../../options.ts";
import { channel, queue } from "../../services/messaging.ts";
import { Cluster, gossip, memory, postgres, raft } from "../../../mod.ts";
import { exclusive, objects, once } from "../../services/objects/mod.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";
import { Program, thisRuntime } from "../../../tests/support/program.ts";

const SLOW = { timeout: 120_000 };
const SECRET = "0123456789abcdef0123456789abcdef";

describe("an unknown option", () => {
  it("is refused with the complete list, and the nearest name or its place", async () => {
    for (const thread of [false, true]) {
      const join = (options) => () => Cluster.join({ coordination: memory(), thread, ...options });
      const { message } = await assertRejects(join({ seed: [] }), TypeError);
      assertMatch(message, /are seeds, listen, .*thread, .*signal, .*Did you mean 'seeds'\?$/);
      await assertRejects(join({ dir: "data" }), TypeError, "raft({ dir })");
      await assertRejects(join({ port: 1 }), TypeError, "part of 'listen'");
      await assertRejects(join({ hooks: { leaderElect() {} } }), TypeError, "'leaderElected'?");
    }
    assertThrows(() => new Cluster({ advertiseAddr: ":1", seeds: [] }), TypeError, "start(seeds)");
    assertThrows(() => raft({ seeds: [] }), TypeError, "'seeds' belongs to Cluster.join()");
    assertThrows(() => raft({ lease: 1 }), TypeError, "Did you mean 'leaseMs'?");
    assertThrows(() => postgres({ connectionString: "/db", ssl: true }), TypeError, "sslmode");
    await using cluster = await Cluster.join({ coordination: memory() });
    assertThrows(
      () => once(cluster, "a", "* * * * *", () => {}, { timeout: 1 }),
      TypeError,
      "'timeoutMs'?",
    );
  });
});

describe("a promise in place of a cluster", () => {
  it("is refused with the advice to await it", async () => {
    const joining = new Promise(() => {});
    for (const use of [queue, channel, objects, exclusive]) {
      await assertRejects(async () => await use(joining, "a", () => {}), TypeError, "await ");
    }
  });
});

describe("a starting member", needs("net", "read", "write", "run", "env", "sys"), () => {
  const run = async (args, env = {}, runtime = thisRuntime()) => {
    const file = new URL("./testdata/mistakes_main.ts", import.meta.url);
    return (await new Program([...runtime, file, ...args], { env, timeoutMs: 60_000 }).ended)
      .output;
  };

  it("warns of variables that nearly have the name of a missing setting", SLOW, async () => {
    const env = {
      CK_SEED: "a:1",
      CK_DRI: "d",
      CK_MIN_CLUSTERSIZE: "3",
      CK_API_KEY: "k",
      CK_SECRET: SECRET,
      CK_SECRETS: "s",
    };
    const deno = [process.execPath, "run", "--no-check", "--no-prompt", "--allow-net"];
    const runtime = "Deno" in globalThis ? [...deno, "--allow-env=CK_*,CLUSTER_*"] : undefined;
    for (const output of await Promise.all([run([], env, runtime), run(["thread"], env)])) {
      assertEquals(output.match(/"CK_\w+" is ignored.*/g)?.sort(), [
        '"CK_DRI" is ignored: did you mean CK_DIR?',
        '"CK_MIN_CLUSTERSIZE" is ignored: did you mean CK_MIN_CLUSTER_SIZE?',
        '"CK_SEED" is ignored: did you mean CK_SEEDS?',
      ], output);
    }
  });

  it("waits for CK_MIN_CLUSTER_SIZE members, also with a thread", SLOW, async () => {
    const file = new URL("./testdata/mistakes_main.ts", import.meta.url);
    for (const args of [[], ["thread"]]) {
      const env = { CK_MIN_CLUSTER_SIZE: "2" };
      await using member = new Program([...thisRuntime(), file, ...args], { env });
      await member.writes("err", "1 of 2 members");
    }
  });

  it("takes CK_MIN_CLUSTER_SIZE if it is an integer in range, and the option is unset", () => {
    const sizeOf = (value, options = {}) => {
      process.env.CK_MIN_CLUSTER_SIZE = value;
      try {
        return resolveOptions({ advertiseAddr: ":1", ...options }).minClusterSize;
      } finally {
        delete process.env.CK_MIN_CLUSTER_SIZE;
      }
    };
    assertEquals(["1", "3\n", "1000", ""].map((value) => sizeOf(value)), [1, 3, 1_000, undefined]);
    assertEquals(sizeOf("3", { discovery: staticPeers([]) }), 3);
    assertEquals(sizeOf("three", { minClusterSize: 2 }), 2);
    assertEquals(sizeOf("3", { coordination: memory() }), undefined);
    const rule = "'CK_MIN_CLUSTER_SIZE' must be an integer from 1 to 1000";
    for (const value of ["0", "1001"]) assertThrows(() => sizeOf(value), RangeError, rule);
    for (const value of ["three", "2.5", "-1", "0x3", "1e2", " "]) {
      assertThrows(() => sizeOf(value), TypeError, rule);
    }
  });

  it(
    "uses loopback on a machine that has nothing else, unless it has to find peers",
    SLOW,
    async () => {
      const lines = (await run(["offline"], { CK_SECRET: SECRET })).trim().split("\n");
      assertEquals(
        lines.filter((line) => line.includes("no network address")).length,
        2,
        `${lines}`,
      );
      assertEquals(lines.filter((line) => line.startsWith("at 127.0.0.1:")).length, 2);
      assertMatch(lines.at(-1), /^Connect this machine .* 'advertiseAddr'$/);
    },
  );

  for (const strategy of [raft, gossip]) {
    it(`with ${strategy.name}() outlasts one seed with another secret`, SLOW, async () => {
      const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
      const refused = Promise.withResolvers();
      const quiet = { debug() {}, info() {}, warn() {}, error() {} };
      const join = (index, secret, logger = quiet) =>
        Cluster.join({
          ...{ listen: seeds[index], seeds, secret, logger, coordination: strategy() },
          ...{ partitions: 1, drainTimeoutMs: 0, signal: AbortSignal.timeout(60_000) },
        });
      const warn = (line) => /refused a stream/.test(line) && refused.resolve();
      const odd = join(0, `other ${SECRET}`, { ...quiet, warn }).catch(({ reason }) => reason);
      const first = join(1, SECRET);
      await refused.promise;
      const members = await Promise.all([first, join(2, SECRET)]);
      await Promise.all(members.map((member) => member.close()));
      assertEquals(await odd, "otherSecret");
    });
  }
});
