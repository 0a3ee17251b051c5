// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { Clock } from "../../kit/clock.ts";
import type { RaftCoreContract, RaftEffect, RaftInput } from "../core/contract.ts";
import { RaftDriver } from "./driver.ts";
import type { LogStore, Persist } from "../log_store.ts";

/** A core that returns scripted effects. */
class Scripted implements RaftCoreContract {
  deadline = Infinity;
  readonly inputs: RaftInput[] = [];
  readonly script: Record<string, readonly RaftEffect[]>;
  constructor(script: Record<string, readonly RaftEffect[]>) {
    this.script = script;
  }
  step(input: RaftInput): readonly RaftEffect[] {
    this.inputs.push(input);
    return this.script[label(input)] ?? [];
  }
}

function label(input: RaftInput): string {
  return input.type === "persisted" ? `persisted ${input.token}` : input.type;
}

/** A log whose writes the test completes manually. */
class SlowLog {
  readonly waiting: { effect: Persist; resolve: () => void; reject: (error: Error) => void }[] = [];
  persist(effect: Persist): Promise<void> {
    return new Promise((resolve, reject) => this.waiting.push({ effect, resolve, reject }));
  }
  async durable(): Promise<void> {
    this.waiting.shift()!.resolve();
    await turn();
  }
}

const turn = () => new Promise<void>((resolve) => queueMicrotask(() => queueMicrotask(resolve)));

const send = (term: number): RaftEffect => ({
  type: "send",
  message: { type: "timeoutNow", from: "a", to: "b", term },
});
const persist = (token: number, bytes = 0): RaftEffect => ({
  type: "persist",
  token,
  entries: bytes === 0 ? [] : [
    { index: 1, term: 1, kind: "command", data: new Uint8Array(bytes) },
  ],
  sync: true,
});

function setUp(script: Record<string, readonly RaftEffect[]>, maxPersistingBytes = 100) {
  const core = new Scripted(script);
  const log = new SlowLog();
  const done: string[] = [];
  const writes: string[] = [];
  const timers: { at: number; fire: () => void }[] = [];
  let now = 0;
  const clock: Clock = {
    now: () => now,
    setTimer(afterMs, fire) {
      const timer = { at: now + afterMs, fire };
      timers.push(timer);
      return () => timers.splice(timers.indexOf(timer), 1);
    },
  };
  const driver = new RaftDriver({
    core,
    clock,
    log: log as unknown as LogStore,
    perform: (effect) => {
      done.push(effect.type === "send" ? `send ${effect.message.term}` : effect.type);
      if (effect.type === "apply") driver.feed({ type: "applied", index: 1 });
    },
    persisting: ({ token }) => writes.push(`begun ${token}`),
    persisted: ({ token }) => writes.push(`durable ${token}`),
    halted: (error) => done.push(`halted ${error.message}`),
    maxPersistingBytes,
  });
  const advance = (ms: number) => {
    now += ms;
    for (const timer of timers.filter(({ at }) => at <= now)) {
      timers.splice(timers.indexOf(timer), 1);
      timer.fire();
    }
  };
  return { core, log, done, writes, driver, timers, advance };
}

