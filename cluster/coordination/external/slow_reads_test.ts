// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { after, describe } from "node:test";
import { engineInternalsOf } from "../../member/internals.ts";
import { coordination } from "../coordination.ts";
import { ClusterError } from "../errors.ts";
import { needsEtcd, sideBySide, startEtcd } from "../etcd/client/_harness.ts";
import { EtcdGateway, etcdKeyValue, ExternalStrategy, keysOf } from "../etcd/mod.ts";
import { Members, settled } from "./_harness.ts";
import { KeyValueError } from "./key_value.ts";

const timedOut = () => Promise.reject(new KeyValueError("away", "the call timed out"));

/** `intercept` may return the result of a read or a swap. Watches work as usual. */
function intercepted({ endpoints, prefix = "/original", leaseMs = 2_500, intercept }) {
  const keyValue = etcdKeyValue(new EtcdGateway({ endpoints, timeoutMs: 20_000 }));
  const get = keyValue.get.bind(keyValue);
  keyValue.get = (key, signal) => intercept?.(key) ?? get(key, signal);
  const swap = keyValue.swap.bind(keyValue);
  keyValue.swap = (request, signal) => intercept?.(request.key) ?? swap(request, signal);
  const create = (options) =>
    new ExternalStrategy({
      ...options,
      leaseMs,
      keyValue,
      keys: keysOf(prefix, options.clusterName),
    });
  return coordination("external", { durable: false, load: () => Promise.resolve(create) });
}

describe("a member whose reads of etcd time out", needsEtcd(), () => {
  const it = sideBySide();
  let shared;
  after(async () => await (await shared)?.close());

  it("still checks its state for close()", async () => {
    const { endpoints } = await (shared ??= startEtcd());
    await using members = new Members({ endpoints }, intercepted);
    const faults = [() => new Promise(() => {}), timedOut];
    const { state } = keysOf("/original", members.clusterName);
    const a = await members.join(
      "a",
      { partitions: 2 },
      { intercept: (key) => key === state ? faults.shift()?.() : undefined },
    );
    const { strategy } = engineInternalsOf(a, "look").running("look");
    assertEquals(
      [await strategy.checkState(60_000, new AbortController().signal), faults],
      ["stored", []],
    );
  });

  for (const how of ["fail", "hang"]) {
    it(`still keeps out a process on a current copy while they ${how}`, async () => {
      const { endpoints } = await (shared ??= startEtcd());
      await using members = new Members({ endpoints }, intercepted);
      const fault = () =>
        how === "fail"
          ? timedOut()
          : members.logged(/^b: (stepping down|joined)/).then(timedOut, timedOut);
      let isSlow = false;
      const intercept = () =>
        isSlow && !members.log.includes("b: stepping down as controller") ? fault() : undefined;
      await settled([await members.join("a", { partitions: 2 }, { leaseMs: 30_000, intercept })]);
      isSlow = true; // its writes fail too, so the copy stays current
      const gateway = new EtcdGateway({ endpoints, timeoutMs: 20_000 });
      const { signal } = new AbortController();
      const { entries } = await gateway.range({ key: `/original/${members.clusterName}/` }, signal);
      const changes = [...entries].map(([key, value]) => [key.replace("original", "copy"), value]);
      await gateway.swap({ key: how, value: Uint8Array.of(1), changes }, signal);
      const error = await assertRejects(
        () => members.join("b", {}, { prefix: "/copy" }),
        ClusterError,
      );
      assertEquals(error.reason, "otherDatabase");
    });
  }

  it("warns at close() if etcd is down", async () => {
    await using server = await startEtcd();
    await using members = new Members({ endpoints: server.endpoints }, intercepted);
    const a = await members.join("a", { partitions: 2 });
    await server.kill();
    await a.close();
    await members.logged(/closing without confirmation/);
    assertEquals(members.log.filter((line) => /after drainTimeoutMs/.test(line)), []);
  });
});
