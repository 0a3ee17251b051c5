// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import type { Cluster } from "../../../mod.ts";
import { jobServiceOf } from "../engine/job_service.ts";
import type { JobsRequest } from "../messages.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { clients, exclusive, memberOnly } from "../../../../tests/support/callers.ts";

const tryLock = (cluster: Cluster) =>
  exclusive(cluster, "x", () => elapse(cluster, 200).then(() => "ran"), { ifAvailable: true });

/** Calls a hook before a member handles each request. */
function intercept(cluster: Cluster, hook: (request: JobsRequest) => unknown): void {
  const service = jobServiceOf(engineInternalsOf(cluster, "test").running("test"));
  const handle = service.handle.bind(service);
  service.handle = async (request) => (await hook(request as JobsRequest), handle(request));
}

describe("exclusive() with ifAvailable", () => {
  it("skips a held lock and takes a released one, for every holder and caller", SLOW, async () => {
    const members = await Members.of("abc", 1);
    for (const holder of members.all) {
      for (const caller of members.all) {
        const results = exclusive(holder, "x", () => tryLock(caller)).then(async (
          whileHeld,
        ) => [whileHeld, await tryLock(caller)]);
        assertEquals(await members.finish(results), [undefined, "ran"]);
      }
    }
  });

  it("runs exactly one of several simultaneous calls", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const calls = [...members.all, ...members.all].map(tryLock);
    assertEquals((await members.finish(Promise.all(calls))).filter(Boolean), ["ran"]);
  });

  it("takes a lock whose release has not reached the leader", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [, holder, caller] = members.around("x");
    intercept(holder, () => elapse(holder, 300));
    assertEquals(
      await members.finish(exclusive(holder, "x", () => {}).then(() => tryLock(caller))),
      "ran",
    );
  });

  it(
    "takes a released lock whose last holder receives no request of the leader",
    SLOW,
    async () => {
      const members = await Members.of("abc", 1);
      const [, holder, caller] = members.around("x");
      intercept(holder, () => new Promise(() => {}));
      assertEquals(
        await members.finish(exclusive(holder, "x", () => {}).then(() => tryLock(caller))),
        "ran",
      );
    },
  );

  it("skips the lock of an unreachable holder until its lease expires", {
    ...SLOW,
    ...memberOnly("leases"),
  }, async () => {
    const members = await Members.of("abc", 1);
    const [, holder, caller] = members.around("x");
    await members.finish(new Promise((held) => exclusive(holder, "x", () => new Promise(held))));
    intercept(holder, () => new Promise(() => {}));
    assertEquals(await members.finish(tryLock(caller)), undefined);
    members.crash(holder);
    await members.world.advance(6_000);
    assertEquals(await members.finish(tryLock(caller)), "ran");
  });

  it("needs a boolean", SLOW, async () => {
    const cluster = await new Members().join("a");
    await assertRejects(
      () => exclusive(cluster, "x", () => {}, { ifAvailable: 1 as never }),
      TypeError,
      "true or false",
    );
  });
});

describe("the requests for an uncontended lock", () => {
  it("number one, and one more for the last release; a client's number two", SLOW, async () => {
    const members = new Members();
    for (const name of "abc") await members.join(name, 1);
    await members.world.advance(10_000);
    const [, caller] = members.around("x");
    const requests: string[] = [];
    for (const cluster of members.all) {
      intercept(
        cluster,
        (request) => requests.push("inline" in request ? "inline" : request.type),
      );
    }
    for (const name of "xxy") await members.finish(exclusive(caller, name, () => {}));
    await members.world.advance(1_000);
    const stored = Array(3).fill(["acquire", "release"]).flat();
    assertEquals(requests, clients.of ? stored : Array(4).fill("inline"));
  });
});