describe("RaftDriver", () => {
  it("holds effects after a persist until it and all earlier writes are durable", async () => {
    const { log, done, driver } = setUp({
      campaign: [send(1), persist(1), send(2), persist(2), send(3)],
      forgetLeader: [send(4), persist(3), send(5)],
      "persisted 1": [send(6)],
    });
    driver.start();
    driver.feed({ type: "campaign" });
    driver.feed({ type: "forgetLeader" });
    assertEquals(done, ["send 1", "send 4"]);
    assertEquals(
      log.waiting.map(({ effect }) => effect.token),
      [1, 3],
      "later steps submit their writes immediately",
    );
    await log.durable();
    assertEquals(done, ["send 1", "send 4", "send 2", "send 6"]);
    assertEquals(log.waiting.map(({ effect }) => effect.token), [3, 2]);
    await log.durable();
    assertEquals(done.at(-1), "send 5");
    await log.durable();
    assertEquals(done.at(-1), "send 3");
    driver.stop();
  });

  it("does not delay later steps that write nothing", () => {
    const { done, driver } = setUp({ campaign: [persist(1), send(1)], forgetLeader: [send(2)] });
    driver.start();
    driver.feed({ type: "campaign" });
    driver.feed({ type: "forgetLeader" });
    assertEquals(done, ["send 2"]);
    driver.stop();
  });

  it("queues inputs caused by an effect until the step's effects are done", () => {
    const { core, done, driver } = setUp({
      campaign: [{ type: "apply", entries: [] }, send(1)],
      applied: [send(2)],
    });
    driver.start();
    driver.feed({ type: "campaign" });
    assertEquals(done, ["apply", "send 1", "send 2"]);
    assertEquals(core.inputs.map(label), ["timeout", "campaign", "applied"]);
    driver.stop();
  });

  it("feeds `persisted` before inputs caused by the effects after a write", async () => {
    const { core, done, driver, log } = setUp({
      campaign: [persist(1), { type: "apply", entries: [] }, send(1)],
      applied: [send(2)],
    });
    driver.start();
    driver.feed({ type: "campaign" });
    await log.durable();
    assertEquals(done, ["apply", "send 1", "send 2"]);
    assertEquals(core.inputs.map(label), ["timeout", "campaign", "persisted 1", "applied"]);
    driver.stop();
  });

  it("reports each write on submission and when it is durable", async () => {
    const { log, done, writes, driver } = setUp({
      campaign: [persist(1)],
      forgetLeader: [persist(2), send(2)],
    });
    driver.start();
    driver.feed({ type: "campaign" });
    driver.feed({ type: "forgetLeader" });
    assertEquals(writes, ["begun 1", "begun 2"]);
    await log.durable();
    assertEquals([writes.slice(2), done], [["durable 1"], []]);
    await log.durable();
    assertEquals([writes.slice(3), done], [["durable 2"], ["send 2"]]);
  });

  it("stops processing after a storage failure", async () => {
    const { log, done, driver, core } = setUp({ campaign: [persist(1), send(1)] });
    driver.start();
    driver.feed({ type: "campaign" });
    driver.feed({ type: "campaign" });
    const [one, two] = log.waiting;
    one!.reject(new Error("EIO"));
    two!.resolve();
    await turn();
    driver.feed({ type: "campaign" });
    assertEquals(done, ["halted EIO"]);
    assertEquals(core.inputs.length, 3);
  });

  it("halts when the core emits `halt` or throws", () => {
    const one = setUp({ campaign: [{ type: "halt", detail: "a conflict" }, send(1)] });
    one.driver.start();
    one.driver.feed({ type: "campaign" });
    assertEquals(one.done, ["halted a conflict"]);
    const two = setUp({});
    two.core.step = () => {
      throw new Error("a fault");
    };
    two.driver.start();
    assertEquals(two.done, ["halted a fault"]);
  });

  it("keeps one timer for the deadline, and counts late timers", () => {
    const { core, driver, timers, advance } = setUp({});
    core.deadline = 50;
    driver.start();
    assertEquals(timers.map(({ at }) => at), [50]);
    driver.feed({ type: "campaign" });
    assertEquals(timers.length, 1);
    core.deadline = 250;
    advance(50);
    assertEquals(core.inputs.map(label), ["timeout", "campaign", "timeout"]);
    assertEquals(timers.map(({ at }) => at), [250]);
    advance(300); // after a stall, queued packets get one turn before the timeout
    advance(0);
    assertEquals(driver.stats.lateTimers, 1);
    assertEquals(driver.stats.worstTimerLatenessMs, 100);
    driver.stop();
    assertEquals(timers.length, 0);
  });

  it("re-arms the timer only for an earlier deadline or after it fires", () => {
    const { core, driver, timers, advance } = setUp({});
    core.deadline = 50;
    driver.start();
    const [first] = timers;
    core.deadline = 80;
    driver.feed({ type: "campaign" });
    assertEquals(timers, [first]); // not re-armed
    advance(50);
    assertEquals(timers.map(({ at }) => at), [80]);
    core.deadline = 60;
    driver.feed({ type: "campaign" });
    assertEquals(timers.map(({ at }) => at), [60]);
    driver.stop();
    assertEquals(timers.length, 0);
  });

  it("is full while the write backlog exceeds its limit", async () => {
    const { log, driver } = setUp({ campaign: [persist(1, 80)] });
    driver.start();
    driver.feed({ type: "campaign" });
    assertEquals(driver.full, false);
    driver.feed({ type: "campaign" });
    assertEquals([driver.full, driver.stats.persistingBytes], [true, 160]);
    await log.durable();
    assertEquals(driver.full, false);
    driver.stop();
  });
});
