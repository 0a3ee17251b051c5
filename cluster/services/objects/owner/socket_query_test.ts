// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualTime } from "../../../coordination/memory/virtual_time.ts";
import { NotServedError } from "../../../../transport/protocols/negotiation.ts";
import { NoResponseError } from "../../../../transport/rpc/method.ts";
import { UnreachableError } from "../../../../transport/transport.ts";
import { ObjectQueries } from "../engine/queries.ts";
import { SocketQuery } from "./socket_query.ts";

const BROKEN = new NoResponseError("the stream broke");
const REFUSED = new UnreachableError("b:1", "refused", { refused: true });

/** Whether a new owner of partition 3 still waits for a member after these results of its requests. */
async function isAwaited(results) {
  const time = new VirtualTime();
  const request = async () => {
    const result = await (results.shift() ?? new Promise(() => {}));
    if (result instanceof Error) throw result;
    return result;
  };
  const awaited = new SocketQuery({
    view: { members: [{ name: "b", addr: "b:1", live: true }] },

    defer: (run) => time.defer(run),
    connect: () => new ObjectQueries({ rpc: { request } }),
  }).start(3, () => {});
  await time.advance(1);
  return awaited.has("b");
}

describe("a new owner", () => {
  it("waits for a member that has sockets, or that it cannot ask", async () => {
    const noRoute = new UnreachableError("b:1", "no route to host");
    for (const results of [[[3]], [BROKEN], [BROKEN, [3]], [BROKEN, BROKEN], [noRoute, noRoute]]) {
      assertEquals(await isAwaited([...results]), true, `${results}`);
    }
  });

  it("does not wait for a member without sockets, objects or a process", async () => {
    const notServed = new NotServedError("b:1", "objects-census");
    for (const results of [[[]], [BROKEN, [4]], [notServed], [REFUSED], [BROKEN, REFUSED]]) {
      assertEquals(await isAwaited([...results]), false, `${results}`);
    }
  });
});
