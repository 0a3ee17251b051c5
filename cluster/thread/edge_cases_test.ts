// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../coordination/errors.ts";
import { channel, queue } from "../services/messaging.ts";
import { elect, exclusive, objects } from "../services/objects/mod.ts";
import { Machines } from "../acceptance/_harness.ts";
import { Bridge } from "./bridge/bridge.ts";

async function alone() {
  const machines = await Machines.with("a", { thread: true, partitions: 1 });
  const [{ cluster, application }] = machines.all;
  return { machines, cluster, application, during: (promise) => machines.time.during(promise) };
}

/** Finds the bridge that a call uses, since really filling it takes a gigabyte. */
function bridgeOf(call) {
  const { request } = Bridge.prototype, bridges = [];
  Bridge.prototype.request = function (...args) {
    bridges.push(this);
    return request.apply(this, args);
  };
  try {
    call();
  } finally {
    Bridge.prototype.request = request;
  }
  return bridges[0];
}

describe("a member with a thread", () => {
  it("starts workers, tasks, subscriptions and objects while it refuses calls", async () => {
    const { machines, cluster, during } = await alone();
    const bridge = bridgeOf(() => queue(cluster, "q").add("task")), seen = [];
    bridge.pendingBytes += 2 ** 40;
    await assertRejects(() => during(cluster.store("s").set("k", 1)), ClusterError, "too many");
    queue(cluster, "q").work(({ data }) => void seen.push(data));
    elect(cluster, "one", () => void seen.push("elected"));
    await during(channel(cluster, "c").subscribe((text) => void seen.push(text)));
    const logs = objects(cluster, "log", ({ storage }) => ({
      add: () => (storage.append(1), storage.size),
    }));
    assertEquals(await during(logs.get("k").add()), 1);
    bridge.pendingBytes -= 2 ** 40;
    await during(channel(cluster, "c").publish("message"));
    await machines.advance(2_000);
    assertEquals(seen.sort(), ["elected", "message", "task"]);
  });

  it("counts the data of tasks that wait for the engine", async () => {
    const { cluster } = await alone();
    const { pendingBytes } = bridgeOf(() => queue(cluster, "q").add("x".repeat(100_000)));
    assertEquals(Math.floor(pendingBytes / 100_000), 1);
  });

  it("starts no work under a lock whose caller gave up while the grant was on its way", async () => {
    const { machines, cluster, application, during } = await alone();
    const caller = new AbortController();
    const outcome = exclusive(cluster, "l", () => "ran", { signal: caller.signal }).catch(String);
    application.pause(1_000);
    await machines.advance(900);
    caller.abort("gave up");
    assertEquals(await during(outcome), "gave up");
    assertEquals(await during(exclusive(cluster, "l", () => "free")), "free");
  });
});
