// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { memoryNetwork } from "../memory/memory.ts";
import { SECRET } from "../secure/handshake_stream.ts";
import { newOffer } from "../secure/noise_handshake.ts";
import { SecretError, secured } from "./secret.ts";

function member() {
  const network = memoryNetwork();
  const refusals: string[] = [];
  const server = secured(network.transport("b:1"), {
    secret: "one",
    refused: (from) => refusals.push(from),
  });
  server.serve({ packet() {}, connection() {} });
  const peer = network.transport("a:1");
  return { peer, refusals, [Symbol.asyncDispose]: () => peer.close().then(server.close) };
}

describe("reports of refused streams", () => {
  for (const end of ["abort", "close"] as const) {
    it(`none for ${end}() at any step of the handshake`, async () => {
      await using one = member();
      for (const length of [0, 1, 17, 20]) {
        const conn = await one.peer.dial("b:1");
        if (length > 0) {
          await conn.write(Uint8Array.of(SECRET, ...newOffer(), 0, 0, 0).slice(0, length));
        }
        await (length >= 17 ? conn.read() : nextTurn());
        await conn[end]();
        await nextTurn();
      }
      assertEquals(one.refusals, []);
    });
  }

  for (const secret of ["two", undefined]) {
    it(`one for a ${secret ? "wrong" : "missing"} secret`, async () => {
      await using one = member();
      await assertRejects(
        () => secured(one.peer, { secret, refused() {} }).dial("b:1"),
        SecretError,
      );
      assertEquals(one.refusals.length, 1);
    });
  }
});

describe("several secrets", () => {
  const lists = [["a"], ["b"], ["a", "a"], ["a", "b"], ["b", "a"], ["c", "a"], ["b", "c", "a"]];

  it("connect exactly the peers that accept each other's primary, and add no byte to the stream", async () => {
    for (const own of lists) {
      for (const other of lists) {
        const network = memoryNetwork();
        let refusals = 0;
        const end = (addr: string, [secret, ...acceptedSecrets]: string[]) =>
          secured(network.transport(addr), { secret, acceptedSecrets, refused: () => refusals++ });
        await using client = end("a:1", own);
        await using server = end("b:1", other);
        server.serve({ packet() {}, connection: async (conn) => conn.write((await conn.read())!) });
        const connects = own.includes(other[0]!) && other.includes(own[0]!);
        if (connects) {
          const conn = await client.dial("b:1");
          await conn.write(Uint8Array.of(7));
          assertEquals([...(await conn.read())!], [7], `${own} dials ${other}`);
        } else await assertRejects(() => client.dial("b:1"), SecretError, "has another secret");
        assertEquals(refusals, other.includes(own[0]!) ? 0 : 1, `${own} dials ${other}`);
      }
    }
  });
});
