// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { http2 } from "../../transport/http2.ts";
import { listen } from "../../transport/server/listen.ts";
import { memoryNetwork } from "../../transport/memory/memory.ts";
import { shareTransport } from "../../transport/shared.ts";
import type { Transport } from "../../transport/transport.ts";
import type { SnapshotSink } from "../log_store.ts";
import type { Message } from "../core/message.ts";
import { entriesAfter } from "../wire/_harness_fuzz.ts";
import { bytesOf, type End, end, heartbeat, stored } from "./_harness.ts";
import { settle, VirtualClock } from "../../tests/support/virtual_clock.ts";

interface Pair {
  readonly a: End;
  readonly b: End;
  close(): Promise<void>;
}

const append = (term: number, count: number, bytes: number): Message => ({
  type: "append",
  from: "a",
  to: "b",
  term,
  prevIndex: 3,
  prevTerm: 1,
  commit: 3,
  entries: entriesAfter(3, count, bytes).map((entry) => ({ ...entry, term })),
});

function memoryPair(): Promise<Pair> {
  const network = memoryNetwork();
  const a = end({ transport: network.transport("a:1"), id: "a", address: "a:1" });
  const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1" });
  a.raft.members(new Map([["a", "a:1"], ["b", "b:1"]]));
  return Promise.resolve({
    a,
    b,
    close: async () => {
      await a.raft.close();
      await b.raft.close();
    },
  });
}

async function http2Pair(): Promise<Pair> {
  const transports = [http2(), http2()] as const;
  const listeners = await Promise.all(transports.map(({ fetch }) => listen({ fetch })));
  const [addrA, addrB] = listeners.map(({ addr }) => addr) as [string, string];
  const a = end({ transport: transports[0], id: "a", address: addrA });
  const b = end({ transport: transports[1], id: "b", address: addrB });
  a.raft.members(new Map([["a", addrA], ["b", addrB]]));
  return {
    a,
    b,
    close: async () => {
      await a.raft.close();
      await b.raft.close();
      for (const listener of listeners) await listener.close();
    },
  };
}

const kinds = [
  { name: "memory", pair: memoryPair, needed: {} },
  { name: "HTTP/2", pair: http2Pair, needed: needs("net", "sys", "env", "read") },
];

describe("raft transport, commit notifications", () => {
  it("are piggybacked on entries that follow soon", async () => {
    const network = memoryNetwork();
    const deferred: (() => void)[] = [];
    const a = end({
      transport: network.transport("a:1"),
      id: "a",
      address: "a:1",
      defer: (callback) => deferred.push(callback),
    });
    const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1" });
    a.raft.members(new Map([["a", "a:1"], ["b", "b:1"]]));
    a.raft.send(append(5, 0, 0));
    a.raft.send(append(6, 1, 1));
    a.raft.send(append(7, 0, 0));
    for (let turn = 0; turn < 2; turn++) deferred.splice(0).forEach((callback) => callback());
    await b.until((line) => line === "append 7");
    assertEquals(b.events, ["append 6", "append 7"]);
    a.raft.send(append(8, 0, 0));
    await a.raft.close();
    assertEquals(deferred.splice(0).length, 1);
    await b.raft.close();
  });
});

