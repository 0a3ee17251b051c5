// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { SimNetwork } from "../../cluster/coordination/memory/network.ts";
import { SimProcess } from "../../cluster/coordination/memory/process.ts";
import { VirtualTime } from "../../cluster/coordination/memory/virtual_time.ts";
import { StalledError } from "../liveness/monitor.ts";
import { NotServedError } from "../protocols/negotiation.ts";
import { UnreachableError } from "../transport.ts";
import { MAX_MESSAGE_BYTES } from "./encoding.ts";
import { MemberRpc } from "./member_rpc.ts";
import { jsonMethod, NoResponseError, UnsendableError } from "./method.ts";

const TIMEOUT_MS = 1_000;
const [ECHO, HANG, NOTE, OTHER] = ["echo", "hang", "note", "other"].map((name) =>
  jsonMethod(name, "data")
);

/** Two members. Each records the streams that it dials, and its writes to them. */
function pair() {
  const time = new VirtualTime();
  const network = new SimNetwork(time, () => 0.5);
  const member = (addr, peer) => {
    const process = new SimProcess(time);
    const transport = network.transport(addr, process);
    const self = {
      process,
      dialled: [],
      errors: [],
      notes: [],
      replies: [],
      timers: new Set(),
      writes: 0,
    };
    const dial = async (to) => {
      const conn = await transport.dial(to);
      const write = conn.write.bind(conn);
      conn.write = async (bytes) => (self.writes++, await self.stall, write(bytes));
      self.dialled.push(conn);
      return conn;
    };
    const setTimer = (ms, fire) => {
      const cancel = process.clock.setTimer(ms, () => (self.timers.delete(cancel), fire()));
      self.timers.add(cancel);
      return () => (self.timers.delete(cancel), cancel());
    };
    const rpc = new MemberRpc({
      addr,
      transport: { dial, serve: (handlers) => transport.serve(handlers) },
      clock: { ...process.clock, setTimer },
      defer: (act) => time.defer(act),
      timeoutMs: TIMEOUT_MS,
      onError: (error) => self.errors.push(error),
    });
    rpc.respond(ECHO, (request) => request);
    rpc.serve(HANG, (_, reply) => self.replies.push(reply));
    rpc.serve(NOTE, (note) => self.notes.push(note));
    const call = (method, request = null) => time.during(rpc.request(peer, method, request));
    return Object.assign(self, { rpc, call });
  };
  return { time, network, a: member("a:1", "b:1"), b: member("b:1", "a:1") };
}

/** Sends words as symbols. `bad` cannot be encoded, and the response to `fail` has it. */
const words = {
  write(writer, list) {
    writer.uint(list.length);
    for (const word of list) {
      if (word === "bad") throw new TypeError("a bad word");
      writer.symbol(word);
    }
  },
  read: (reader) => Array.from({ length: reader.count() }, () => reader.symbol()),
};
const WORDS = { name: "words", lane: "data", request: words, response: words };

describe("a message that cannot be sent", () => {
  const many = Array.from({ length: 1_500 }, (_, i) => `word ${i}`);
  const setUp = () => {
    const { a, b, time } = pair();
    b.rpc.respond(WORDS, (list) => list.map((word) => word === "fail" ? "bad" : word));
    return { a, b, time };
  };

  for (
    const [side, last, message] of [["a", "bad", "a bad word"], ["b", "fail", "could not handle"]]
  ) {
    it(`fails only its own call, and leaves the symbols of ${side} as its peer knows them`, async () => {
      const members = setUp(), { a } = members;
      // The first defines the method's name too, and the last overflows the table.
      for (const list of [["new"], ["x", "newer"], many]) {
        const before = a.call(ECHO, 1);
        const failing = a.call(WORDS, [...list, last]);
        const after = a.call(WORDS, ["x", ...list.toReversed(), "x"]);
        await assertRejects(() => failing, Error, message);
        assertEquals([await before, await after], [1, ["x", ...list.toReversed(), "x"]]);
      }
      assertEquals([a.dialled.length, members[side].errors.length], [1, 3]);
    });
  }

  it("may be too large", async () => {
    const { a } = setUp();
    const part = new Uint8Array(MAX_MESSAGE_BYTES + 1);
    const request = { write: (writer) => writer.bytes(part) };
    const before = a.call(ECHO, 1);
    await assertRejects(() => a.call({ ...WORDS, request }), UnsendableError, "167772160 bytes");
    assertEquals([await before, await a.call(ECHO, 2), a.dialled.length], [1, 2, 1]);
  });

  it("is dropped if it may be lost, and otherwise resets the stream", async () => {
    const { a, time } = setUp();
    const connection = a.rpc.connect("b:1", "data");
    a.rpc.notify("b:1", WORDS, ["bad"]);
    await time.advance(10);
    assertEquals([connection.isClosed, a.errors.length], [false, 1]);
    connection.call(WORDS, ["bad"]);
    assertEquals([connection.isClosed, a.errors.length], [true, 2]);
  });
});

