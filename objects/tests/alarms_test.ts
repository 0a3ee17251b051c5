import { assert, assertEquals, assertLessOrEqual, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { SimProcess } from "../../coordination/memory/process.ts";
import { VirtualTime } from "../../coordination/memory/virtual_time.ts";
import { Alarms } from "../owner/alarms.ts";
import type { ObjectEvent } from "../owner/event.ts";
import { range, Team } from "./_harness.ts";

async function clocks() {
  const rung: { name: string; lateMs: number }[] = [];
  const team = await new Team(({ alarm }, { runtime: { wallMs } }) => ({
    set: (name: string, afterMs?: number) =>
      alarm(name, afterMs === undefined ? undefined : new Date(wallMs() + afterMs)),
    alarm(name, due) {
      rung.push({ name, lateMs: wallMs() - +due });
      if (name === "fails") throw new Error("not yet");
      if (name === "again" && rung.length < 3) alarm(name, due);
    },
  }), { idleMs: 500 }).start();
  return { team, rung };
}

describe("objects: alarms", () => {
  it("O34 ring once and in time, wake an object, follow a move, and can be set anew or taken back", async () => {
    const { team, rung } = await clocks();
    for (
      const [name, afterMs] of [["b", 100], ["b", 3_000], ["a", 1_500], ["no", 900], [
        "again",
        50,
      ]] as const
    ) {
      await team.k.set(name, afterMs);
    }
    await team.k.set("no");
    await team.pass(2_000);
    await team.move(team.third);
    await team.pass(3_000);
    assertEquals(rung.map(({ name }) => name), ["again", "again", "again", "a", "b"]);
    for (const { lateMs } of rung) assert(lateMs >= 0 && lateMs <= 50, `${lateMs} ms late`);
  });

  it("O34 after a crash one rings within a second of the next owner's beginning, unasked", async () => {
    const { team, rung } = await clocks();
    await team.k.set("a", 100);
    team.world.crash(team.owner.name);
    const { runtime, cluster } = team.gate;
    await team.during(
      runtime.until(
        () => ![undefined, team.owner.name].includes(cluster.leader("k")?.name),
        "test",
      ),
    );
    await team.pass(1_000);
    assertEquals(rung.length, 1);
  });

  it("O34 one that fails is tried after 1, 2, 4 s, until it is taken back", async () => {
    const { team, rung } = await clocks();
    await team.k.set("fails", 0);
    await team.pass(8_000);
    await team.k.set("fails");
    await team.pass(8_000);
    assertEquals(rung.map(({ lateMs }) => Math.round(lateMs / 1_000)), [0, 1, 3, 7]);
  });

  it("O34 after a day it is still tried each 5 minutes", async () => {
    const time = new VirtualTime();
    const triedMs: number[] = [];
    const owner = {
      clock: new SimProcess(time).clock,
      context: { wallMs: () => time.nowMs },
    };
    const slot = () => ({
      warn() {},
      dispatch: (event: ObjectEvent) => event.threw(triedMs.push(time.nowMs)),
    });
    new Alarms({ owner, slot } as never).set({ kind: "a", key: "b" }, "c", 0);
    await time.advance(86_400_000);
    assertEquals(Math.round(triedMs.at(-1)! - triedMs.at(-2)!), 300_000);
    assertLessOrEqual(time.nowMs - triedMs.at(-1)!, 300_000);
  });

  it("a due alarm rings and is retried although make sets the next one", async () => {
    const rungS: number[] = [];
    const team = await new Team((self, { runtime: { wallMs } }) => {
      self.alarm("check", new Date(wallMs() + 5_000));
      return {
        begin() {},
        alarm() {
          if (rungS.push(Math.round((wallMs() - startMs) / 1_000)) === 2) throw new Error("once");
        },
      };
    }, { idleMs: 100 }).start();
    const startMs: number = team.nowMs;
    await team.k.begin();
    await team.pass(17_000);
    assertEquals(rungS, [5, 10, 11, 16]);
  });

  it("one that make sets to the same date rings once, also if a call wakes the object first", async () => {
    let rings = 0;
    const team = await new Team((self) => {
      self.alarm("deadline", deadline);
      return { fetch: () => new Response(), alarm: () => rings++ };
    }).start();
    const deadline: Date = new Date(team.nowMs + 1_000);
    await team.k.fetch(new Request("http://localhost/"));
    team.world.crash(team.owner.name);
    await team.k.fetch(new Request("http://localhost/"));
    await team.pass(2_000);
    assertEquals(rings, 1);
  });

  it("can be read, and destroy() deletes them with the data of that object alone", async () => {
    const rung: string[] = [];
    const team = await new Team(({ key, storage, alarm, alarms, destroy }) => {
      const read = () => [storage.size, ...[...alarms()].flatMap(([name, at]) => [name, +at])];
      return {
        read,
        fill: (atMs: number) => (storage.append(1), alarm("a", new Date(atMs)), read()),
        remove: () => (alarm("unsaved", new Date(0)), destroy(), read()),
        alarm: () => rung.push(key),
      };
    }).start();
    const [other] = team.neighbours(1) as [string];
    const atMs = Math.round(team.nowMs) + 5_000;
    for (const key of ["k", other]) {
      assertEquals(await team.gate.get(key).fill(atMs), [1, "a", atMs]);
    }
    assertEquals(await team.k.remove(), [0]);
    await team.move(team.third);
    assertEquals([await team.k.read(), await team.gate.get(other).read()], [[0], [1, "a", atMs]]);
    await team.pass(6_000);
    assertEquals(rung, [other]);
  });

  it("an object has up to 100, at valid dates", async () => {
    const { team: { k } } = await clocks();
    await Promise.all(range(100).map((index) => k.set(`${index}`, 1e12)));
    await assertRejects(() => k.set("more", 1e12), Error, "at most 100");
    await k.set("0", 1e9);
    await assertRejects(() => k.set("0", 1e20), TypeError, "valid Date");
  });
});
