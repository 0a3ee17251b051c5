// @ts-nocheck: test code
import { assert, assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { describe, it } from "node:test";
import { ClusterError } from "../../../mod.ts";
import { Decoder, Encoder } from "../wire/codec.ts";
import { decodeError, encodeError } from "../../../member/relay/errors.ts";
import { TestCluster } from "./_harness.ts";

const roundTrip = (error: unknown) => decodeError(encodeError(error));

function checkBalance(): void {
  const cause = Object.assign(new TypeError("ledger"), { errno: 5 });
  const fields = { code: "NO_FUNDS", missing: { cents: 7 }, connection: new Map() };
  throw Object.assign(new RangeError("too little", { cause }), fields);
}

describe("objects: errors of methods", () => {
  it("keep plain fields, cause and stack, on the owner and on other members", async () => {
    const env = await new TestCluster(() => ({ checkBalance })).start();
    for (const member of [env.owner, env.gateway]) {
      const error = await assertRejects(member.get("k").checkBalance, RangeError, "too little");
      assertEquals(Object.entries(error), [["code", "NO_FUNDS"], ["missing", { cents: 7 }]]);
      assertInstanceOf(error.cause, TypeError);
      assertEquals(Object.entries(error.cause), [["errno", 5]]);
      assert(error.stack!.includes("checkBalance"), error.stack);
    }
  });

  it("make Hono answer with the status or response of an HTTPException, and nothing else", async () => {
    const env = await new TestCluster(() => ({
      find(id: string) {
        const cause = new Error("private");
        if (id === "missing") throw new HTTPException(404, { message: "no such cart", cause });
        const res = new Response("log in", { headers: { "www-authenticate": "Basic" } });
        throw new HTTPException(401, { res });
      },
    })).start();
    const app = new Hono().get("/:id", (c) => env.k.find(c.req.param("id")));
    const missing = await app.request("/missing");
    assertEquals([missing.status, await missing.text()], [404, "no such cart"]);
    const locked = await app.request("/locked");
    assertEquals(
      [locked.status, locked.headers.get("www-authenticate"), await locked.text()],
      [401, "Basic", "log in"],
    );
  });

  it("stay bounded with cycles, huge fields and getters that throw", () => {
    const error = Object.assign(new Error("loop"), { huge: "x".repeat(70_000), small: 1 });
    error.cause = error;
    Object.defineProperty(error, "trap", { enumerable: true, get: checkBalance });
    let depth = 0;
    for (let at = roundTrip(error); at !== undefined; at = at.cause as Error, depth++) {
      assertEquals(Object.entries(at), [["small", 1]]);
    }
    assertEquals(depth, 17);
  });

  it("drop a large field without encoding the rest of it", () => {
    let reads = 0;
    const response = [new Uint8Array(70_000), {
      get rest() {
        return reads++;
      },
    }];
    const error = roundTrip(Object.assign(new Error("bad"), { response, small: 1 }));
    assertEquals([Object.entries(error), reads], [[["small", 1]], 0]);
    assertEquals(roundTrip(response[0]).message, "[object Uint8Array]");
  });

  it("keep aggregated errors, and never claim that a handler did not run", () => {
    const all = roundTrip(new AggregateError([new URIError("a")], "all failed"));
    assertInstanceOf(all, AggregateError);
    assertInstanceOf(all.errors[0], URIError);
    const nested = roundTrip(new ClusterError("noOwner", "nested"));
    assertInstanceOf(nested, ClusterError);
    assertEquals([nested.reason, nested.outcome], ["noOwner", "unknown"]);
  });

  it("are exchanged with members that know no details", () => {
    const old = [10, 0, 0, 0, 15, 7, 2, 2, 69, 8, 111, 111, 112, 115];
    const message = { type: "threw", id: 7, error: ["E", "oops"], details: "" } as const;
    assertEquals(new Decoder().decode(new Uint8Array(old)), [message]);
    assertEquals(String(decodeError(message)), "E: oops");
    const bytes = new Encoder().encode([{ ...message, details: "{}" }]);
    assertEquals([...bytes.subarray(4, old.length)], old.slice(4));
  });

  it("decode to an Error, whatever was thrown and however the details are damaged", async () => {
    const anything = fc.anything({ withNullPrototype: true, withBigInt: true, withMap: true });
    await fc.assert(
      fc.property(anything, fc.nat(), fc.json(), (thrown, position, json) => {
        const { error, details } = encodeError(thrown);
        const at = position % (details.length + 1);
        for (const text of [details, json, details.slice(0, at) + details.slice(at + 1)]) {
          assertInstanceOf(decodeError({ error, details: text }), Error);
        }
      }),
      { seed: 1, numRuns: 300 },
    );
  });
});
