// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { systemClock } from "../../../kit/clock.ts";
import { memoryNetwork } from "../../memory/memory.ts";
import { type Transport, UnreachableError } from "../../transport.ts";
import { NoResponseError } from "../method.ts";
import { JsonRpc } from "./json_rpc.ts";
import { frameOfText, Frames } from "./frames.ts";
import { SecretError, secured } from "../secret.ts";

function member(transport: Transport, respond: (request: unknown) => Promise<unknown>): JsonRpc {
  const rpc = new JsonRpc({ transport, clock: systemClock(), handle: respond });
  transport.serve({ packet: () => {}, connection: (conn) => void rpc.serve(conn) });
  return rpc;
}

const limits = { timeoutMs: 60_000 };

describe("Frames", () => {
  it("decodes values at any chunk boundaries", async () => {
    await fc.assert(fc.property(fc.array(fc.jsonValue()), fc.array(fc.nat(30)), (values, cuts) => {
      const frames = values.map((value, id) => frameOfText(id, JSON.stringify(value) ?? ""));
      const bytes = Uint8Array.from(frames.flatMap((frame) => [...frame]));
      const reader = new Frames();
      const read: unknown[] = [];
      for (let at = 0; at < bytes.length;) {
        const end = at + 1 + (cuts.shift() ?? 1_000);
        read.push(...reader.push(bytes.subarray(at, end)).map(({ value }) => value));
        at = end;
      }
      assertEquals(JSON.stringify(read), JSON.stringify(values));
    }));
  });

  it("rejects an oversized value before its payload arrives", () => {
    const header = new Uint8Array(8).fill(255);
    let refused = false;
    try {
      new Frames().push(header);
    } catch (error) {
      refused = error instanceof RangeError;
    }
    assert(refused);
  });
});

describe("JsonRpc", () => {
  it("matches responses to requests in any order", async () => {
    const network = memoryNetwork();
    const gates = [Promise.withResolvers<void>(), Promise.withResolvers<void>()] as const;
    const a = member(network.transport("a:1"), () => Promise.resolve("a"));
    const b = member(network.transport("b:1"), async (request) => {
      await gates[request as 0 | 1].promise;
      return { to: request };
    });
    const responses = [a.request("b:1", 0, limits), a.request("b:1", 1, limits)];
    gates[1].resolve();
    assertEquals(await responses[1], { to: 1 });
    gates[0].resolve();
    assertEquals(await responses[0], { to: 0 });
    assertEquals(await b.request("a:1", null, limits), "a");
    a.close();
    b.close();
  });

  it("distinguishes an unreachable address from a failed handler, and dials again", async () => {
    const network = memoryNetwork();
    const a = member(network.transport("a:1"), () => Promise.resolve(1));
    await assertRejects(() => a.request("b:1", 0, limits), UnreachableError);
    const b = member(network.transport("b:1"), () => Promise.reject(new Error("no")));
    await assertRejects(() => a.request("b:1", 0, limits), NoResponseError);
    b.close();
    await assertRejects(() => a.request("b:1", 0, limits), NoResponseError);
    a.close();
  });

  it("a malformed frame resets only its stream", async () => {
    const network = memoryNetwork();
    const a = network.transport("a:1");
    const b = member(network.transport("b:1"), () => Promise.resolve(1));
    const conn = await a.dial("b:1");
    await conn.write(new Uint8Array(64).fill(255));
    await assertRejects(async () => {
      while (await conn.read() !== undefined); // it is reset
      throw new Error("ended");
    });
    const c = member(network.transport("c:1"), () => Promise.resolve(1));
    assertEquals(await c.request("b:1", 0, limits), 1);
    b.close();
    c.close();
  });
});

describe("secured()", () => {
  const cases = [
    ["equal secrets", "one", "one", true],
    ["no secrets", undefined, undefined, true],
    ["different secrets", "one", "two", false],
    ["only the server has a secret", undefined, "one", false],
    ["only the client has a secret", "one", undefined, false],
  ] as const;
  for (const [what, own, other, opens] of cases) {
    it(`${what}: ${opens ? "opens" : "refuses, and says why"}`, async () => {
      const network = memoryNetwork();
      const refusals: string[] = [];
      const refused = (from: string) => refusals.push(from);
      const a = secured(network.transport("a:1"), { secret: own, refused });
      const b = secured(network.transport("b:1"), { secret: other, refused });
      let reached = false;
      b.serve({
        packet: () => {},
        connection: async (conn) => {
          reached = true;
          for (let bytes = await conn.read(); bytes; bytes = await conn.read()) {
            await conn.write(bytes);
          }
        },
      });
      if (opens) {
        const conn = await a.dial("b:1");
        await conn.write(Uint8Array.of(1, 2, 3));
        assertEquals(await conn.read(), Uint8Array.of(1, 2, 3));
      } else {
        const error = await assertRejects(() => a.dial("b:1"), SecretError) as Error;
        assert(/secret/.test(error.message), error.message);
      }
      assertEquals(reached, opens);
      await a.close();
      await b.close();
    });
  }
});
