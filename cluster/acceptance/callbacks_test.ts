// @ts-nocheck: test code
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, it } from "node:test";
import { assert, assertEquals, assertThrows } from "@std/assert";
import { Cluster, type JoinOptions, memory } from "../mod.ts";

const failure = new Error("a bug in the application");
const FAULTS = {
  throws: (): never => {
    throw failure;
  },
  rejects: () => Promise.reject(failure),
};

/** Joins two members, lets partitions move, and closes both. Returns the messages logged with `failure`. */
async function run(options: JoinOptions) {
  const coordination = memory();
  const logged = new Set<string>();
  const write = (message: string, fields?: { error?: unknown }) => {
    if (fields?.error === failure) logged.add(message);
  };
  const logger = { debug() {}, info() {}, warn: write, error: write };
  const common = { coordination, logger, partitions: 4, replicas: 1, drainTimeoutMs: 500 };
  const a = await Cluster.join({ name: "a", ...common, ...options });
  const b = await Cluster.join({ name: "b", ...common, ...options });
  await coordination.advance(4_000);
  assertEquals(a.members.map(({ live }) => live), [true, true]);
  await b.close();
  await a.close();
  return [...logged];
}

for (const [kind, fail] of Object.entries(FAULTS)) {
  describe(`a member survives a callback that ${kind}`, () => {
    it("as an event listener", async () => {
      assertEquals(await run({ listeners: { join: fail } }), ["an event listener failed"]);
    });

    it("as the logger", async () => {
      let calls = 0;
      const write = () => (calls++, fail());
      await run({ logger: { debug: write, info: write, warn: write, error: write } });
      assert(calls > 0);
    });

    it("as a hook", async () => {
      const logged = await run({ hooks: { leaderElected: fail, partitionUnassigned: fail } });
      assertEquals(logged, ["a hook failed and will be retried"]);
    });

    it("as an abort listener of a hook", async () => {
      const leaderElected = ({ signal }: { signal: AbortSignal }) => signal.onabort = fail;
      assertEquals(await run({ hooks: { leaderElected } }), ["an abort listener failed"]);
    });

    it("as export() of a provider, or its abort listener", async () => {
      const logged = await run({
        provide: {
          durable: false,
          export(_, { signal }) {
            signal.addEventListener("abort", fail);
            return fail() as never;
          },
          import: (_, entries) => Array.fromAsync(entries),
          remove() {},
        },
      });
      assert(logged.includes("an abort listener failed"), String(logged));
      assert(logged.some((line) => line.startsWith("export() failed")), String(logged));
    });
  });
}

describe("callbacks of a cluster", () => {
  it("run outside the context of the request that caused them", async () => {
    const request = new AsyncLocalStorage<string>();
    const seen = new Set<string>();
    const note = (name: string) => void seen.add(`${name}${request.getStore() ?? ""}`);
    await request.run(" in a request", () =>
      run({
        listeners: { join: () => note("listener") },
        hooks: {
          partitionAssigned: () => note("assigned"),
          partitionUnassigned: () => note("unassigned"),
          leaderElected({ signal }) {
            note("elected");
            signal.onabort = () => note("abort");
          },
        },
        provide: {
          durable: false,
          *export() {
            yield ["key", "value"];
            note("export");
          },
          import: (_, entries) => Array.fromAsync(entries, () => note("import")),
          remove: () => note("remove"),
        },
      }));
    assertEquals(
      [...seen].sort().join(),
      "abort,assigned,elected,export,import,listener,remove,unassigned",
    );
  });

  it("are checked in the option listeners", () => {
    for (const listeners of [{ joined() {} }, { join: "log" }, null]) {
      assertThrows(
        () => new Cluster({ advertiseAddr: ":1", listeners } as never),
        TypeError,
        "as 'listeners",
      );
    }
  });
});
