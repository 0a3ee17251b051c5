// @ts-nocheck: test code
import { describe, it } from "node:test";
import { Journal, line } from "../raft/node/_harness_nodes.ts";
import { RaftNode } from "../raft/node/raft_node.ts";
import { MemorySnapshotStore } from "../raft/snapshot/memory_snapshot_store.ts";
import { MemoryLogStore } from "../raft/wal/memory_log_store.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { transportConformance } from "./tests/_conformance.ts";
import { http2Fixture } from "./tests/_harness.ts";
import { faulty } from "./faulty.ts";
import { listen } from "./server/listen.ts";
import { until } from "./tests/_harness_conformance.ts";
import { memoryNetwork } from "./memory/memory.ts";
import {
  type Conn,
  ConnResetError,
  type TransportHandlers,
  UnreachableError,
} from "./transport.ts";
import { seeded } from "../kit/pure/_harness_seeded.ts";

const deviations = {
  "send() keeps the order per destination": "delayed packets overtake each other",
  "send() with replaces overwrites the queued packet in place":
    "only packets in the inner queue can be replaced",
  "send() drops the oldest of 1001 packets to a stalled peer without blocking others":
    "packets are delayed before they reach the bounded queue",
  "packet() gives the receiver ownership of the bytes": "expects an order",
};

transportConformance("memory, delayed up to 3 ms", {
  create: () => {
    const network = memoryNetwork();
    const a = faulty(network.transport("a:1"), { random: seeded(1), delayMs: 3 });
    const b = faulty(network.transport("b:1"), { random: seeded(2), delayMs: 3 });
    network.hold("c:1");
    return Promise.resolve({
      a,
      b,
      addrB: "b:1",
      unusedAddr: "nobody:1",
      hanging: "c:1",
      close: async () => {
        await a.close();
        await b.close();
      },
    });
  },
  deviations,
});

transportConformance("http2, delayed up to 3 ms", {
  permissions: ["net"],
  create: () => {
    let seed = 3;
    return http2Fixture(
      listen,
      (transport) => faulty(transport, { random: seeded(seed++), delayMs: 3 }),
    );
  },
  deviations,
});

const quiet: TransportHandlers = { packet: () => {}, connection: () => {} };

function pair(options: Omit<Parameters<typeof faulty>[1], "random">) {
  const network = memoryNetwork();
  const a = faulty(network.transport("a:1"), { random: seeded(7), ...options });
  const b = network.transport("b:1");
  return { a, b };
}

