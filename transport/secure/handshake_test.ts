// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { memoryNetwork } from "../memory/memory.ts";
import { OldHandshakeError, SecretError, secured, type SecuredOptions } from "../rpc/secret.ts";
import { type Conn, ConnResetError, UnreachableError } from "../transport.ts";
import { NEW, OLD, Wire } from "./_harness.ts";
import {
  ACCEPTED,
  CHALLENGE,
  HandshakeStream,
  newNonce,
  OLD_HANDSHAKE,
  SECRET,
  UNEXPECTED_SECRET,
  WRONG_SECRET,
} from "./handshake_stream.ts";
import { ROUTE_GUARD, RouteGuard } from "./route_guard.ts";
import { CIPHERS } from "./_harness_fuzz.ts";
import { deriveKey } from "./keys.ts";
import { NoiseHandshake } from "./noise.ts";
import { newOffer } from "./noise_handshake.ts";

type End = Partial<SecuredOptions> & { readonly tls?: { readonly rejectUnauthorized?: boolean } };

const TEXT = "a stored value", BYTES = new TextEncoder().encode(TEXT);

function pair(dialler: End = {}, acceptor: End = {}) {
  const network = memoryNetwork(), wire = new Wire();
  const refusals: string[] = [], accepted: Conn[] = [];
  const first = Promise.withResolvers<Conn>();
  const end = (addr: string, options: End) =>
    secured(
      Object.assign(wire.tap(network.transport(addr)), {
        [ROUTE_GUARD]: new RouteGuard(options.tls),
      }),
      {
        secret: OLD,
        refused: (_, message) => refusals.push(message),
        ...options,
      },
    );
  const a = end("a:1", dialler), b = end("b:1", acceptor), raw = network.transport("raw:1");
  b.serve({ packet() {}, connection: (conn) => (accepted.push(conn), first.resolve(conn)) });
  return {
    a,
    b,
    raw,
    wire,
    refusals,
    accepted,
    connect: () => Promise.all([a.dial("b:1"), first.promise]),
    [Symbol.asyncDispose]: async () =>
      void await Promise.all([a, b, raw].map((one) => one.close())),
  };
}

describe("the Noise handshake", () => {
  const off = { encryption: "off" } as const, required = { encryption: "required" } as const;
  const preferred = { encryption: "preferred" } as const;
  const choices: readonly (readonly [End, End, "noise" | "tls" | "nothing"])[] = [
    [{}, {}, "noise"],
    [preferred, preferred, "noise"],
    [off, required, "noise"],
    [off, {}, "noise"],
    [off, preferred, "nothing"],
    [off, off, "nothing"],
    [{ tls: {} }, { tls: {}, ...required }, "tls"],
    [{ tls: {} }, {}, "noise"],
    [{ tls: { rejectUnauthorized: false } }, { tls: {} }, "noise"],
  ];
  for (const [one, other, by] of choices) {
    it(`encrypts by ${by} between ${JSON.stringify([one, other])}`, async () => {
      for (const ends of [[one, other], [other, one]]) {
        await using peers = pair(...ends);
        const conns = await peers.connect();
        for (const conn of conns) await conn.write(BYTES);
        for (const conn of conns) assertEquals(await conn.read(), BYTES);
        assertEquals(peers.wire.shows(TEXT), by !== "noise");
        const counts = () => [peers.a.unencryptedConnections, peers.b.unencryptedConnections];
        assertEquals(counts(), by === "nothing" ? [1, 1] : [0, 0]);
        for (const conn of [...conns, ...conns]) conn.abort();
        assertEquals(counts(), [0, 0]);
      }
    });
  }

  it("uses ChaChaPoly only if both ends have it and one prefers it", async () => {
    await using peers = pair();
    const best = CIPHERS.at(-1)!;
    for (
      const [flags, cipher] of [
        [0, "AESGCM"],
        [1, "Deno" in globalThis ? best : "AESGCM"],
        [3, best],
      ] as const
    ) {
      const stream = new HandshakeStream(await peers.raw.dial("b:1")), offer = newOffer();
      await stream.conn.write(Uint8Array.of(SECRET, ...offer));
      const prologue = Uint8Array.of(...offer, ...(await stream.take(18)).slice(1), flags);
      const noise = new NoiseHandshake(cipher, deriveKey(OLD, "cluster"), prologue);
      await stream.conn.write(Uint8Array.of(flags, ...noise.write(new Uint8Array())));
      assertEquals((await stream.take(1))[0], ACCEPTED);
    }
  });

  it("keeps a refusal for a dialler that reads it late", async () => {
    await using peers = pair({}, { secret: undefined });
    const conn = await peers.raw.dial("b:1");
    await conn.write(Uint8Array.of(SECRET, ...newOffer()));
    for (let turns = 0; turns < 3; turns++) await nextTurn();
    assertEquals(await conn.read(), Uint8Array.of(UNEXPECTED_SECRET));
  });

  it("serves a client with any accepted secret", async () => {
    for (const secret of [OLD, NEW]) {
      await using peers = pair({ secret, isClient: true }, { acceptedSecrets: [NEW] });
      const [client, member] = await peers.connect();
      await client.write(BYTES);
      assertEquals(await member.read(), BYTES);
    }
  });

  it("sends a stranger only a nonce and a refusal, and never falls back", async () => {
    for (const stranger of [{ secret: NEW }, { protocol: "gossip" }] as const) {
      await using peers = pair(stranger);
      await assertRejects(peers.connect, SecretError, "has another secret");
      assertEquals(peers.wire.writes.map(({ length }) => length), [17, 18, 49, 1]);
    }
  });

  it("refuses a replayed handshake", async () => {
    await using peers = pair();
    await peers.connect();
    const stream = new HandshakeStream(await peers.raw.dial("b:1"));
    for (const at of [0, 2]) await stream.conn.write(peers.wire.writes[at]!);
    const response = await stream.take(19);
    assertEquals([response[0], response[18], peers.accepted.length], [CHALLENGE, WRONG_SECRET, 1]);
  });

  it("fails if any byte is altered, which covers a stripped offer and a forged 'off'", async () => {
    for (const [message, length] of [17, 18, 49, 81].entries()) {
      for (let at = 0; at < length; at++) {
        await using peers = pair({ isClient: true });
        peers.wire.alter = (bytes, index) =>
          index === message ? bytes.with(at, bytes[at]! ^ 16) : bytes;
        await assertRejects(peers.connect, UnreachableError, "b:1", `${message}, byte ${at}`);
      }
    }
  });

  it("evicts the oldest pending handshake, so that idle strangers lock no member out", async () => {
    await using peers = pair({ protocol: "raft" }, { protocol: "raft" });
    const idle: Conn[] = [];
    while (idle.length < 64) idle.push(await peers.raw.dial("b:1"));
    await peers.connect();
    await peers.a.dial("b:1");
    const writes = await Promise.allSettled(
      idle.slice(0, 2).map((conn) => conn.write(Uint8Array.of(0xce))),
    );
    assertEquals(writes.map(({ status }) => status), ["rejected", "fulfilled"]);
  });
});

