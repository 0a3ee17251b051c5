// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { fuzzInput } from "../../gossip/swim/wire/_harness_fuzz.ts";
import { needs } from "../../tests/_needs.ts";
import { http2 } from "../../transport/http2.ts";
import { listen } from "../../transport/server/listen.ts";
import type { Conn } from "../../transport/transport.ts";
import { Journal, line } from "../node/_harness_nodes.ts";
import type { Message } from "../core/message.ts";
import { RaftNode } from "../node/raft_node.ts";
import { MemorySnapshotStore } from "../snapshot/memory_snapshot_store.ts";
import { encodeCommand } from "../driver/command.ts";
import { MemoryLogStore } from "../wal/memory_log_store.ts";
import { frameOf, MESSAGES, wireBytes } from "../wire/_harness_fuzz.ts";
import { writeU32 } from "../../kit/pure/little_endian.ts";
import { decodeHelloReply, encodeHello, type Hello } from "../wire/hello.ts";
import { encodeMessage } from "../wire/messages_codec.ts";
import { emptyConfig } from "../core/group/config.ts";
import type { RaftTransportLimits } from "./raft_transport.ts";
import { encodeForwarded } from "../wire/proposal_codec.ts";
import {
  decodeSnapshotReply,
  encodeSnapshotBegin,
  encodeSnapshotChunk,
} from "../wire/snapshot_codec.ts";
import { heartbeat } from "./_harness.ts";
import { FrameReader } from "./frames.ts";
import { seeded } from "../../kit/pure/_harness_seeded.ts";

const HELLO: Hello = {
  versions: [1, 1],
  lane: "control",
  cluster: "test",
  from: "a",
  to: "b",
  address: "127.0.0.1:1",
  storage: "",
  bootstrapChecksum: 0,
  memberAsOf: 0,
};

/** Creates a single-node group over HTTP/2 and a client that sends it malformed traffic. */
async function setUp(transportLimits: RaftTransportLimits = {}) {
  const transport = http2();
  const listener = await listen({ fetch: transport.fetch });
  const journal = new Journal();
  const node = await RaftNode.open<number>({
    id: "b",
    clusterName: "test",
    address: listener.addr,
    transport,
    log: new MemoryLogStore(),
    snapshots: new MemorySnapshotStore(),
    stateMachine: journal,
    bootstrap: [{ id: "b", address: listener.addr }],
    heartbeatIntervalMs: 30,
    electionTimeoutMs: 100,
    maxCommandBytes: 10_000,
    transportLimits,
  });
  for await (const { role } of node.watch()) if (role === "leader") break;
  const hostile = http2();
  /** Opens a stream and completes the handshake. */
  const stream = async (over: Partial<Hello> = {}): Promise<Conn> => {
    const conn = await hostile.dial(listener.addr);
    await conn.write(encodeHello({ ...HELLO, lane: "append", ...over }));
    const reply = await new FrameReader(conn).next();
    assertEquals(decodeHelloReply(reply!).ok, true);
    return conn;
  };
  /** Resolves once the node has counted `times` rejections with this reason. */
  const refused = (reason: string, times: number) => {
    const count = () => node.stats.refused[reason] ?? 0;
    return new Promise<void>((resolve) => {
      const check = () => {
        if (count() < times) return;
        node.events.removeEventListener("refused", check);
        resolve();
      };
      node.events.addEventListener("refused", check);
      check();
    });
  };
  return {
    node,
    stream,
    refused,
    hostile,
    addr: listener.addr,
    close: async () => {
      const { term } = node.status;
      const { result } = await node.propose(line("unharmed"));
      assertEquals([result, node.status.role, node.status.term], [1, "leader", term]);
      await hostile.close();
      await node.close();
      await listener.close();
    },
  };
}

/** Whether the peer has closed the stream. */
async function ended(conn: Conn): Promise<boolean> {
  try {
    return await conn.read() === undefined;
  } catch {
    return true;
  }
}

const good = MESSAGES.map((message) => wireBytes(encodeMessage(message)));

/** Returns a heartbeat frame modified by `change`. */
function broken(change: (bytes: Uint8Array) => void): Uint8Array {
  const bytes = wireBytes(encodeMessage(heartbeat(3)));
  change(bytes);
  return bytes;
}

