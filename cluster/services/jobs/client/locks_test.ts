// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { relayLock } from "../relay.ts";
import { gatherInventory } from "../../../member/monitoring/inventory/gather.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { Members, SLOW } from "../api/_harness.ts";
import { JOB_KEYS } from "../stored_format.ts";
import { RETENTION_MS } from "../core/client_sequences.ts";
import { groupOf } from "../../../store/core/keys.ts";
import { StateStore } from "../engine/state_store.ts";
import { exclusive } from "../mod.ts";
import { SILENT } from "../../../../kit/logger.ts";
import { pause, untilAborted, within } from "../../../../kit/scheduling/clock_waits.ts";
import { Pacer } from "../../../../kit/scheduling/pacer.ts";
import { Cluster } from "../../../../mod.ts";
import { assertRefused, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { needs } from "../../../../tests/_needs.ts";
import { createClient, StoppedError } from "../../../client/mod.ts";
import { LockHandle } from "../lock_handle.ts";
import { ClientLocks } from "./locks.ts";
import { ClientOrder } from "../../../member/relay/order.ts";

const NAME = "lock";
const leaseMs = 10_000;
let clients = 0;
const never = new Promise(() => {});

function relay(member, request, timeoutMs) {
  const host = { running: () => runtimeOf(member), partition: (key) => member.partition(key) };
  return relayLock(host, request, timeoutMs, request?.order)
    .catch((error) => member.health.failed ? never : Promise.reject(error)); // a crash sends nothing
}

/** A client in the virtual time of a member that stays. `link.send` stands for its connection. */
function clientOf(timekeeper, via = timekeeper) {
  const { clock, wallMs, random, defer } = runtimeOf(timekeeper);
  const link = { via, suspendedMs: 0, send: (request, ms) => relay(link.via, request, ms) };
  const order = new ClientOrder(`client${++clients}`);
  const tickets = new ClientLocks({
    clock,
    wallMs: () => wallMs() + link.suspendedMs,
    random,
    pacer: new Pacer({ clock, defer }),
    logger: SILENT,
    async request(request, timeoutMs) {
      const response = await within(
        clock,
        timeoutMs,
        link.send({ ...request, order: order.next() }, timeoutMs).catch((error) =>
          error instanceof StoppedError ? undefined : Promise.reject(error)
        ),
      );
      return response ?? Promise.reject(new ClusterError("unreachable", "no response"));
    },
  });
  const locks = new LockHandle(tickets);
  const take = (work, options) => locks.exclusive(NAME, work, { leaseMs, ...options });
  return { locks, tickets, link, take, clock };
}

const memberOf = (member) => ({ take: (work, options) => exclusive(member, NAME, work, options) });

/** Asks for the lock, and holds it until `end()`. */
function hold({ take }, options) {
  const { promise, resolve } = Promise.withResolvers();
  const call = { held: undefined, end: resolve };
  call.done = take((held) => (call.held = held, promise), options);
  call.done.catch(() => {});
  return call;
}

describe("a client's lock", SLOW, () => {
  it("counts as lost if other work blocks beyond its lease before its own starts", async () => {
    const members = await Members.of("a", 1);
    const { tickets, link } = clientOf(members.all[0]);
    const ticket = await members.finish(tickets.take(NAME, { leaseMs }));
    assertEquals(ticket.isLost(), false);
    link.suspendedMs = leaseMs;
    assertEquals(ticket.isLost(), true);
    await members.finish(ticket.release());
  });

  it("shares one queue and growing tokens with members", async () => {
    const members = await Members.of("abc", 3);
    const [leader, b, c] = members.around(NAME);
    const callers = [memberOf(b), clientOf(c), memberOf(leader), clientOf(b), clientOf(leader)];
    const calls = [];
    for (const caller of callers) await members.world.advance(50, calls.push(hold(caller)));
    for (const [at, call] of calls.entries()) {
      await members.world.advance(at < 2 ? 2 * leaseMs : 50);
      assertEquals(
        calls.map(({ held }) => held?.signal.aborted === false),
        calls.map((one) => one === call),
      );
      assert(call.held.token > (calls[at - 1]?.held.token ?? 0));
      for (const { take } of [memberOf(c), clientOf(c)]) {
        assertEquals(await members.finish(take(() => "ran", { ifAvailable: true })), undefined);
      }
      call.end(at);
      assertEquals(await members.finish(call.done), at);
    }
    // The member reports this release lazily.
    await members.finish(memberOf(b).take(() => {}));
    assertEquals(await members.finish(callers[1].take(() => "ran", { ifAvailable: true })), "ran");
  });

  for (const event of ["its member crashes", "the leader crashes", "the leader hands off"]) {
    it(`is kept, as is a place in the queue, when ${event}`, async () => {
      const members = await Members.of("abc", 3);
      const [leader, b, c] = members.around(NAME);
      const clients = [clientOf(c, b), clientOf(c, b)];
      const calls = [];
      for (const one of [...clients, memberOf(c)]) {
        await members.world.advance(50, calls.push(hold(one)));
      }
      if (event === "the leader hands off") {
        await members.finish(leader.transferLeadership(NAME, c.self.name));
      } else members.crash(event === "its member crashes" ? b : leader);
      await members.world.advance(1_000);
      for (const { link } of clients) link.via = c;
      await members.world.advance(2 * leaseMs);
      assertEquals(calls.map(({ held }) => held?.signal.aborted), [false, undefined, undefined]);
      await members.world.advance(100, calls[0].end());
      assertEquals(calls.map(({ held }) => held?.signal.aborted), [true, false, undefined]);
    });
  }

  for (const changesLeader of [false, true]) {
    it(`aborts before it passes on if its client is cut off, ${changesLeader ? "with" : "without"} a new leader`, async () => {
      const members = await Members.of("abc", 3);
      const [leader, b] = members.around(NAME);
      const [holder, waiter] = [clientOf(b), clientOf(b)];
      const first = hold(holder);
      await members.until(() => first.held);
      const dead = hold(waiter);
      await members.world.advance(3_000);
      const next = memberOf(b).take((
        { token },
      ) => [first.held.signal.aborted, token > first.held.token]);
      const cutMs = holder.clock.now();
      holder.link.send = waiter.link.send = () => never;
      if (changesLeader) members.crash(leader);
      await members.world.advance(0.75 * leaseMs);
      assert(!first.held.signal.aborted);
      assertEquals(await members.finish(next), [true, true]);
      assert(holder.clock.now() - cutMs < leaseMs + (changesLeader ? 4_000 : 300));
      assertEquals([first.held.signal.reason.reason, dead.held], ["gone", undefined]);
    });
  }

  it("aborts after a suspend, and does not start on a late grant", async () => {
    const members = await Members.of("a", 1);
    const [a] = members.all;
    const { link, clock, take } = clientOf(a);
    const call = hold({ take });
    await members.until(() => call.held);
    link.suspendedMs += leaseMs;
    await members.world.advance(100);
    assert(call.held.signal.aborted);
    await members.world.advance(100, call.end());

    const { send } = link;
    let other;
    link.send = async (...args) => {
      link.send = send;
      const token = await send(...args);
      await send({ ...args[0], type: "release" }, 1_000); // as its expiry would
      other = hold(memberOf(a));
      await pause(clock, 100);
      link.suspendedMs += leaseMs;
      return token;
    };
    const late = hold({ take });
    await members.world.advance(3_000);
    assertEquals([late.held, other.held.signal.aborted], [undefined, false]);
    other.end();
    await members.until(() => late.held);
  });

  it("stays free after late copies of its request and a crash of its leader, and its record expires", async () => {
    const members = await Members.of("abc", 3);
    const [leader, b, c] = members.around(NAME);
    const { link, take } = clientOf(b), { send } = link, sent = [];
    link.send = (request, ms) => (sent.push(request), send(request, ms));
    await members.finish(take(() => {}));
    assertEquals(await members.finish(relay(c, sent[0], 30_000)), "late");
    members.crash(leader);
    assertEquals(await members.finish(relay(c, sent[0], 30_000)), "late");
    assertEquals(await members.finish(memberOf(b).take(() => "ran", { ifAvailable: true })), "ran");
    const { entries } = runtimeOf(b).data.replica(b.partition(NAME));
    const records = () =>
      entries.keysOf(groupOf("jobs")).filter((key) => key.includes("lock-client"));
    assertEquals(records().map(JOB_KEYS.placementKeyOf), [undefined], "no backup has it");
    await members.world.advance(RETENTION_MS + 30_000);
    assertEquals(records(), []);
  });

  it("is not taken by a request that its release has overtaken, and is asked for again if another has", async () => {
    const members = await Members.of("a", 1);
    const { link, take, locks, clock } = clientOf(members.all[0]), { send } = link, responses = [];
    link.send = async (request, ms) => {
      const isDelayed = request.name === NAME && request.type === "acquire" &&
        request.order[1] === link.delayed;
      if (!isDelayed) return send(request, ms);
      await pause(clock, 500);
      responses.push(await send(request, ms));
      return responses.at(-1);
    };
    link.delayed = 1;
    const abort = new AbortController(), order = [];
    const aborted = hold({ take }, { signal: abort.signal });
    await members.world.advance(100);
    await members.world.advance(1_000, abort.abort());
    assertEquals([aborted.held, responses], [undefined, ["late"]]);
    link.delayed = 3;
    const calls = [1, 2].map((n) => take(() => order.push(n)));
    await members.finish(Promise.all([...calls, locks.exclusive("other", () => {})]));
    assertEquals([order, responses], [[1, 2], ["late", "late"]]);
  });

  it("passes on only once the deletion of a client's ticket is committed", async () => {
    const members = await Members.of("abc", 3);
    const [leader, b] = members.around(NAME);
    const first = hold(clientOf(b));
    await members.until(() => first.held);
    const next = hold(memberOf(leader));
    await members.world.advance(100);
    const { committed } = StateStore.prototype, commit = Promise.withResolvers();
    StateStore.prototype.committed = function (key) {
      const result = committed.call(this, key);
      return result === true ? true : commit.promise.then(() => result);
    };
    try {
      await members.world.advance(500, first.end());
    } finally {
      StateStore.prototype.committed = committed;
    }
    assertEquals(next.held, undefined);
    commit.resolve();
    await members.until(() => next.held, 100);
  });

  it("repeats a release after an outage or a restart, and after no other error", async () => {
    const members = await Members.of("a", 1);
    for (
      const [reason, releases] of [["unreachable", 2], ["upgradePending", 2], ["otherSecret", 1]]
    ) {
      const client = clientOf(members.all[0]), { send } = client.link;
      let count = 0;
      client.link.send = (request, ms) =>
        request.type === "release" && ++count === 1
          ? Promise.reject(new ClusterError(reason, "planted"))
          : send(request, ms);
      await members.finish(client.take(() => {}));
      assertEquals(count, releases, reason);
    }
  });

  it("rejects an aborted call without waiting for its release", async () => {
    const members = await Members.of("a", 1);
    const client = clientOf(members.all[0]), abort = new AbortController();
    client.link.send = () => never;
    const { done } = hold(client, { signal: abort.signal });
    const beforeMs = client.clock.now();
    abort.abort(new RangeError("enough"));
    await assertRejects(() => members.finish(done), RangeError);
    assert(client.clock.now() - beforeMs < 100);
  });

  it("is listed with its waiters, beside those of members", async () => {
    const members = await Members.of("abc", 3);
    const [, b, c] = members.around(NAME);
    const calls = [];
    for (const caller of [clientOf(b), memberOf(c), clientOf(c), clientOf(b)]) {
      await members.world.advance(50, calls.push(hold(caller)));
    }
    const listed = async () => {
      const query = { details: true, prefix: "", limit: 10 };
      const { counts, locks: [lock] } = await members.finish(gatherInventory(runtimeOf(b), query));
      const waiters = lock.waiters.map(({ member, count }) => `${count} ${member}`).sort();
      return [counts.locks, counts.lockWaiters, lock.holder, lock.token, waiters];
    };
    const { name } = c.self;
    assertEquals(await listed(), [1, 3, "(client)", calls[0].held.token, [
      `1 ${name}`,
      "2 (client)",
    ]]);
    await members.world.advance(50, calls[0].end());
    assertEquals(await listed(), [1, 2, name, calls[1].held.token, ["2 (client)"]]);
  });

  it("leaves nothing behind after an abort, an error or the client's close", async () => {
    const members = await Members.of("a", 1);
    const [a] = members.all;
    const client = clientOf(a);
    const isFree = () => members.finish(memberOf(a).take(() => true, { ifAvailable: true }));
    const abort = new AbortController();
    const [first, aborted] = [hold(client), hold(client, { signal: abort.signal })];
    await members.world.advance(100);
    abort.abort(new RangeError("enough"));
    await assertRejects(() => aborted.done, RangeError);
    first.end(Promise.reject(new SyntaxError("failed")));
    await assertRejects(() => members.finish(first.done), SyntaxError);
    assert(await isFree());

    const heeding = client.take(({ signal }) => untilAborted(signal).then(() => signal.reason));
    const waiting = hold(client);
    await members.world.advance(100);
    await members.finish(client.tickets.stop());
    assert(await heeding instanceof StoppedError);
    for (const call of [waiting, hold(client)]) await assertRejects(() => call.done, StoppedError);
    assert(await isFree());

    const other = clientOf(a), ignoring = hold(other);
    await members.until(() => ignoring.held);
    await members.finish(other.tickets.stop());
    assertEquals([ignoring.held.signal.aborted, await isFree()], [true, undefined]);
    await members.world.advance(leaseMs);
    assert(await isFree());
  });

  for (const seed of range(4)) {
    it(`has one holder through lost, late and repeated requests and leader changes (seed ${seed})`, async () => {
      let state = seed + 1;
      const random = (below) => (state = state * 48_271 % 2_147_483_647) % below;
      const members = await Members.of("abc", 3);
      const [, , stays] = members.around(NAME);
      const { clock } = runtimeOf(stays);
      const anyMember = () => members.all[random(members.all.length)];
      const clients = range(3).map(() => clientOf(stays));
      for (const { link } of clients) {
        link.send = async (request, ms) => {
          if (clock.now() < link.cutUntilMs) return never;
          const send = () => relay(anyMember(), request, ms);
          if (random(20) === 0) pause(clock, random(3_000)).then(send).catch(() => {});
          const response = await send();
          return await pause(clock, random(10) === 0 ? random(2_000) : 1), response;
        };
      }
      const holds = [], violations = [];
      const work = async (held) => {
        const last = holds.at(-1);
        if (last && (!last.signal.aborted || last.token >= held.token)) violations.push(held.token);
        holds.push(held);
        await pause(clock, random(5) === 0 ? 5_000 : 50);
      };
      let isRunning = true;
      const callers = [...clients, memberOf(stays)].map(async ({ take, link }) => {
        while (isRunning) {
          await take(work, { ifAvailable: random(5) === 0, ...link && { leaseMs: 3_000 } })
            .catch((error) => assertEquals([error.reason, error.outcome], ["gone", "unknown"]));
          await pause(clock, 50);
        }
      });
      for (const round of range(16)) {
        clients[random(3)].link.cutUntilMs = clock.now() + random(6_000);
        const [leader] = members.around(NAME);
        if (round >= 8 && members.all.length === 3 && leader !== stays) members.crash(leader);
        else stays.transferLeadership(NAME, anyMember().self.name).catch(() => {});
        await members.world.advance(2_000 + random(3_000));
      }
      isRunning = false;
      await members.finish(Promise.all(callers));
      assertEquals(violations, []);
      assert(holds.length > 10, `${holds.length} holds`);
    });
  }

  it("refuses bad input and too many calls, and gives up without a leader", async () => {
    const members = new Members();
    const client = clientOf(await members.join("a", 1));
    await assertRejects(() => client.take(7), TypeError, "work");
    await assertRejects(() => client.take(() => {}, { leaseMs: 10 }), RangeError, "leaseMs");
    await assertRejects(() => client.locks.exclusive("", () => {}), TypeError, "name");
    client.link.send = () => never;
    await assertRefused(members.finish(client.take(() => {})), "noMajority");
    await members.world.advance(2 * leaseMs);
    for (const _ of range(1_000)) hold(client);
    await assertRefused(client.take(() => {}), "overloaded");

    const [current] = (await Members.of("a", 1)).all;
    const release = {
      type: "release",
      name: NAME,
      session: runtimeOf(current).local.session,
      id: 1,
    };
    await assertRejects(() => relay(current, release, 1_000), RangeError, "session");
    await assertRejects(() => relay(current, { ...release, type: "wishes" }, 1_000), TypeError);
  });
});

describe("client.exclusive", { ...needs("net", "env", "sys"), ...SLOW }, () => {
  it("excludes a member, and outlasts the member that it came through", async () => {
    const options = { secret: "correct horse battery staple", logger: false };
    const join = (more) =>
      Cluster.join({ listen: "127.0.0.1:0", partitions: 2, ...options, ...more });
    await using a = await join({ name: "a" });
    await using b = await join({ name: "b", seeds: [a.self.addr], thread: true });
    await using client = await createClient({
      endpoints: [b.self.addr],
      timeoutMs: 30_000,
      ...options,
    });
    const tryOnMember = () => memberOf(a).take(({ token }) => token, { ifAvailable: true });
    const token = await client.exclusive(NAME, async ({ token, signal }) => {
      assertEquals(await tryOnMember(), undefined);
      await b.close();
      assertEquals([await tryOnMember(), signal.aborted], [undefined, false]);
      return token;
    }, { leaseMs: 120_000 });
    assert(await memberOf(a).take((held) => held.token > token));

    const [heeded, other] = [await client.acquire("heeded"), await client.acquire("other")];
    const { closing } = heeded, closed = client.close();
    assertEquals(
      [closing.aborted, heeded.signal.aborted, other.signal.aborted],
      [true, false, true],
    );
    await Promise.all([heeded.release(), other.release(), closed]);
  });
});
