// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertStrictEquals } from "@std/assert";
import { getEventListeners } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, it } from "node:test";
import { ClusterError } from "../../coordination/errors.ts";
import { untilAborted } from "../../../kit/scheduling/clock_waits.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { collectGarbage } from "../../../tests/support/garbage.ts";
import { Bridge } from "./bridge.ts";
import { packBatch, unpackBatch } from "./packing.ts";
import { methodOf, post, stubOf } from "./stubs.ts";

function connect(implementation, kinds = {}, options = {}) {
  const all = { ...implementation, echo: (value) => value };
  const endpoint = {
    name: "test",
    methods: Object.fromEntries(Object.keys(all).map((name) => [name, kinds[name] ?? "request"])),
  };
  const errors = [];
  const sides = [0, 1].map((i) =>
    new Bridge({
      schedule: () =>
        queueMicrotask(() =>
          post(sides[i], sides[i].take(), (batch) => sides[1 - i].receive(structuredClone(batch)))
        ),
      find: (_, name) => methodOf(endpoint, all, name),
      onError: (error) => errors.push(error),
      ...options,
    })
  );
  return { stub: stubOf(sides[0], endpoint), bridge: sides[0], errors };
}

const raise = (error) => {
  throw error;
};
const thrownBy = (promise) => promise.then(() => assert(false), (error) => error);

describe("Bridge", () => {
  it("delivers a lease as ended if it ended before its batch left", async () => {
    const { stub } = connect({ run: ({ signal }) => signal.reason });
    const lease = new AbortController();
    const reason = stub.run({ token: 1, signal: lease.signal });
    lease.abort("lapsed");
    assertEquals(await reason, "lapsed");
  });

  it("keeps no value of a pending call that it has sent", async () => {
    const { promise, resolve } = Promise.withResolvers();
    const { stub } = connect({ write: () => promise });
    const sent = new WeakRef({ text: "large" });
    const written = stub.write(sent.deref());
    // A conservative collector may still see the value on the stack at first.
    for (let turn = 0; turn < 10 && sent.deref(); turn++) await nextTurn().then(collectGarbage);
    assertEquals(sent.deref(), undefined);
    resolve(1);
    assertEquals(await written, 1);
  });

  it("keeps the order and arguments of any calls, and fails only those that cannot be cloned", async () => {
    const values = [
      undefined,
      null,
      0,
      3,
      Infinity,
      "",
      "\0\ud800",
      [0, 1],
      { token: 1 },
      Uint8Array.of(1),
      { code() {} },
    ];
    for (let seed = 1; seed <= 50; seed++) {
      const random = seeded(seed), below = (count) => Math.floor(random() * count);
      const seen = [], record = (...args) => (seen.push(args), args);
      const { stub, bridge, errors } = connect(
        { ask: record, tell: record },
        { tell: "notification" },
      );
      const calls = Array.from(
        { length: 12 },
        () => Array.from({ length: below(4) }, () => values[below(values.length)]),
      );
      const results = calls.map((args) =>
        random() < 0.5 ? stub.tell(...args) : stub.ask(...args).then(
          (result) => assertEquals(result, args),
          (error) => errors.push(error),
        )
      );
      await Promise.all([...results, stub.echo()]);
      assertEquals(seen, calls.filter((args) => !args.includes(values.at(-1))), `seed ${seed}`);
      assertEquals([errors.length + seen.length, bridge.pendingBytes], [12, 0], `seed ${seed}`);
    }
  });

  it("packs a batch without changing any item", () => {
    for (const item of [undefined, null, 0.1, NaN, Infinity, false, "", '"\ud800', [undefined]]) {
      const batch = [item, ...Array(99).fill(undefined)];
      assertEquals(unpackBatch(structuredClone(packBatch(batch))), batch);
    }
  });

  it("copies bytes at the call, and counts what is pending", async () => {
    const { stub, bridge } = connect({});
    const bytes = new Uint8Array(100).subarray(0, 1);
    const echoed = stub.echo(bytes, "x".repeat(1_000));
    assertEquals(bridge.pendingBytes, 1_400);
    bytes[0] = 1;
    assertEquals(new Uint8Array((await echoed).buffer), Uint8Array.of(0));
  });

  it("keeps the class of an error, and the identity of one that returns", async () => {
    const { stub, errors } = connect(
      {
        full: () => raise(new ClusterError("full", "no room", { outcome: "unknown" })),
        stopped: () => Promise.reject(new StoppedError("write")),
        call: (callback) => callback(),
        code: () => raise,
        raise,
      },
      { raise: "notification" },
    );
    stub.raise(new RangeError("unawaited"));
    const { reason, outcome } = await assertRejects(stub.full, ClusterError, "no room");
    assertEquals([reason, outcome, `${errors}`], ["full", "unknown", "RangeError: unawaited"]);
    await assertRejects(stub.stopped, StoppedError, "write");
    await assertRejects(stub.code, TypeError, "not plain data");
    for (
      const error of [new Error("own"), undefined, "text", {
        get name() {
          return raise(1);
        },
      }]
    ) {
      assertStrictEquals(await thrownBy(stub.call(() => raise(error))), error);
    }
  });

  it("aborts the calls that share a signal with its reason, and leaves no listener", async () => {
    const { stub } = connect({
      end() {},
      wait: ({ signal }) => untilAborted(signal).then(() => signal.throwIfAborted()),
    });
    const abort = new AbortController(), { signal } = abort;
    await stub.end({ signal });
    assertEquals(getEventListeners(signal, "abort").length, 0);
    const calls = [stub.wait({ signal }), stub.wait({ signal })];
    await stub.end({ signal });
    abort.abort(Symbol("reason"));
    assertEquals(
      await Promise.all([...calls, stub.wait({ signal })].map(thrownBy)),
      Array(3).fill(signal.reason),
    );
  });

  it("lets a lease outlast its call, but not a callback", async () => {
    const aborts = [0, 1, 2].map(() => new AbortController());
    let kept, failure;
    const { stub, bridge } = connect(
      { lease: (token, callback) => (kept ??= callback, { token, signal: aborts[token].signal }) },
      {},
      { leaseFailure: () => failure },
    );
    const leases = [await stub.lease(0, () => {}), await stub.lease(1)];
    aborts[0].abort(new Error("released"));
    await assertRejects(kept, StoppedError);
    bridge.abortLeases(failure = new Error("expired"));
    leases.push(await stub.lease(2));
    assertEquals(leases.map(({ token, signal }) => `${token} ${signal.reason.message}`), [
      "0 released",
      "1 expired",
      "2 expired",
    ]);
  });

  it("runs a stream only as far as it is read", async () => {
    const steps = [], ended = Promise.withResolvers();
    const { stub } = connect(
      {
        *count(end) {
          try {
            for (let i = 0; i !== end; i++) yield i < 5 ? steps.push(i) : raise(new RangeError());
          } finally {
            ended.resolve();
          }
        },
      },
      { count: "stream" },
    );
    for await (const count of stub.count()) if (count === 2) break;
    await ended.promise;
    assertEquals([[...steps], await Array.fromAsync(stub.count(2))], [[0, 1], [3, 4]]);
    await assertRejects(() => Array.fromAsync(stub.count()), RangeError);
  });

  it("tells the calls that may have run from those that it refuses", async () => {
    const { stub, bridge } = connect({});
    const pending = stub.echo();
    bridge.close("unknown", "refused");
    assertEquals(await Promise.all([pending, stub.echo()].map(thrownBy)), ["unknown", "refused"]);
  });
});
