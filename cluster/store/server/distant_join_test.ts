// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SimConn } from "../../coordination/memory/conn.ts";
import type { Clock } from "../../../kit/clock.ts";
import { clusterOf, range } from "../_harness.ts";
import { runtimeOf } from "../wal/_harness.ts";

const DELAY_MS = 40;
const BYTES_PER_MS = 4_000;
const VALUE = "x".repeat(16_000);
const COUNT = 2_000;

/** Delays writes to streams, and limits the bandwidth into each member. */
function slowLinks(clock: Clock, applies: (conn: SimConn) => boolean): Disposable {
  const { write, close, abort } = SimConn.prototype;
  const busyUntilMs = new Map<string, number>();
  for (const method of [write, close, abort]) {
    SimConn.prototype[method.name] = function (bytes) {
      if (!applies(this)) return method.call(this, bytes);
      const copy = new Uint8Array(method === write ? bytes : 1);
      const sentMs = Math.max(clock.now(), busyUntilMs.get(this.remoteAddr) ?? 0) +
        copy.length / BYTES_PER_MS;
      busyUntilMs.set(this.remoteAddr, sentMs);
      clock.setTimer(
        sentMs + DELAY_MS - clock.now(),
        () => method.call(this, copy)?.catch(() => {}),
      );
      return Promise.resolve();
    };
  }
  return { [Symbol.dispose]: () => void Object.assign(SimConn.prototype, { write, close, abort }) };
}

describe("a member that joins over a link with 40 ms of delay", () => {
  for (const [partitions, distant] of [[64, "all members"], [64, "it alone"], [4, "all members"]]) {
    it(`uses half of the bandwidth, with ${partitions} partitions and ${distant} distant`, async () => {
      const { world, members, join } = await clusterOf("abc", { partitions });
      const [a] = members;
      const store = a.store("s");
      await Promise.all(range(COUNT).map((i) => store.set(`${i}`, VALUE)));
      const near = distant === "it alone" ? members.map(({ self }) => self.addr) : [];
      using _ = slowLinks(
        runtimeOf(a).clock,
        ({ from, remoteAddr }) => !near.includes(from) || !near.includes(remoteAddr),
      );
      const joined = join("d");
      const share = () =>
        a.partitions.filter(({ replicas }) => replicas.some(({ name }) => name === "d")).length /
        partitions;
      const writes = [];
      let [nowMs, fromMs] = [0, Infinity];
      for (; share() < 0.75 && nowMs < 20_000; nowMs += 20) {
        const startMs = nowMs;
        if (a.partitions.some(({ adding }) => adding)) fromMs = Math.min(fromMs, nowMs);
        if (nowMs % 40 === 0) {
          writes.push(
            store.increment(`n${writes.length}`).then(() =>
              startMs < fromMs ? [] : nowMs - startMs
            ),
          );
        }
        await world.advance(20);
      }
      const latenciesMs = (await Promise.all(writes)).flat().sort((x, y) => x - y);
      const used = 0.75 * COUNT * VALUE.length / (nowMs - fromMs) / BYTES_PER_MS;
      assert(used >= 0.5 && used <= 1, `it used ${used} of the bandwidth`);
      // A write needs up to four delays. A window that floods the link makes that ten or more.
      assert(
        latenciesMs[Math.floor(0.9 * latenciesMs.length)] <= 7 * DELAY_MS,
        `writes took ${latenciesMs} ms`,
      );
      const copy = (await joined).store("s");
      const values = await Promise.all(
        range(COUNT / 10).map((i) => copy.get(`${10 * i}`, { from: "nearest" })),
      );
      assertEquals(new Set(values), new Set([VALUE]));
    });
  }
});
