// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../coordination/errors.ts";
import { connectRetry } from "./connect_retry.ts";
import { mayConnectLater } from "../../client/create.ts";
import { UnusableResponseError } from "../../client/topology.ts";

const outage = (cause?) => new ClusterError("unreachable", "no member", { cause });

/** Each `fire()` runs the attempts that are scheduled, and resolves to their number. */
function retrying(...results) {
  const { setTimeout } = globalThis, timers = [];
  globalThis.setTimeout = (act) => timers.push(act);
  const connect = () =>
    Promise[results[0] instanceof Error ? "reject" : "resolve"](results.shift());
  return {
    retry: connectRetry(outage(), { connect, mayConnectLater }),
    fire: async () => (await Promise.all(timers.splice(0).map((act) => act()))).length,
    [Symbol.dispose]: () => globalThis.setTimeout = setTimeout,
  };
}

describe("further attempts to create a client", () => {
  it("run one at a time, only while a caller waits, and end with a success", async () => {
    const last = outage();
    using world = retrying(outage(), last, "client");
    const { retry, fire } = world;
    assertEquals(await fire(), 0);
    let isWaiting = true;
    retry.runWhile(() => false);
    retry.runWhile(() => isWaiting);
    assertEquals(await fire(), 1);
    isWaiting = false;
    assertEquals([await fire(), await fire()], [1, 0]);
    assert(retry.failure === last);
    for (const attempts of [1, 0]) {
      retry.runWhile(() => true);
      assertEquals([await fire(), await retry.client], [attempts, "client"]);
    }
  });

  it("end with a permanent mistake", async () => {
    assert(!mayConnectLater(outage(new UnusableResponseError("it answers 401"))));
    using world = retrying(new ClusterError("otherSecret", "wrong secret"));
    const failed = assertRejects(() => world.retry.client, ClusterError, "wrong secret");
    world.retry.runWhile(() => true);
    assertEquals([await world.fire(), await world.fire()], [1, 0]);
    await failed;
  });
});