for (const { name, pair, needed } of kinds) {
  describe(`raft transport over ${name}`, needed, () => {
    it("delivers each lane's messages in order", async () => {
      const { a, b, close } = await pair();
      for (let term = 5; term < 25; term++) a.raft.send(append(term, 10, 300));
      await b.until((line) => line === "append 24");
      a.raft.send(heartbeat(7));
      await b.until((line) => line === "heartbeat 7");
      const appends = b.messages.filter((one) => (one as Message).type === "append");
      assertEquals(appends, Array.from({ length: 20 }, (_, i) => append(5 + i, 10, 300)));
      await close();
    });

    it("responds to a sender outside the local configuration", async () => {
      const { a, b, close } = await pair();
      a.raft.send(heartbeat(1));
      await b.until((line) => line === "heartbeat 1");
      b.raft.send({ type: "heartbeatReply", from: "b", to: "a", term: 1, round: 0 });
      await a.until((line) => line === "heartbeatReply 1");
      await close();
    });

    it("delivers large appends, and drops them while the write backlog is full", async () => {
      const { a, b, close } = await pair();
      for (let i = 0; i < 4; i++) a.raft.send(append(6 + i, 2, 2_000_000));
      await b.until((line) => line === "append 9");
      b.full = true;
      for (let i = 0; i < 4; i++) a.raft.send(append(20 + i, 2, 2_000_000));
      a.raft.send(append(30, 0, 0)); // empty appends are never dropped
      await b.until((line) => line === "append 30");
      assertEquals(b.raft.stats.appendsDropped, 4);
      assert(!b.events.includes("append 23"));
      await close();
    });

    it("lets heartbeats overtake large appends", async () => {
      const { a, b, close } = await pair();
      a.raft.send(append(5, 1, 1));
      a.raft.send(heartbeat(1));
      await b.until((line) => line === "heartbeat 1");
      await b.until((line) => line === "append 5");
      for (let i = 0; i < 10; i++) a.raft.send(append(6 + i, 1, 3_000_000));
      a.raft.send(heartbeat(2));
      await b.until((line) => line === "append 15");
      const at = (line: string) => b.events.indexOf(line);
      assert(at("heartbeat 2") >= 0 && at("heartbeat 2") < at("append 15"), b.events.join());
      await close();
    });

    it("delivers heartbeats while a snapshot's receiver is stalled", async () => {
      const { a, b, close } = await pair();
      const meta = await stored(a.snapshots, 8_000_000);
      const stuck = Promise.withResolvers<void>();
      let writes = 0;
      b.destination = async () => {
        const sink = await b.snapshots.receive(meta, { leader: "a", term: 3 });
        const slow: SnapshotSink = {
          meta,
          get offset() {
            return sink.offset;
          },
          write: async (chunk) => {
            writes++;
            await stuck.promise;
            await sink.write(chunk);
          },
          commit: (expected) => sink.commit(expected),
          abort: () => sink.abort(),
          suspend: () => sink.suspend(),
        };
        return { type: "sink", sink: slow };
      };
      const sending = a.raft.sendSnapshot(
        { type: "snapshot", from: "a", to: "b", term: 3, meta },
        (offset) => a.snapshots.read(meta.id, { offset }),
      );
      // The snapshot stops at its window, so heartbeats must keep arriving.
      for (let term = 1; term <= 50; term++) {
        a.raft.send(heartbeat(term));
        await b.until((line) => line === `heartbeat ${term}`);
      }
      assertEquals(writes, 1);
      assert(a.raft.stats.snapshotBytesSent <= 512 * 1024);
      stuck.resolve();
      await sending;
      assertEquals(await bytesOf(b.snapshots, meta.id), await bytesOf(a.snapshots, meta.id));
      await close();
    });

    it("forwards proposals and their rejections", async () => {
      const { a, b, close } = await pair();
      a.raft.forward("b", { type: "propose", request: 3, data: Uint8Array.of(1, 2, 3) });
      await b.until((line) => line === "propose 3 from a");
      b.raft.forward("a", { type: "proposeReply", request: 3, reason: "notLeader", leader: "" });
      await a.until((line) => line === "proposeReply 3 from b");
      await close();
    });

    it("resumes an interrupted snapshot transfer", async () => {
      const { a, b, close } = await pair();
      const meta = await stored(a.snapshots, 1_234_567);
      const message = { type: "snapshot", from: "a", to: "b", term: 3, meta } as const;
      b.destination = async () => {
        const sink = await b.snapshots.receive(meta, { leader: "a", term: 3 });
        const full: SnapshotSink = {
          meta,
          get offset() {
            return sink.offset;
          },
          write: (chunk) =>
            sink.offset >= 500_000
              ? Promise.reject(new Error("the disk is full for a moment"))
              : sink.write(chunk),
          commit: (expected) => sink.commit(expected),
          abort: () => sink.abort(),
          suspend: () => sink.suspend(),
        };
        return { type: "sink", sink: full };
      };
      const failure = await assertRejects(() =>
        a.raft.sendSnapshot(message, (offset) => a.snapshots.read(meta.id, { offset }))
      );
      assert(String(failure).includes("full for a moment"));
      b.destination = undefined;
      const offsets: number[] = [];
      await a.raft.sendSnapshot(message, (offset) => {
        offsets.push(offset);
        return a.snapshots.read(meta.id, { offset });
      });
      assertEquals(offsets.length, 2, "the transfer resumed");
      assert(offsets[1]! >= 500_000);
      assertEquals(await bytesOf(b.snapshots, meta.id), await bytesOf(a.snapshots, meta.id));
      assertEquals(b.events.filter((line) => line === `taken ${meta.id}`).length, 1);
      await close();
    });

    it("reports why a snapshot was rejected", async () => {
      const { a, b, close } = await pair();
      const meta = await stored(a.snapshots, 1_000);
      b.destination = () => Promise.resolve({ type: "refused", detail: "not now" });
      const error = await assertRejects(() =>
        a.raft.sendSnapshot(
          { type: "snapshot", from: "a", to: "b", term: 3, meta },
          (offset) => a.snapshots.read(meta.id, { offset }),
        )
      );
      assert(String(error).includes("not now"));
      await close();
    });
  });
}

