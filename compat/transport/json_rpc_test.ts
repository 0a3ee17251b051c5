import { assert, assertEquals, assertRejects } from "@std/assert";
import fc from "fast-check";
import { describe, it } from "node:test";
import { systemClock } from "../../kit/clock.ts";
import { memoryNetwork } from "../../transport/memory.ts";
import { type Transport, UnreachableError } from "../../transport/transport.ts";
import { NoResponseError } from "../../transport/rpc/method.ts";
import { JsonRpc } from "./json_rpc.ts";
import { frameOf, Frames } from "./frames.ts";
import { SecretError, secured } from "../../transport/rpc/secret.ts";

function member(transport: Transport, answer: (question: unknown) => Promise<unknown>): JsonRpc {
  const asking = new JsonRpc({ transport, clock: systemClock(), handle: answer });
  transport.serve({ packet: () => {}, connection: (conn) => void asking.serve(conn) });
  return asking;
}

const limits = { timeoutMs: 60_000 };

describe("Frames", () => {
  it("gives values back, wherever the bytes are cut", () => {
    fc.assert(fc.property(fc.array(fc.jsonValue()), fc.array(fc.nat(30)), (values, cuts) => {
      const frames = values.map((value, id) => frameOf(id, value));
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

  it("refuses a value that is too long before its bytes come", () => {
    const head = new Uint8Array(8).fill(255);
    let refused = false;
    try {
      new Frames().push(head);
    } catch (error) {
      refused = error instanceof RangeError;
    }
    assert(refused);
  });
});

describe("Asking", () => {
  it("answers come to whom they are meant for, in any order", async () => {
    const network = memoryNetwork();
    const gates = [Promise.withResolvers<void>(), Promise.withResolvers<void>()] as const;
    const a = member(network.transport("a:1"), () => Promise.resolve("a"));
    const b = member(network.transport("b:1"), async (question) => {
      await gates[question as 0 | 1].promise;
      return { to: question };
    });
    const answers = [a.request("b:1", 0, limits), a.request("b:1", 1, limits)];
    gates[1].resolve();
    assertEquals(await answers[1], { to: 1 });
    gates[0].resolve();
    assertEquals(await answers[0], { to: 0 });
    assertEquals(await b.request("a:1", null, limits), "a");
    a.close();
    b.close();
  });

  it("tells an address where nobody is from a member that has no answer, and asks again", async () => {
    const network = memoryNetwork();
    const a = member(network.transport("a:1"), () => Promise.resolve(1));
    await assertRejects(() => a.request("b:1", 0, limits), UnreachableError);
    const b = member(network.transport("b:1"), () => Promise.reject(new Error("no")));
    await assertRejects(() => a.request("b:1", 0, limits), NoResponseError);
    b.close();
    await assertRejects(() => a.request("b:1", 0, limits), NoResponseError);
    a.close();
  });

  it("what is no frame ends the stream, and nothing else", async () => {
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
    ["both know it", "one", "one", true],
    ["nobody has one", undefined, undefined, true],
    ["another one", "one", "two", false],
    ["the dialling one has none", undefined, "one", false],
    ["only the dialling one has one", "one", undefined, false],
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
