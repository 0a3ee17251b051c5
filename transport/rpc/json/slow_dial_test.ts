// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { memoryNetwork } from "../../memory/memory.ts";
import { UnreachableError } from "../../transport.ts";
import { JsonRpc } from "./json_rpc.ts";

const TIMEOUT_MS = 1_000;
const NEVER_MS = 1e9;

/** A client whose n-th dial follows `dials[n]`, and a server that echoes after `responseMs`. */
function pair(dials, responseMs = 10) {
  const clock = new VirtualClock();
  const after = (ms) => new Promise((resolve) => clock.setTimer(ms, resolve));
  const network = memoryNetwork();
  const [a, b] = [network.transport("a:1"), network.transport("b:1")];
  const seen = { dials: 0, openStreams: 0, requests: [] };
  const server = new JsonRpc({
    transport: b,
    clock,
    handle(request) {
      seen.requests.push(request);
      return after(responseMs).then(() => request);
    },
  });
  b.serve({
    packet: () => {},
    async connection(conn) {
      seen.openStreams++;
      await server.serve(conn);
      seen.openStreams--;
    },
  });
  async function dial(to) {
    const { ms, fails, refused } = dials[seen.dials++];
    await after(ms);
    if (fails) throw new UnreachableError(to, "failed", { refused });
    return a.dial(to);
  }
  const client = new JsonRpc({ transport: { dial }, clock, handle: () => null });
  return {
    clock,
    client,
    seen,
    /** The response or the error's name, one timeout later. */
    async call(request) {
      let outcome = "pending";
      client.request("b:1", request, { timeoutMs: TIMEOUT_MS })
        .then((response) => outcome = response, (error) => outcome = error.name);
      await clock.advance(TIMEOUT_MS);
      return outcome;
    },
    [Symbol.dispose]() {
      client.close();
      server.close();
    },
  };
}

describe("JsonRpc with slow dials", () => {
  it("connects although every dial outlasts a request, and sends no expired request", async () => {
    using rpc = pair([{ ms: 2_500 }, { ms: 2_500 }, { ms: 2_500 }]);
    assertEquals(await rpc.call(1), "NoResponseError");
    assertEquals(await rpc.call(2), "NoResponseError");
    for (const request of [3, 4, 5, 6]) assertEquals(await rpc.call(request), request);
    assertEquals(rpc.seen, { dials: 3, openStreams: 1, requests: [3, 4, 5, 6] });
  });

  it("does not wait for a dial that hangs", async () => {
    using rpc = pair([{ ms: NEVER_MS }, { ms: 10 }]);
    assertEquals([await rpc.call(1), await rpc.call(2)], ["NoResponseError", 2]);
  });

  it("keeps a stream that opens just before the timeout", async () => {
    using rpc = pair([{ ms: 900 }, { ms: 900 }], 300);
    assertEquals([await rpc.call(1), await rpc.call(2)], ["NoResponseError", 2]);
    assertEquals(rpc.seen.dials, 1);
  });

  it("ends a stream that is silent for one timeout after it opened", async () => {
    using rpc = pair([{ ms: 900 }], NEVER_MS);
    assertEquals(await rpc.call(1), "NoResponseError");
    await rpc.clock.advance(899);
    assertEquals(rpc.seen.openStreams, 1);
    await rpc.clock.advance(1);
    assertEquals(rpc.seen.openStreams, 0);
  });

  it("does not report a delivered request as unreachable when the other dial fails", async () => {
    const fails = true;
    for (
      const dials of [[{ ms: 1_100 }, { ms: 200, fails }], [{ ms: 1_200, fails }, { ms: 100 }]]
    ) {
      using rpc = pair(dials, 300);
      assertEquals([await rpc.call(1), await rpc.call(2)], ["NoResponseError", 2]);
    }
  });

  for (
    const [what, dials, expected] of [
      ["is refused", [{ ms: 1_500, fails: true, refused: true }], "UnreachableError"],
      ["fails otherwise", [{ ms: 1_500, fails: true }], "NoResponseError"],
      ["succeeds", [{ ms: 1_500 }], "NoResponseError"],
      [
        "is overtaken",
        [{ ms: 1_100 }, { ms: 1_500, fails: true, refused: true }],
        "NoResponseError",
      ],
    ]
  ) {
    it(`reports ${expected} with awaitsRefusal when a late dial ${what}`, async () => {
      using rpc = pair(dials, NEVER_MS);
      if (dials.length > 1) await rpc.call(0);
      const outcome = rpc.client.request("b:1", 1, { timeoutMs: TIMEOUT_MS, awaitsRefusal: true })
        .catch(({ name }) => name);
      await rpc.clock.advance(1_500);
      assertEquals(await outcome, expected);
    });
  }

  it("uses a stream that opens between requests", async () => {
    using rpc = pair([{ ms: 1_500 }, { ms: 1_500 }]);
    await rpc.call(1);
    await rpc.clock.advance(5_000);
    assertEquals(await rpc.call(2), 2);
  });

  it("closes a late stream that stays unused", async () => {
    using rpc = pair([{ ms: 1_500 }]);
    await rpc.call(1);
    await rpc.clock.advance(60_000);
    assertEquals(rpc.seen.openStreams, 1);
    await rpc.clock.advance(500);
    assertEquals([rpc.seen.openStreams, rpc.clock.pending], [0, 0]);
  });

  it("aborts a stream that opens after close()", async () => {
    using rpc = pair([{ ms: 1_500 }]);
    await rpc.call(1);
    rpc.client.close();
    await rpc.clock.advance(500);
    assertEquals([rpc.seen.openStreams, rpc.clock.pending], [0, 0]);
  });
});
