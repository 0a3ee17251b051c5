// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import type { Cluster, Held } from "../../../mod.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { elect } from "../mod.ts";

/** Singletons that take a while to stop, and the violations that they observed. */
class Tasks {
  readonly running = new Map<string, Cluster>();
  readonly violations: string[] = [];
  readonly #tokens = new Map<string, number>();

  declare(cluster: Cluster, name: string): Disposable {
    return elect(cluster, name, async ({ token, signal }) => {
      if (this.running.has(name) || token <= (this.#tokens.get(name) ?? 0)) {
        this.violations.push(name);
      }
      this.running.set(name, cluster);
      this.#tokens.set(name, token);
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await elapse(cluster, 700);
      this.running.delete(name);
    });
  }

  on(cluster: Cluster): number {
    return [...this.running.values()].filter((one) => one === cluster).length;
  }
}

describe("elect()", () => {
  it("100 tasks on 5 members: 5 to 40 each, none twice, and no write", SLOW, async () => {
    const members = await Members.of("abcde", 64);
    const tasks = new Tasks();
    for (const one of members.all) for (let i = 0; i < 100; i++) tasks.declare(one, `duty ${i}`);
    await members.until(() => tasks.running.size === 100);
    for (const one of members.all) assert(tasks.on(one) >= 5 && tasks.on(one) <= 40);
    const [leaving, other] = members.around("duty 0");
    await members.finish(leaving.close());
    await members.until(() => tasks.running.size === 100);
    assertEquals([tasks.on(leaving), tasks.violations], [0, []]);
    const { data } = engineInternalsOf(other, "test").running("test");
    assertEquals(other.partitions.filter(({ id }) => data.hasData(id)), []);
  });

  it("runs where it is declared, on the leader first", SLOW, async () => {
    const members = await Members.of("abc");
    const [leader, worker, third] = members.around("x");
    const tasks = new Tasks();
    tasks.declare(worker, "x");
    await members.until(() => tasks.on(worker));
    const declared = tasks.declare(leader, "x");
    await members.until(() => tasks.on(leader), 5_000);
    declared[Symbol.dispose]();
    await members.until(() => tasks.on(worker), 2_000);
    tasks.declare(third, "x");
    await members.finish(leader.transferLeadership("x", third.self.name));
    await members.until(() => tasks.on(third), 5_000);
    assertEquals(tasks.violations, []);
  });

  it("a new leader waits for a task on another member, and deletes its record", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [leader, worker, next] = members.around("x");
    const tasks = new Tasks();
    tasks.declare(worker, "x");
    await members.until(() => tasks.on(worker));
    await members.finish(leader.transferLeadership("x", next.self.name));
    tasks.declare(next, "x");
    await members.until(() => tasks.on(next));
    await members.world.advance(500);
    assertEquals(tasks.violations, []);
    const keys = engineInternalsOf(next, "test").running("test").data.replica(0)!.entries.keys();
    assertEquals(keys.filter((key) => key.endsWith("duty x")), []);
  });

  it("a task that throws is restarted; one that returns is still held", SLOW, async () => {
    const members = await Members.of("a");
    const terms: Held[] = [];
    elect(members.all[0]!, "x", (lead) => {
      if (terms.push(lead) < 3) throw new Error("not yet");
    });
    await members.world.advance(1_500);
    assertEquals(terms.length, 2);
    await members.world.advance(10_000);
    assertEquals(terms.map(({ signal }) => signal.aborted), [true, true, false]);
    await members.finish(members.all[0]!.close());
    assert(terms[2]!.signal.aborted);
  });
});
