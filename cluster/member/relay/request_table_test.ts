// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClientOrder } from "./order.ts";
import { callsOf, handlersOf, requestType } from "./request_table.ts";

const TABLE = {
  get: requestType("harmless"),
  set: requestType("ordered"),
  pass: requestType("forwarded"),
};

/** A client and a member with one value. While `held` is set, requests stay in the network. */
function setUp() {
  const network = { held: undefined };
  let stored;
  const handlers = handlersOf(TABLE, {
    get: () => stored,
    set: ({ value }) => void (stored = value),
    pass: (_, order) => order,
  });
  const deliver = async (request) => {
    const response = await handlers[request.type](JSON.parse(JSON.stringify(request)));
    return typeof response === "string" ? { type: "result", value: response } : response;
  };
  const requestDeclared = (request) => {
    if (network.held === undefined) return deliver(request);
    network.held.push(request);
    return Promise.reject(Object.assign(new Error("timed out"), { outcome: "unknown" }));
  };
  return { network, deliver, calls: callsOf(TABLE, { requestDeclared }, new ClientOrder("c")) };
}

describe("a table of requests", () => {
  it("gives calls that resolve to their handlers' results", async () => {
    const { calls } = setUp();
    assertEquals(await calls.get({}), undefined);
    await calls.set({ value: { a: [1] } });
    assertEquals(await calls.get({}), { a: [1] });
    assertEquals([await calls.pass({}), await calls.pass({})], [["c", 1], ["c", 2]]);
  });

  it("refuses a late copy of an ordered request, and one without an order", async () => {
    const { calls, network, deliver } = setUp();
    const held = network.held = [];
    await assertRejects(() => calls.set({ value: "old" }));
    network.held = undefined;
    await calls.set({ value: "new" });
    assertEquals((await deliver(held[0])).type, "late");
    await assertRejects(() => deliver({ type: "set", value: "odd" }), TypeError, "no order");
    assertEquals(await calls.get({}), "new");
  });
});