describe("raft transport handshakes", () => {
  const handshake = async (over: { cluster?: string; id?: string }) => {
    const network = memoryNetwork();
    const a = end({ transport: network.transport("a:1"), id: "a", address: "a:1" });
    const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1", ...over });
    a.raft.members(new Map([["b", "b:1"]]));
    a.raft.send(heartbeat(1));
    const senderEvent = await a.until((line) => line.startsWith("refused"));
    await a.until((line) => line === "unreachable b");
    const receiverEvent = await b.until((line) => line.startsWith("refused"));
    assertEquals(b.messages, []);
    await a.raft.close();
    await b.raft.close();
    return { senderEvent, receiverEvent };
  };

  it("reject another cluster", async () => {
    const { senderEvent, receiverEvent } = await handshake({ cluster: "prod" });
    assertEquals(senderEvent, "refused cluster This is cluster 'prod', not 'test'");
    assertEquals(receiverEvent, "refused hello a at a:1: This is cluster 'prod', not 'test'");
  });

  it("reject a wrong receiver ID", async () => {
    const { senderEvent } = await handshake({ id: "c" });
    assertEquals(senderEvent, "refused wrongNode This is node 'c', not 'b'");
  });

  it("reject another protocol", async () => {
    const network = memoryNetwork();
    const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1" });
    const peer = network.transport("x:1");
    const conn = await peer.dial("b:1");
    await conn.write(new TextEncoder().encode("GET / HTTP/1.1\r\n\r\n"));
    await b.until((line) => line.startsWith("refused decode"));
    await b.raft.close();
    await peer.close();
  });
});

