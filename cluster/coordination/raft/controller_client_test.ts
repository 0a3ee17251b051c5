// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { RaftControllerClient } from "./controller_client.ts";

/** The local node knows no leader, the hint names b, and b redirects to the controller a. */
function hintedClient() {
  const responses = {
    own: { type: "notController" },
    a: { type: "session", number: 1 },
    b: { type: "notController", addr: "a" },
  };
  const called = [];
  const rpc = {
    request: (addr) => (called.push(addr), responses[addr] ?? Promise.reject(new Error("down"))),
  };
  const client = new RaftControllerClient(rpc, () => ({ handle: () => responses.own }), 1_000);
  client.hint("b");
  const pathOf = async (type = "renew") => {
    await client.request({ type });
    return called.splice(0).join("");
  };
  return { responses, pathOf };
}

describe("RaftControllerClient", () => {
  it("renews through a hint until the local node knows the leader", async () => {
    const { responses, pathOf } = hintedClient();
    assertEquals([await pathOf(), await pathOf("command"), await pathOf()], ["ba", "", "ba"]);
    responses.own.addr = "a";
    assertEquals(await pathOf(), "a");
    delete responses.own.addr;
    assertEquals(await pathOf(), "");
  });

  it("drops a hint that leads to no session", async () => {
    for (const response of [undefined, { type: "notController" }, { type: "wait" }]) {
      const { responses, pathOf } = hintedClient();
      await pathOf();
      responses.b = response;
      assertEquals([await pathOf(), await pathOf()], ["b", ""]);
    }
  });
});