describe("a peer with the HMAC handshake", () => {
  it("is refused as the dialler, and the log says to upgrade it", async () => {
    await using peers = pair();
    const stream = new HandshakeStream(await peers.raw.dial("b:1"));
    await stream.conn.write(Uint8Array.of(SECRET, ...newNonce()));
    assertEquals((await stream.take(1))[0], OLD_HANDSHAKE);
    assertMatch(peers.refusals.join(), /before 0.4.0: upgrade/);
    assertEquals(peers.accepted, []);
  });

  it("is recognized by its first byte as the acceptor, whatever the encryption", async () => {
    for (const encryption of ["preferred", "required", "off"] as const) {
      await using peers = pair({ encryption });
      peers.raw.serve({ packet() {}, connection: (conn) => conn.write(Uint8Array.of(ACCEPTED)) });
      await assertRejects(() => peers.a.dial("raw:1"), OldHandshakeError, "before 0.4.0: upgrade");
    }
  });
});

describe("an encrypted stream", () => {
  it("carries writes of any size, and then its end", async () => {
    await using peers = pair();
    const [writer, reader] = await peers.connect();
    const sent = [1, 0, 65_519, 65_520, 131_038].map((length) =>
      Uint8Array.from({ length }, (_, i) => i % 251)
    );
    const writing = Promise.all(sent.map((bytes) => writer.write(bytes))).then(() =>
      writer.close()
    );
    const received: Uint8Array[] = [];
    for (let bytes; (bytes = await reader.read());) received.push(bytes);
    await writing;
    assert(Buffer.concat(received).equals(Buffer.concat(sent)));
    assertEquals(await reader.read(), undefined);
    const { length } = peers.wire.writes;
    for (const conn of [reader, writer]) await conn.close();
    assertEquals(peers.wire.writes.length, length, "a closed stream gets no further record");
    await assertRejects(() => reader.read(), ConnResetError);
  });

  it("seals a write as one record, synchronously", async () => {
    await using peers = pair();
    const [conn] = await peers.connect();
    const writing = conn.write(BYTES);
    assertEquals(peers.wire.writes.slice(4).map(({ length }) => length), [BYTES.length + 18]);
    await writing;
  });

  const faults: Record<string, (bytes: Uint8Array, earlier: Uint8Array) => Uint8Array> = {
    altered: (bytes) => bytes.with(5, ~bytes[5]!),
    repeated: (_, earlier) => earlier,
    truncated: () => new Uint8Array(),
  };
  for (const [fault, alter] of Object.entries(faults)) {
    it(`is reset when it is ${fault}`, async () => {
      await using peers = pair();
      const [writer, reader] = await peers.connect();
      await writer.write(BYTES);
      assertEquals(await reader.read(), BYTES);
      peers.wire.alter = (bytes) => alter(bytes, peers.wire.writes[4]!);
      await writer.write(BYTES);
      await writer.close();
      await assertRejects(() => reader.read(), ConnResetError);
      await assertRejects(() => reader.read(), ConnResetError, "The connection is closed");
    });
  }
});
