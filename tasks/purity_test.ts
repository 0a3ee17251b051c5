// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import plugin from "./purity.ts";

/** The rules that a source breaks, each once, as a file of that name. */
function broken(file: string, source: string): readonly string[] {
  const found = Deno.lint.runPlugin(plugin, `/repository/${file}`, source);
  return [...new Set(found.map(({ id }) => id))];
}

// Only Deno lints; what Bun and Node would say of the rules is nothing.
if ("Deno" in globalThis) {
  describe("a multiple of a lease", () => {
    it("is refused in shipped files other than the timing module", () => {
      for (
        const source of ["leaseMs / 4", "2 * (a.leaseMs ?? 0)", "a.grantedMs * b", "leaseMs *= 2"]
      ) {
        assertEquals(broken("cluster/store/x.ts", source), ["purity/timing"]);
        for (
          const file of [
            "cluster/coordination/core/timing.ts",
            "cluster/store/x_test.ts",
            "sim/cluster/x.ts",
          ]
        ) {
          assertEquals(broken(file, source), []);
        }
      }
      assertEquals(broken("cluster/store/x.ts", "leaseMs + timeoutMs / 2"), []);
    });
  });

  describe("a property", () => {
    it("is refused unless it is awaited", () => {
      for (const source of ["fc.assert(law);", "const check = () => fc.assert(law);"]) {
        assertEquals(broken("shard/x_test.ts", source), ["purity/property"]);
      }
      assertEquals(broken("shard/x_test.ts", "await fc.assert(law);"), []);
    });
  });

  describe("an import of the dashboard by a core", () => {
    it("is refused, unless it is of the dashboard's own core", () => {
      const rulesOf = (path) =>
        broken("raft/core/x.ts", `export * from "../../dashboard/${path}";`);
      assertEquals([rulesOf("status.ts"), rulesOf("core/job_status.ts")], [["purity/core"], []]);
    });
  });

  describe("the purity of the cores", () => {
    const impure: Readonly<Record<string, string>> = {
      "a clock": "export const now = () => Date.now();",
      "a clock by another name": "export const now = () => globalThis.Date.now();",
      "a monotonic clock": "export const now = () => performance.now();",
      "randomness": "export const draw = () => Math.random();",
      "randomness by an index": 'export const draw = () => Math["random"]();',
      "randomness taken apart": "const { random } = Math; export const draw = () => random();",
      "secrets": "export const id = () => crypto.randomUUID();",
      "a timer": "export const later = (f: () => void) => setTimeout(f, 1);",
      "a microtask": "export const later = (f: () => void) => queueMicrotask(f);",
      "an async function": "export async function f(): Promise<void> {}",
      "an await": "await Promise.resolve();",
      "an await in a loop": "for await (const x of []) void x;",
      "a module of Node": 'import { readFile } from "node:fs"; void readFile;',
      "a module of Node, later": 'export const fs = () => import("node:fs");',
      "a computed module": "export const load = (name: string) => import(name);",
      "an edge": 'import { listen } from "../../transport/mod.ts"; void listen;',
      "the store's driver": 'export * from "../../store/server/data_plane.ts";',
      "its feature's engine": 'export * from "../engine/leader.ts";',
      "its feature's API": 'export * from "../api/queue.ts";',
      "an edge passed on": 'export * from "../../membership/mod.ts";',
      "the runtime": "export const runtime = Deno.version;",
    };
    for (const [what, source] of Object.entries(impure)) {
      it(`is broken by ${what}`, () => {
        for (
          const file of [
            "shard/x.ts",
            "gossip/swim/x.ts",
            "raft/core/x.ts",
            "raft/wal/core/x.ts",
            "kit/pure/x.ts",
          ]
        ) {
          assertEquals(broken(file, source), ["purity/core"]);
        }
        // Edges may, and so may tests and harnesses of cores.
        for (
          const file of [
            "membership/x.ts",
            "kit/x.ts",
            "raft/node/x.ts",
            "shard/x_test.ts",
            "raft/core/_harness_x.ts",
          ]
        ) {
          assertEquals(broken(file, source), []);
        }
      });
    }

    it("is broken by a log", () => {
      const source = "export const say = () => console.log(1);";
      assertEquals(broken("gossip/x.ts", source).toSorted(), ["purity/core", "purity/quiet"]);
      assertEquals(broken("transport/x.ts", source), ["purity/quiet"]);
      assertEquals(broken("tasks/x.ts", source), []);
    });

    it("is broken by an assertion that the simulator cannot see", () => {
      for (const from of ["@std/assert", "@std/assert/equals", "node:assert/strict"]) {
        const source = `import { assert } from "${from}"; assert(true);`;
        for (
          const file of [
            "cluster/store/x.ts",
            "cluster/services/queues/x.ts",
            "adapters/x.ts",
            "cli/x.ts",
          ]
        ) {
          assertEquals(broken(file, source), ["purity/assert"]);
        }
        for (const file of ["cluster/store/x_test.ts", "cluster/store/_harness.ts", "tasks/x.ts"]) {
          assertEquals(broken(file, source), []);
        }
      }
    });

    it("is not broken by names alone", () => {
      const source = `
        export interface Stamped { readonly Date: number; readonly process: string }
        export const stamp = (it: Stamped) => it.Date + Math.floor(Math.log2(8)) + Math.PI;
        export const table = { Math: 1, performance: 2, console: 3 };
      `;
      assertEquals(broken("gossip/x.ts", source), []);
    });
  });
}
