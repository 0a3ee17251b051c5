// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, ClusterError, memory } from "../mod.ts";
import { runtimeOf } from "./wal/_harness.ts";
import { groupOf } from "./partition_data.ts";

async function pair(followerOptions = {}) {
  const coordination = memory();
  const join = (name: string, options = {}) =>
    Cluster.join({ name, coordination, partitions: 1, ...options });
  const [a, b] = [await join("a"), await join("b", followerOptions)];
  await coordination.advance(3_000);
  const led = runtimeOf(a).data.lead(0, a.leadership("")!.token);
  await coordination.advance(100);
  return { coordination, join, a, b, led: (await led)! };
}

describe("stores at their limits", () => {
  it("a full follower makes the leader refuse what adds, and still delete", async () => {
    const { coordination, led } = await pair({ maxDataBytes: 2 ** 20 });
    const [group, other] = [groupOf("one"), groupOf("one", "\0")];
    const append = async (key: string, text: string | null) => {
      const outcome = led.append([[key, text]]);
      await coordination.advance(2_000);
      return await outcome;
    };
    await append(`${other}small`, "y");
    await append(`${group}large`, "x".repeat(2 ** 20));
    assertEquals(await append(`${group}more`, "z"), "full");
    assertEquals(await append(`${group}large`, null), true);
    assertEquals(await append(`${group}more`, "z"), true);
    assertEquals(led.entries(group), [["more", "z"]]);
    assertEquals(led.append([[group, "品".repeat(54 << 20)]]), "tooLarge");
  });

  it("a write that cannot commit is unknown, and beyond 32 MiB none is appended", async () => {
    const { coordination, a, led } = await pair();
    coordination.crash("b");
    const store = a.store("things");
    const first = await assertRejects(() => store.set("key", 1), ClusterError);
    const text = "x".repeat(1 << 20);
    for (let i = 0; i < 32; i++) led.append([[groupOf("one"), text]]);
    const next = await assertRejects(() => store.set("key", 2), ClusterError);
    assertEquals(
      [first.outcome, next.outcome, led.append([[groupOf("one"), "1"]])],
      ["unknown", "not-done", "overloaded"],
    );
  });

  it("a snapshot in many chunks is exact, whatever is written meanwhile", async () => {
    const { coordination, join, a } = await pair();
    const store = a.store<string>("things");
    await Promise.all(Array.from({ length: 100 }, (_, i) => store.set(`${i}`, "x".repeat(8_000))));
    const joined = join("c");
    let meanwhile = 0;
    for (let i = 0; a.replicas("").length < 3 && i < 10_000; i++) {
      await (i % 3 === 0
        ? store.delete(`${i * 7 % 100}`)
        : store.set(`${i * 7 % 100}`, `${i}`.padEnd(8_000)));
      meanwhile += runtimeOf(a).moving.length;
    }
    await coordination.advance(1_000);
    const all = async (of: Cluster) => new Map(await Array.fromAsync(of.store("things").entries()));
    assertEquals(await all(await joined), await all(a));
    assert(meanwhile > 2, `${meanwhile}`);
  });

  it("many updates of one key cost one try each, and one that fails or is given up holds up none", async () => {
    const { b } = await pair();
    let tries = 0;
    const abort = new AbortController();
    const calls = Array.from(
      { length: 50 },
      (_, i) =>
        b.store<number>("counts").update("hits", (old = 0) => {
          if (++tries === 3) throw new Error("no");
          return old + 1;
        }, i === 9 ? { signal: abort.signal } : {}),
    );
    abort.abort();
    await Promise.allSettled(calls);
    assertEquals([await b.store("counts").get("hits"), tries], [48, 49]);
  });

  it("odd keys and values come back as they were, or are refused", async () => {
    const { b } = await pair();
    const store = b.store("things");
    const values = [null, "\ud800", { $bytes: "AA==" }, JSON.parse('{"__proto__":[{}]}')];
    for (const [i, key] of ["", "\0", "\udc00", "__proto__"].entries()) {
      await store.set(key, values[i]);
      assertEquals(JSON.stringify(await store.get(key)), JSON.stringify(values[i]));
    }
    const circle: unknown[] = [];
    circle.push(circle);
    await assertRejects(() => store.set("key", circle), TypeError, "contain itself");
    await assertRejects(() => store.set("key", [NaN]), TypeError, "the value[0] is NaN");
    await assertRejects(
      () => store.set("key", 1, { confirm: "one" as never }),
      TypeError,
      "confirm",
    );
  });
});
