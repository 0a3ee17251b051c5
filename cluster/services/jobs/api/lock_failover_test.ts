// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import { jobServiceOf } from "../engine/job_service.ts";
import { Members, SLOW } from "./_harness.ts";
import { exclusive } from "../mod.ts";

const contextOf = (cluster) => engineInternalsOf(cluster, "test").running("test");

/** Calls for the lock "x", and holds it until `release()`. */
function hold(cluster) {
  const { promise, resolve } = Promise.withResolvers();
  const call = { token: undefined, release: resolve };
  exclusive(cluster, "x", ({ token }) => (call.token = token, promise)).catch(() => {});
  return call;
}

/** The leader of the only partition, which never stores a ticket in a sweep, and two others. */
async function start() {
  const members = await Members.of("abc", 1);
  const [leader, holder, next] = members.around("x");
  await members.finish(exclusive(holder, "x", () => {}));
  const { data, leaderships } = contextOf(leader);
  const partition = await data.lead(0, leaderships.epochOf(0));
  const append = partition.append.bind(partition);
  partition.append = (writes) => append(writes.filter(([key]) => !/lock[ -]/.test(key)));
  const moveLeader = () => members.finish(leader.transferLeadership("x", next.self.name));
  return { members, leader, holder, next, moveLeader };
}

describe("a lock that was granted without a write", () => {
  it("stays held when its leader crashes, and tokens grow", SLOW, async () => {
    const { members, leader, holder, next } = await start();
    const first = hold(holder);
    await members.until(() => first.token);
    members.crash(leader);
    const second = hold(next);
    await members.world.advance(15_000);
    assertEquals(second.token, undefined);
    first.release();
    await members.until(() => second.token);
    assert(second.token > first.token);
  });

  it("is free when its holder's session ends", SLOW, async () => {
    const { members, holder, next, moveLeader } = await start();
    const first = hold(holder);
    await members.until(() => first.token);
    jobServiceOf(contextOf(holder)).handle = () => Promise.resolve(null);
    await moveLeader();
    const second = hold(next);
    await members.world.advance(5_000);
    assertEquals(second.token, undefined);
    members.crash(holder);
    await members.until(() => second.token);
  });

  it("blocks no other name if the next leader has no link to its holder", SLOW, async () => {
    const { members, holder, next, moveLeader } = await start();
    const first = hold(holder);
    await members.until(() => first.token);
    const { rpc } = contextOf(next);
    const request = rpc.request.bind(rpc);
    rpc.request = (addr, method, message) =>
      addr === holder.self.addr && method.name === "jobs"
        ? new Promise(() => {})
        : request(addr, method, message);
    await moveLeader();
    const second = hold(next);
    assertEquals(await members.finish(exclusive(next, "y", () => "ran")), "ran");
    assertEquals(second.token, undefined);
  });

  it("is not accepted once the next leader has asked", SLOW, async () => {
    const { members, leader, holder, next, moveLeader } = await start();
    const service = jobServiceOf(contextOf(leader));
    const handle = service.handle.bind(service);
    const delay = Promise.withResolvers();
    let isGranted = false;
    service.handle = async (message) => {
      const response = await handle(message);
      if (message.waits?.length > 0) isGranted = true, await delay.promise;
      return response;
    };
    const late = hold(holder);
    await members.until(() => isGranted);
    await moveLeader();
    const second = hold(next);
    await members.until(() => second.token);
    delay.resolve();
    await members.world.advance(1_000);
    assertEquals(late.token, undefined);
    second.release();
    await members.until(() => late.token);
    assert(late.token > second.token);
  });
});
