// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers";
import type { Entry } from "../core/entry.ts";
import type { AppliedCommand, StateMachine } from "../state_machine.ts";
import { Bench } from "./_harness.ts";
import { Applier, type Captured, SESSION_EXPIRED } from "./applier.ts";
import { BARRIER_DATA, type CommandSession, encodeCommand } from "./command.ts";
import type { SessionLimits } from "./sessions.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const decode = (data: Uint8Array) => new TextDecoder().decode(data);

/** Stores commands, and returns the count so far as each result. */
class Log implements StateMachine<number> {
  state: string[] = [];
  batches: number[] = [];
  blocker: Promise<void> | undefined;

  apply(commands: readonly AppliedCommand[]): readonly number[] | Promise<readonly number[]> {
    this.batches.push(commands.length);
    const results = commands.map(({ command }) => this.state.push(decode(command)));
    return this.blocker === undefined ? results : this.blocker.then(() => results);
  }

  snapshot(): Iterable<Uint8Array> {
    return [bytes(this.state.join(" "))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = "";
    for await (const chunk of chunks) text += decode(chunk);
    this.state = text.split(" ");
  }
}

function setUp(maxBatchCommands = 100, sessionLimits?: SessionLimits) {
  const machine = new Log();
  const applied: (readonly [number, readonly unknown[]])[] = [];
  const sessionApplied: string[] = [];
  const failures: unknown[] = [];
  let next: () => void = () => {};
  const bench = new Bench();
  const applier = new Applier<number>({
    clock: bench.clock,
    defer: (callback) => void setImmediate(callback),
    stateMachine: machine,
    maxBatchCommands,
    ...(sessionLimits && { sessionLimits }),
    applied: (entries, results) => {
      applied.push([entries[0]!.index, [...results]]);
      next();
    },
    restored: () => next(),
    unencodable: () => {},
    sessionApplied: ({ sequence }, index, result) => {
      sessionApplied.push(`${sequence}@${index}=${String(result)}`);
    },
    onFailure: (error) => {
      failures.push(error);
      next();
    },
  });
  let index = 0;
  const push = (...datas: (Uint8Array | "noop")[]) =>
    applier.push(datas.map((data): Entry => ({
      index: ++index,
      term: 1,
      kind: data === "noop" ? "noop" : "command",
      data: data === "noop" ? new Uint8Array(0) : data,
    })));
  const skip = (through: number) => void (index = through);
  const nextEvent = () => new Promise<void>((resolve) => next = resolve);
  return { bench, machine, applied, sessionApplied, failures, applier, push, skip, nextEvent };
}

const session = (sequence: number, lowestPending = 1): CommandSession => ({
  client: "c",
  sequence,
  lowestPending,
});

async function captured(applier: Applier<number>): Promise<Captured> {
  return await new Promise((resolve) => applier.capture(resolve));
}

async function* chunksOf({ head, chunks }: Captured): AsyncGenerator<Uint8Array> {
  // Split inside the session table's length prefix.
  yield head.subarray(0, 2);
  yield head.subarray(2);
  yield* chunks;
}

describe("Applier", () => {
  it("merges pending entries into one batch and skips non-commands", async () => {
    const { machine, applied, applier, push, nextEvent } = setUp();
    push("noop", encodeCommand(bytes("x")));
    push(BARRIER_DATA, encodeCommand(bytes("y")));
    await nextEvent();
    assertEquals(machine.batches, [2]);
    assertEquals(applied, [[1, [undefined, 1, undefined, 2]]]);
    assertEquals(applier.position, { index: 4, term: 1 });
  });

  it("limits the batch size and waits for an asynchronous state machine", async () => {
    const { machine, applied, push, nextEvent } = setUp(2);
    machine.blocker = Promise.resolve();
    push(...["a", "b", "c"].map((text) => encodeCommand(bytes(text))));
    await nextEvent();
    await nextEvent();
    assertEquals(machine.batches, [2, 1]);
    assertEquals(applied, [[1, [1, 2]], [3, [3]]]);
  });

  it("yields to the event loop after its time budget", async () => {
    const { bench, machine, push, nextEvent } = setUp(1);
    const apply = machine.apply.bind(machine);
    machine.apply = (commands) => {
      bench.clock.stall(6);
      return apply(commands);
    };
    push(...["a", "b", "c"].map((text) => encodeCommand(bytes(text))));
    await nextEvent();
    assertEquals(machine.state, ["a", "b"]);
    await nextEvent();
    assertEquals(machine.state, ["a", "b", "c"]);
  });

  it("deduplicates a session's command within and across batches", async () => {
    const { machine, applied, sessionApplied, push, nextEvent } = setUp();
    const x = encodeCommand(bytes("x"), session(1));
    push(x, x, encodeCommand(bytes("y"), session(2)));
    await nextEvent();
    push(x, encodeCommand(bytes("z"), session(3, 3)));
    await nextEvent();
    push(x);
    await nextEvent();
    assertEquals(machine.state, ["x", "y", "z"]);
    assertEquals(applied.map(([, results]) => results), [[1, 1, 2], [1, 3], [SESSION_EXPIRED]]);
    assertEquals(sessionApplied, [
      "1@1=1",
      "1@2=1",
      "2@3=2",
      "1@4=1",
      "3@5=3",
      "1@6=Symbol(session expired)",
    ]);
  });

  it("builds the same session table for any batch size", async () => {
    const of = (client: string, sequence: number, lowestPending = 1) =>
      encodeCommand(bytes(`${client}${sequence}`), { client, sequence, lowestPending });
    const logs: Record<string, Uint8Array[]> = {
      // A duplicate counts as use, so the other client is evicted first.
      repeated: [of("a", 1), of("b", 1), of("a", 1)],
      // Acknowledged results are evicted even if just applied.
      acknowledged: [of("a", 1), of("a", 2, 2)],
      // The oldest result is evicted.
      many: [...Array.from({ length: 1025 }, (_, i) => of("a", i + 1)), of("a", 1), of("a", 2)],
    };
    for (const [name, datas] of Object.entries(logs)) {
      const seen: unknown[] = [];
      for (const maxBatchCommands of [1, 5000]) {
        const { machine, applied, applier, push, nextEvent } = setUp(maxBatchCommands);
        const done = nextEvent();
        push(...datas);
        await done;
        const head = [...(await captured(applier)).head].join();
        seen.push({ head, state: machine.state, results: applied.flatMap(([, each]) => each) });
      }
      assertEquals(seen[0], seen[1], name);
    }
  });

  it("skips a command from an evicted client", async () => {
    const { machine, applied, push, nextEvent } = setUp();
    push(encodeCommand(bytes("x"), { client: "new", sequence: 5, lowestPending: 5 }));
    await nextEvent();
    assertEquals([machine.state, applied[0]![1]], [[], [SESSION_EXPIRED]]);
  });

  it("keeps a client's latest results, and never reapplies an evicted command", async () => {
    const { machine, applied, push, nextEvent } = setUp(100, { maxClients: 2, maxResults: 2 });
    push(
      ...[1, 2, 3, 2, 1].map((sequence) => encodeCommand(bytes(`${sequence}`), session(sequence))),
    );
    await nextEvent();
    assertEquals(machine.state, ["1", "2", "3"]);
    assertEquals(applied[0]![1], [1, 2, 3, 2, SESSION_EXPIRED]);
  });

  it("produces the same state and results for any batch boundaries", async () => {
    const limits = { maxClients: 2, maxResults: 2 };
    const command = fc.record({
      client: fc.constantFrom("a", "b", "c"),
      sequence: fc.integer({ min: 1, max: 5 }),
      lowestPending: fc.constantFrom(1, 1, 1, 2, 4),
    }).chain((one) =>
      fc.oneof(
        fc.constant(one),
        fc.integer({ min: 1, max: 20 }).map((after) => ({ ...one, after })),
      )
    );
    await fc.assert(
      fc.property(
        fc.array(command, { minLength: 1, maxLength: 30 }),
        fc.iterator(fc.integer({ min: 1, max: 8 }), { minLength: Infinity }),
        async (sessions, batchSizes) => {
          const datas = sessions.map((one) =>
            encodeCommand(bytes(`${one.client}${one.sequence}`), one)
          );
          const one = setUp(100, limits);
          for (const data of datas) {
            one.push(data);
            await one.nextEvent();
          }
          const other = setUp(100, limits);
          for (let at = 0; at < datas.length;) {
            const count = batchSizes.next().value!;
            other.push(...datas.slice(at, at + count));
            await other.nextEvent();
            at += count;
          }
          const seen = async ({ machine, applied, applier }: ReturnType<typeof setUp>) => [
            machine.state,
            applied.flatMap(([, results]) => results),
            (await captured(applier)).head,
          ];
          assertEquals(await seen(other), await seen(one));
        },
      ),
      { numRuns: 300 },
    );
  });

  it("never applies a command with `after` twice, despite evictions", async () => {
    const limits = { maxClients: 2, maxResults: 2 };
    // Each number is a command. Its `after` is the index before its first occurrence.
    const tries = fc.array(fc.integer({ min: 0, max: 11 }), { maxLength: 60 });
    await fc.assert(
      fc.property(tries, fc.boolean(), async (numbers, restored) => {
        let one = setUp(100, limits);
        one.push("noop");
        await one.nextEvent();
        const first = new Map<number, number>();
        const state = new Map<number, number>();
        for (let i = 0; i < numbers.length; i++) {
          const number = numbers[i]!;
          if (!first.has(number)) first.set(number, i + 1);
          const session = {
            client: `${number % 4}`,
            sequence: 1 + Math.floor(number / 4),
            after: first.get(number)!,
          };
          const before = one.machine.state.length;
          one.push(encodeCommand(bytes(`${number}`), session));
          await one.nextEvent();
          if (one.machine.state.length > before) state.set(number, (state.get(number) ?? 0) + 1);
          if (restored && i === numbers.length >> 1) {
            const snapshot = await captured(one.applier);
            one = setUp(100, limits);
            one.skip(snapshot.index);
            const meta = { ...snapshot, configIndex: 0, id: "1-1", config: {} as never };
            one.applier.restore(meta, () => Promise.resolve(chunksOf(snapshot)));
            await one.nextEvent();
          }
        }
        for (const [number, times] of state) assertEquals(times, 1, `command ${number}`);
      }),
      { numRuns: 300 },
    );
  });

  it("deduplicates up to maxClients, and reports evicted sessions as expired", async () => {
    const { machine, applied, push, nextEvent } = setUp(100, { maxClients: 2, maxResults: 2 });
    const key = (client: string, after?: number) =>
      encodeCommand(bytes(client), { client, sequence: 1, ...(after !== undefined && { after }) });
    for (const data of [key("a", 1), key("b", 1), key("a", 1), key("c", 3), key("b", 1)]) {
      push(data);
      await nextEvent();
    }
    assertEquals(machine.state, ["a", "b", "c"]);
    assertEquals(applied.map(([, results]) => results[0]), [1, 2, 1, 3, SESSION_EXPIRED]);
    push(key("b")); // without `after`, an evicted client counts as new
    await nextEvent();
    assertEquals(machine.state.length, 4);
  });

  it("captures between batches, and restores state and sessions", async () => {
    const one = setUp();
    one.push(encodeCommand(bytes("x"), session(1)));
    await one.nextEvent();
    const snapshot = await captured(one.applier);
    assertEquals([snapshot.index, snapshot.term], [1, 1]);
    const two = setUp();
    const meta = { index: 1, term: 1, configIndex: 0, id: "1-1", config: {} as never };
    two.applier.restore(meta, () => Promise.resolve(chunksOf(snapshot)));
    await two.nextEvent();
    assertEquals(two.machine.state, ["x"]);
    two.push(encodeCommand(bytes("x"), session(1)));
    await two.nextEvent();
    assertEquals(two.machine.state, ["x"], "the snapshot restored the session");
    assertEquals(two.applied[0]![1], [1]);
  });

  it("fails when the state machine returns no results", async () => {
    const { machine, failures, push, nextEvent } = setUp();
    machine.apply = (() => {}) as never;
    push(encodeCommand(bytes("x")));
    await nextEvent();
    assert(
      String(failures[0]).includes("one result per command: current value is undefined for 1"),
    );
  });

  it("stops at the state machine's first failure", async () => {
    const { machine, failures, applied, push, nextEvent } = setUp();
    machine.apply = () => [];
    push(encodeCommand(bytes("x")));
    push("noop");
    await nextEvent();
    assertEquals(failures.length, 1);
    assert(String(failures[0]).includes("one result per command"));
    push("noop");
    await Promise.resolve();
    assertEquals(applied, []);
  });
});