describe("MemberRpc", () => {
  it("sends the requests of one turn in one write", async () => {
    const { a } = pair();
    await a.call(ECHO);
    a.writes = 0;
    const calls = [];
    for (let i = 0; i < 100; i++) await calls.push(a.call(ECHO, i));
    assertEquals([await Promise.all(calls), a.writes], [[...calls.keys()], 1]);
  });

  it("replaces a stalled shared stream at both ends, and reports the failure", async () => {
    const { a, b } = pair();
    const failures = [];
    for (const { rpc } of [a, b]) rpc.failureListeners.add((addr) => failures.push(addr));
    await a.call(ECHO);
    a.dialled[0].silence();
    a.rpc.connect("b:1", "data").close(new StalledError("b:1"));
    await assertRejects(() => b.call(ECHO), NoResponseError, "is disconnected");
    assertEquals([await b.call(ECHO, 1), b.dialled, failures], [1, [], ["b:1", "a:1"]]);
  });

  it("calls its own responders without a stream", async () => {
    const { time, a } = pair();
    assertEquals([await time.during(a.rpc.request("a:1", ECHO, 1)), a.dialled], [1, []]);
  });

  it("shares the data stream between both directions, and no other lane", async () => {
    const { a, b } = pair();
    for (const one of [a, b]) await one.call(ECHO);
    assertEquals([a.dialled.length, b.dialled.length], [1, 0]);
    for (const one of [a, b, a, b]) await one.call({ ...ECHO, lane: "control" });
    assertEquals([a.dialled.length, b.dialled.length], [2, 1]);
  });

  it("times out one call on a live stream, and ignores its late response", async () => {
    const { time, a, b } = pair();
    const failed = assertRejects(() => a.call(HANG), NoResponseError, "within 1000 ms");
    await time.advance(TIMEOUT_MS / 2);
    await a.call(ECHO);
    await failed;
    assertEquals(Math.round(time.nowMs), TIMEOUT_MS);
    b.replies[0].resolve("late");
    assertEquals([await a.call(ECHO, 1), a.dialled.length, a.errors], [1, 1, []]);
  });

  it("times out a call beside large messages only later, but also if they never end", async () => {
    const { time, a, b } = pair();
    const request = { write: (writer, bytes) => writer.bytes(bytes), read: () => null };
    b.rpc.serve({ ...OTHER, request }, () => {});
    const hang = async (sends) => {
      const startMs = time.nowMs;
      const send = () => a.rpc.notify("b:1", { ...OTHER, request }, new Uint8Array(2 ** 20));
      for (let i = 0; i < sends; i++) time.at(startMs + i * TIMEOUT_MS, send);
      await assertRejects(() => a.call(HANG), NoResponseError);
      return Math.round((time.nowMs - startMs) / TIMEOUT_MS);
    };
    assertEquals([await hang(1), await hang(0), await hang(20)], [3, 1, 12]);
  });

  it("replaces a stream on which nothing arrives for a timeout", async () => {
    const { a } = pair();
    await assertRejects(() => a.call(HANG), NoResponseError);
    assertEquals([await a.call(ECHO, 1), a.dialled.length], [1, 2]);
  });

  it("does not time out a peer because of a local process pause", async () => {
    const { time, a, b } = pair();
    const call = a.call(HANG);
    time.at(10, () => a.process.pause(5 * TIMEOUT_MS));
    time.at(5.1 * TIMEOUT_MS, () => b.replies[0].resolve(1));
    assertEquals(await call, 1);
  });

  it("fails only the call of an unknown method or a failing responder", async () => {
    const { a, b } = pair();
    await assertRejects(() => a.call(OTHER, "skipped"), NotServedError);
    b.rpc.respond(OTHER, () => Promise.reject(new Error()));
    await assertRejects(() => a.call(OTHER), NoResponseError, "could not handle other");
    assertEquals([await a.call(ECHO, 1), a.dialled.length], [1, 1]);
  });

  for (
    const [cause, act, errors] of [
      ["an abort", (a) => a.dialled[0].abort(), 0],
      ["a malformed message", (a) => a.dialled[0].write(new Uint8Array(8).fill(255)), 1],
      ["a notification of an unknown method", (a) => a.rpc.notify("b:1", OTHER, null), 0],
    ]
  ) {
    it(`fails the calls of both ends at once after ${cause}, and dials again`, async () => {
      const { time, a, b } = pair();
      await a.call(ECHO);
      time.at(10, () => act(a));
      await Promise.all([a, b].map((one) => assertRejects(() => one.call(HANG))));
      assert(time.nowMs < 20);
      assertEquals([await a.call(ECHO, 1), await b.call(ECHO, 2), b.errors.length], [1, 2, errors]);
    });
  }

  it("reports a request that was not delivered as unreachable", async () => {
    const { network, a } = pair();
    network.kill("b:1");
    await assertRejects(() => a.call(ECHO), UnreachableError);
  });

  it("drops notifications, but no requests, while 32 MiB are unwritten", async () => {
    const { a, b } = pair();
    const { promise, resolve } = Promise.withResolvers();
    a.stall = promise;
    const request = { write: (writer, bytes) => writer.bytes(bytes), read: () => "large" };
    b.rpc.serve({ ...OTHER, request }, (note) => b.notes.push(note));
    const bytes = new Uint8Array(2 ** 20);
    for (let i = 0; i < 40; i++) a.rpc.notify("b:1", { ...OTHER, request }, bytes);
    const call = a.call(ECHO, 1);
    resolve();
    assertEquals([await call, b.notes.splice(0).length], [1, 32]);
    a.rpc.notify("b:1", NOTE, "after");
    await a.call(ECHO);
    assertEquals(b.notes, ["after"]);
  });

  it("closes an idle stream", async () => {
    const { time, a, b } = pair();
    await a.call(ECHO);
    await time.advance(59_000);
    assertEquals([a.timers.size, b.timers.size], [1, 1]);
    await time.advance(2_000);
    assertEquals([a.timers.size, b.timers.size], [0, 0]);
  });

  it("fails all calls and leaves no timer once it is closed", async () => {
    const { time, a, b } = pair();
    time.at(10, () => a.rpc.close());
    for (const method of [HANG, ECHO]) await assertRejects(() => a.call(method), NoResponseError);
    await assertRejects(() => b.call({ ...ECHO, lane: "control" }));
    assertEquals([a.timers.size, b.timers.size, a.dialled.length], [0, 0, 1]);
  });
});