describe("a Raft stream from a misbehaving peer", needs("net", "sys", "env", "read"), () => {
  it("is closed and counted on a malformed frame, without harming the node", async () => {
    const { stream, refused, close } = await setUp();
    const random = seeded(20_261);
    const isFrame = (bytes: Uint8Array) => {
      try {
        return frameOf(bytes) !== undefined;
      } catch {
        return false;
      }
    };
    const frames: Uint8Array[] = [];
    while (frames.length < 40) {
      const bytes = fuzzInput(good, random);
      // The filler sent below completes a truncated frame with invalid bytes.
      if (bytes.length > 0 && !isFrame(bytes)) frames.push(bytes);
    }
    let times = 0;
    const filler = new Uint8Array(70_000).fill(0x11);
    for (const bytes of frames) {
      const conn = await stream();
      conn.write(bytes).catch(() => {});
      conn.write(filler).catch(() => {});
      conn.close().catch(() => {});
      await ended(conn);
      times++;
      conn.abort();
    }
    assertEquals(times, 40);
    // Frames longer than the filler count as reset streams, not as decode errors.
    const conn = await stream();
    await conn.write(broken((bytes) => bytes[19]! ^= 1));
    await refused("decode", 20);
    assert(await ended(conn));
    await close();
  });

  it("is closed on a frame with a wrong version, type, lane or length", async () => {
    const { stream, refused, close } = await setUp();
    const faults: readonly Uint8Array[] = [
      broken((bytes) => bytes[0] = 0x50),
      broken((bytes) => bytes[1] = 9),
      broken((bytes) => bytes[2] = 99),
      broken((bytes) => bytes[3] = 0xff),
      broken((bytes) => writeU32(bytes, 4, 0xffff_ffff)),
      broken((bytes) => writeU32(bytes, 8, 0xffff_ffff)),
      encodeHello(HELLO),
    ];
    for (let i = 0; i < faults.length; i++) {
      const conn = await stream();
      await conn.write(faults[i]!);
      await refused("decode", i + 1);
      assert(await ended(conn), `fault ${i}`);
    }
    const snapshot = await stream({ lane: "control" });
    await snapshot.write(good[11]!); // a snapshot message on the control lane
    await refused("stream", 1);
    assert(await ended(snapshot));
    await close();
  });

  it("stays open after a well-formed but invalid message, which is counted", async () => {
    const { stream, refused, node, close } = await setUp();
    const conn = await stream();
    const { term } = node.status;
    const impossible: readonly Message[] = [
      heartbeat(0),
      heartbeat(2 ** 53 - 1),
      heartbeat(2 ** 52 + 1),
      {
        type: "vote",
        from: "a",
        to: "b",
        term: 5,
        lastIndex: 1,
        lastTerm: 6,
        preVote: false,
        transfer: false,
      },
      {
        type: "append",
        from: "a",
        to: "b",
        term: 5,
        prevIndex: 2 ** 53 - 1,
        prevTerm: 6,
        commit: 0,
        entries: [],
      },
      {
        type: "append",
        from: "a",
        to: "b",
        term: 5,
        prevIndex: 0,
        prevTerm: 3,
        commit: 0,
        entries: [],
      },
    ];
    for (const message of impossible) await conn.write(wireBytes(encodeMessage(message)));
    await conn.write(
      wireBytes(encodeForwarded({ type: "propose", request: 1, data: Uint8Array.of(0, 1) }, 1)),
    );
    const command = encodeCommand(line("from a non-member"), { client: "x", sequence: 1 });
    await conn.write(wireBytes(encodeForwarded({ type: "propose", request: 2, data: command }, 1)));
    await refused("forwarded", 2); // one has no session, and the other is from a non-member
    assertEquals(node.stats.refused, { malformed: impossible.length, forwarded: 2 });
    assertEquals(node.status.term, term);
    assertEquals(node.stats.transport.streamsAccepted, 1);
    conn.abort();
    await close();
  });

  it("replaces the peer's previous stream, and counts toward maxStreams", async () => {
    const { stream, hostile, addr, refused, close } = await setUp({ maxStreams: 2 });
    const first = await stream();
    const second = await stream();
    assert(await ended(first));
    const third = await stream({ lane: "control" });
    const fourth = await hostile.dial(addr);
    await fourth.write(encodeHello({ ...HELLO, from: "c" }));
    const reply = decodeHelloReply((await new FrameReader(fourth).next())!);
    assertEquals(!reply.ok && reply.reason, "busy");
    await refused("hello", 1);
    for (const conn of [second, third, fourth]) conn.abort();
    await close();
  });

  it("is rejected when a snapshot exceeds its announced size or stalls", async () => {
    const { stream, refused, close } = await setUp({ snapshotSilenceTimeoutMs: 50 });
    const config = { ...emptyConfig, voters: ["b"], addresses: [["b", "b:1"]] as const };
    const meta = { index: 900, term: 1, id: "s", config, configIndex: 1 };
    const message = { type: "snapshot", from: "a", to: "b", term: 1, meta } as const;
    for (const bytes of [new Uint8Array(11), undefined]) {
      const conn = await stream({ lane: "snapshot" });
      const begin = { message, sizeBytes: 10, sha256: new Uint8Array(32) };
      await conn.write(encodeSnapshotBegin(begin, 1));
      if (bytes !== undefined) await conn.write(wireBytes(encodeSnapshotChunk(bytes, 1)));
      const replies = new FrameReader(conn);
      const responses = [];
      for (let frame; (frame = await replies.next()) !== undefined;) {
        responses.push(decodeSnapshotReply(frame, 1));
      }
      assertEquals(responses.map(({ type }) => type), ["continue", "refused"]);
      if (bytes !== undefined) {
        assert(
          responses[1]!.type === "refused" &&
            responses[1]!.detail.includes("more than it announced"),
        );
      }
    }
    await refused("snapshot", 2);
    await close();
  });

  it("is rejected in the handshake for a wrong cluster, node or version", async () => {
    const { node, hostile, addr, refused, close } = await setUp();
    const attempts = [
      { cluster: "prod" },
      { to: "c" },
      { from: "b" },
      { versions: [7, 9] as const },
    ];
    for (let i = 0; i < attempts.length; i++) {
      const conn = await hostile.dial(addr);
      await conn.write(encodeHello({ ...HELLO, ...attempts[i] }));
      await conn.write(wireBytes(encodeMessage(heartbeat(99))));
      const reply = decodeHelloReply((await new FrameReader(conn).next())!);
      assertEquals(reply.ok, false);
      await refused("hello", i + 1);
      assert(await ended(conn));
    }
    assertEquals(node.stats.transport.framesReceived, 0);
    await close();
  });
});