describe("faulty", () => {
  it("drop loses the given share, the same packets for the same seed", async () => {
    const runs: number[][] = [];
    for (let run = 0; run < 2; run++) {
      const { a, b } = pair({ drop: 0.3 });
      const received: number[] = [];
      b.serve({ ...quiet, packet: (bytes) => received.push(bytes[0]! * 256 + bytes[1]!) });
      for (let i = 0; i < 1_000; i++) a.send("b:1", Uint8Array.of(i >> 8, i & 255));
      await Promise.resolve();
      assertEquals(received.length + a.stats.packetsDropped, 1_000);
      // Four standard deviations of a binomial with n = 1000, p = 0.3.
      assert(Math.abs(received.length - 700) < 58, `${received.length} arrived`);
      runs.push(received);
      await a.close();
      await b.close();
    }
    assertEquals(runs[0], runs[1]);
  });

  it("duplicate sends twice", async () => {
    const { a, b } = pair({ duplicate: 1 });
    const received: number[] = [];
    b.serve({ ...quiet, packet: (bytes) => received.push(bytes[0]!) });
    a.send("b:1", Uint8Array.of(1));
    a.send("b:1", Uint8Array.of(2));
    await Promise.resolve();
    assertEquals(received, [1, 1, 2, 2]);
    await a.close();
    await b.close();
  });

  it("refuse fails dials, reset fails writes on both ends", async () => {
    const refused = pair({ refuse: 1 });
    refused.b.serve(quiet);
    await assertRejects(() => refused.a.dial("b:1"), UnreachableError);
    await refused.a.close();

    const { a, b } = pair({ reset: 1 });
    const accepted = Promise.withResolvers<Parameters<TransportHandlers["connection"]>[0]>();
    b.serve({ ...quiet, connection: accepted.resolve });
    const conn = await a.dial("b:1");
    await assertRejects(() => conn.write(Uint8Array.of(1)), ConnResetError);
    await assertRejects(async () => (await accepted.promise).read(), ConnResetError);
    await a.close();
    await b.close();
  });

  it("unreachable creates and heals a network partition", async () => {
    let isPartitioned = true;
    const { a, b } = pair({ unreachable: (to) => isPartitioned && to === "b:1" });
    const received: number[] = [];
    b.serve({ ...quiet, packet: (bytes) => received.push(bytes[0]!) });
    a.send("b:1", Uint8Array.of(1));
    await assertRejects(() => a.dial("b:1"), UnreachableError);
    isPartitioned = false;
    a.send("b:1", Uint8Array.of(2));
    await Promise.resolve();
    assertEquals(received, [2]);
    await (await a.dial("b:1")).close();
    await a.close();
    await b.close();
  });

  it("unreachable resets open connections, whichever end writes", async () => {
    for (const writesDialler of [true, false]) {
      let isCut = false;
      const { a, b } = pair({ unreachable: () => isCut });
      const accepted = Promise.withResolvers<Conn>();
      b.serve({ ...quiet, connection: accepted.resolve });
      const dialled = await a.dial("b:1");
      const other = await accepted.promise;
      const [from, to] = writesDialler ? [dialled, other] : [other, dialled];
      await from.write(Uint8Array.of(1));
      assertEquals(await to.read(), Uint8Array.of(1));
      isCut = true;
      const reading = assertRejects(() => to.read(), ConnResetError);
      await from.write(Uint8Array.of(2)).catch(() => {});
      await reading;
      await a.close();
      await b.close();
    }
  });

  it("a partitioned leader commits nothing while the majority makes progress", async () => {
    const network = memoryNetwork();
    let cutOff = "";
    const ids = ["a", "b", "c"];
    const bootstrap = ids.map((id) => ({ id, address: `${id}:1` }));
    const nodes = await Promise.all(bootstrap.map(({ id, address }) =>
      RaftNode.open<number>({
        id,
        address,
        bootstrap,
        clusterName: "test",
        transport: faulty(network.transport(address), {
          random: () => 0.5,
          unreachable: (to) => cutOff !== "" && (address === cutOff || to === cutOff),
        }),
        log: new MemoryLogStore(),
        snapshots: new MemorySnapshotStore(),
        stateMachine: new Journal(),
        heartbeatIntervalMs: 20,
        electionTimeoutMs: 200,
      })
    ));
    const leader = (among: typeof nodes) => among.find(({ status }) => status.role === "leader");
    await until(() => leader(nodes) !== undefined);
    const first = leader(nodes)!;
    await first.propose(line("x"));
    cutOff = `${first.id}:1`;
    await assertRejects(() => first.propose(line("lost"), { timeoutMs: 1_000 }));
    const rest = nodes.filter((node) => node !== first);
    await until(() => leader(rest) !== undefined);
    await leader(rest)!.propose(line("y"));
    for (const node of nodes) await node.close();
  });

  it("close() drops delayed packets", async () => {
    const { a, b } = pair({ delayMs: 60_000 });
    b.serve(quiet);
    a.send("b:1", Uint8Array.of(1));
    const dialling = assertRejects(() => a.dial("b:1"), UnreachableError);
    await a.close();
    await dialling;
    assertEquals(a.stats.packetsDropped, 1);
    await b.close();
  });

  it("rejects options out of range", () => {
    const transport = memoryNetwork().transport("a:1");
    assertThrows(() => faulty(transport, { random: Math.random, drop: 2 }), RangeError, "'drop'");
    assertThrows(
      () => faulty(transport, { random: Math.random, delayMs: -1 }),
      RangeError,
      "'delayMs'",
    );
  });
});