describe("raft transport queues", () => {
  it("drop the newest frames on overflow and report the peer as unreachable", async () => {
    const network = memoryNetwork();
    const a = end({
      transport: network.transport("a:1"),
      id: "a",
      address: "a:1",
      limits: { maxAppendBytes: 10_000 },
    });
    network.hold("b:1");
    a.raft.members(new Map([["b", "b:1"]]));
    for (let i = 0; i < 8; i++) a.raft.send(append(6 + i, 1, 3_000));
    await a.until((line) => line === "unreachable b");
    const { queuedBytes, framesDropped } = a.raft.stats;
    assert(queuedBytes <= 10_000);
    assertEquals(framesDropped, 5);
    network.release("b:1");
    await a.raft.close();
  });

  it("evict the oldest non-member at the peer limit", async () => {
    const network = memoryNetwork();
    const a = end({ transport: network.transport("a:1"), id: "a", address: "a:1" });
    network.hold("b:1");
    const names = Array.from({ length: 1_100 }, (_, i) => `b${i}`);
    a.raft.members(new Map(names.map((name) => [name, "b:1"])));
    a.raft.members(new Map([["b0", "b:1"]]));
    for (const to of names.slice(0, 2)) a.raft.send({ ...heartbeat(1), to });
    const { queuedBytes } = a.raft.stats;
    a.raft.send({ ...heartbeat(1), to: "one more" });
    await a.until((line) => line === "unreachable one more");
    assertEquals(a.raft.stats.queuedBytes, queuedBytes / 2);
    await a.raft.close();
  });

  it("reconnect to a member that returns", async () => {
    const network = memoryNetwork();
    const limits = { minBackoffMs: 1, maxBackoffMs: 2 };
    const a = end({ transport: network.transport("a:1"), id: "a", address: "a:1", limits });
    a.raft.members(new Map([["b", "b:1"]]));
    await a.until((line) => line === "unreachable b");
    const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1" });
    let term = 0;
    const beat = setInterval(() => a.raft.send(heartbeat(++term)), 1);
    await b.until((line) => line.startsWith("heartbeat"));
    clearInterval(beat);
    await a.raft.close();
    await b.raft.close();
  });

  it("close a removed member's streams, which a dead host never would", async () => {
    const network = memoryNetwork();
    const clock = new VirtualClock();
    const a = end({ transport: network.transport("a:1"), id: "a", address: "a:1" });
    const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1", clock });
    const members = new Map([["a", "a:1"], ["b", "b:1"]]);
    a.raft.members(members);
    b.raft.members(members);
    a.raft.send(heartbeat(1));
    a.raft.send(append(2, 1, 1));
    await b.until((line) => line === "heartbeat 1");
    await b.until((line) => line === "append 2");

    members.delete("a");
    b.raft.members(members);
    await settle();
    assertEquals(b.raft.stats.streamsAccepted, 2); // kept open to replicate the removal
    await clock.advance(30_000);
    await settle();
    assertEquals(b.raft.stats.streamsAccepted, 0);
    await a.raft.close();
    await b.raft.close();
  });

  it("report a peer that closed its stream as unreachable", async () => {
    const { a, b, close } = await memoryPair();
    a.raft.send(heartbeat(1));
    await b.until((line) => line === "heartbeat 1");
    await b.raft.close();
    await a.until((line) => line === "unreachable b");
    await close();
  });
});

describe("a shared transport", () => {
  const check = async (pair: readonly [Transport, string, Transport, string]) => {
    const [one, addrA, two, addrB] = pair;
    const [sharedA, sharedB] = [shareTransport(one), shareTransport(two)];
    const gossiped = Promise.withResolvers<Uint8Array | undefined>();
    const packet = Promise.withResolvers<Uint8Array>();
    sharedB.gossip.serve({
      packet: (bytes) => packet.resolve(bytes),
      connection: async (conn) => gossiped.resolve(await conn.read()),
    });
    const a = end({ transport: sharedA.raft, id: "a", address: addrA });
    const b = end({ transport: sharedB.raft, id: "b", address: addrB });
    a.raft.members(new Map([["b", addrB]]));
    a.raft.send(heartbeat(4));
    await b.until((line) => line === "heartbeat 4");
    const conn = await sharedA.gossip.dial(addrB);
    await conn.write(Uint8Array.of(6, 1, 2));
    assertEquals(await gossiped.promise, Uint8Array.of(6, 1, 2));
    sharedA.gossip.send(addrB, Uint8Array.of(9));
    assertEquals(await packet.promise, Uint8Array.of(9));
    conn.abort();
    await sharedA.gossip.close();
    a.raft.send(heartbeat(5)); // closing gossip leaves Raft's half open
    await b.until((line) => line === "heartbeat 5");
    await a.raft.close();
    await b.raft.close();
    await sharedB.gossip.close();
    await assertRejects(() => one.dial(addrB));
  };

  it("serves gossip and raft over memory", async () => {
    const network = memoryNetwork();
    await check([network.transport("a:1"), "a:1", network.transport("b:1"), "b:1"]);
  });

  it("serves both over HTTP/2 on one port", needs("net", "sys", "env", "read"), async () => {
    const transports = [http2(), http2()] as const;
    const listeners = await Promise.all(transports.map(({ fetch }) => listen({ fetch })));
    await check([transports[0], listeners[0]!.addr, transports[1], listeners[1]!.addr]);
    for (const listener of listeners) await listener.close();
  });
});
