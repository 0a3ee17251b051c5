// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { SILENT } from "../../kit/logger.ts";
import { fail } from "../../tests/support/user_code.ts";
import { MAX_CHUNK_WAIT_MS } from "../driver/snapshot_chunks.ts";
import { Journal, line, refused } from "./_harness_nodes.ts";
import { alone, session, startFaulty, withGroup } from "./_harness_user_code.ts";

describe("a snapshot that fails", () => {
  it("is retried with a backoff, and stops proposals at eight times snapshotBytes", () =>
    withGroup(async (group) => {
      const times = [];
      const misbehave = () => (times.push(group.time.now()), fail());
      const { node, fault } = await startFaulty(group, "stateMachine", "snapshot", misbehave, {
        snapshotBytes: 1_000,
        heartbeatIntervalMs: 1_000,
        electionTimeoutMs: 5_000,
      });
      const command = line("x".repeat(999));
      for (let i = 0; i < 8; i++) await group.time.value(node.propose(command));
      const { outcome, reason, message } = await refused(group, node.propose(command));
      assertEquals([outcome, reason], ["not-proposed", "overloaded"]);
      for (const text of [message, node.status.snapshotError]) {
        assertStringIncludes(text, "database is locked");
      }
      await group.time.pass(7_500);
      assertEquals(times.slice(1).map((ms, at) => ms - times[at]), [1_000, 2_000, 4_000]);

      fault.isOn = false;
      await group.time.until("it is taken", () => node.status.snapshot);
      assertEquals(node.status.snapshotError, undefined);
      await group.time.value(node.propose(command));
    }));

  it("stops proposals early if their many entries take more memory than their bytes", () =>
    withGroup(async (group) => {
      const limits = { snapshotBytes: 1_024, snapshotEntries: 4 };
      const { node } = await startFaulty(group, "stateMachine", "snapshot", fail, limits);
      for (let i = 0; i < 40; i++) await group.time.settled(node.propose(line("a")));
      assertEquals(node.status.lastIndex, 33);
    }));

  it("is pointed to when a follower forwards a proposal to that leader", () =>
    withGroup(async (group) => {
      const options = { snapshotBytes: 1_000, forwardProposals: true, timeoutMs: 500 };
      await group.bootstrap(["a", "b", "c"], { logger: SILENT, ...options });
      const leader = await group.leader();
      group.members.get(leader.id).journal.snapshot = fail;
      for (let i = 0; i < 9; i++) await group.time.settled(leader.propose(new Uint8Array(999)));
      const { message } = await refused(group, group.others(leader)[0].propose(line("a")));
      assertStringIncludes(message, "status.snapshotError");
    }));

  it("is one that waits five minutes for apply(), as far as its caller is concerned", () =>
    withGroup(async (group) => {
      const never = () => new Promise(() => {});
      const slow = { heartbeatIntervalMs: 5_000, electionTimeoutMs: 20_000 };
      const { node } = await startFaulty(group, "stateMachine", "apply", never, slow);
      await refused(group, node.propose(line("a")));
      const taken = node.snapshot().catch(({ message }) => message);
      for (let ms = 30_000; ms < MAX_CHUNK_WAIT_MS; ms += 30_000) await group.time.pass(30_000);
      assertStringIncludes(await group.time.value(taken), "apply() has not ended");
    }));

  it("ends after five minutes without a chunk, and lets commands go on", () =>
    withGroup(async (group) => {
      const stateMachine = Object.assign(new Journal(), {
        async *snapshot() {
          yield await new Promise(() => {});
        },
      });
      const slow = { heartbeatIntervalMs: 5_000, electionTimeoutMs: 20_000, timeoutMs: 30_000 };
      const node = await group.start("a", { ...alone, ...slow, stateMachine });
      await group.leader();
      await group.time.value(node.barrier());
      const taken = node.snapshot().catch(({ message }) => message);
      await group.time.pass(1);
      const { message } = await refused(group, node.propose(line("a")));
      assertStringIncludes(message, "snapshot() has not ended");
      for (let ms = 60_000; ms < MAX_CHUNK_WAIT_MS; ms += 30_000) await group.time.pass(30_000);
      assertMatch(await group.time.value(taken), /yielded no chunk/);
      await group.time.until("the command is applied", () => stateMachine.lines.length === 1);
    }));

  it("is one whose chunk is no view, while any view is stored by its bytes", () =>
    withGroup(async (group) => {
      const floats = Float64Array.of(0, 1.5, -2.25, 3);
      let [chunks, restored] = [[], undefined];
      const stateMachine = {
        apply: (commands) => commands.map(() => 0),
        snapshot: () => chunks,
        async restore(read) {
          const bytes = (await Array.fromAsync(read)).flatMap((chunk) => [...chunk]);
          restored = [...new Float64Array(Uint8Array.from(bytes).buffer)];
        },
      };
      const node = await group.start("a", { ...alone, stateMachine });
      await group.leader();
      await group.time.value(node.barrier());
      for (chunks of [["text"], [floats.buffer], [[1]], [undefined], Uint8Array.of(1), "text"]) {
        assert((await group.time.settled(node.snapshot())).error instanceof TypeError);
      }
      chunks = [floats.subarray(1, 3), new DataView(floats.buffer, 24)];
      await group.time.value(node.snapshot());
      await group.stop("a");
      await group.start("a", { ...alone, stateMachine });
      assertEquals(restored, [1.5, -2.25, 3]);
    }));

  it("bounds the log of a follower, which catches up from the leader's", () =>
    withGroup(async (group) => {
      const options = { logger: SILENT, snapshotBytes: 1_000, trailingEntries: 2 };
      await group.bootstrap(["a", "b", "c"], options);
      const leader = await group.leader();
      const [follower] = group.others(leader);
      group.members.get(follower.id).journal.snapshot = fail;
      const lines = Array.from({ length: 60 }, (_, at) => `${at}`.padEnd(999));
      for (const text of lines) {
        await group.time.value(leader.propose(line(text)));
        await group.time.pass(20);
        const { lastIndex, snapshot } = follower.status;
        assert(lastIndex - (snapshot?.index ?? 0) <= 20, `it holds ${lastIndex} entries`);
      }
      await group.time.value(leader.snapshot());
      await group.time.until("it has a snapshot", () => follower.stats.snapshots.received >= 2);
    }));
});

describe("a follower whose state machine stalls", () => {
  it("takes a bounded backlog, still votes, and catches up later", () =>
    withGroup(async (group) => {
      const MIB = 2 ** 20;
      await group.bootstrap(["a", "b", "c"], { logger: SILENT, maxUnappliedBytes: 2 * MIB });
      const leader = await group.leader();
      const [stalled, other] = group.others(leader);
      const { promise, resolve } = Promise.withResolvers();
      group.members.get(stalled.id).journal.blocker = promise;
      for (let i = 0; i < 30; i++) await group.time.value(leader.propose(new Uint8Array(MIB / 2)));
      await group.time.pass(300);
      const missing = leader.status.lastIndex - stalled.status.lastIndex;
      assert(missing >= 16 && missing <= 20, `it lacks ${missing} entries`);
      assert(stalled.stats.refused.backlog > 0);
      assertEquals(stalled.status.leader.id, leader.id);

      await group.stop(leader.id);
      await group.time.until("its vote elects the other", () => other.status.role === "leader");
      resolve();
      await group.time.value(other.barrier());
      const { journal } = group.members.get(stalled.id);
      await group.time.until("it has caught up", () => journal.lines.length === 30);
    }));
});

describe("a majority of followers whose state machines stall", () => {
  it("is named by the proposals that time out, also by forwarded ones", () =>
    withGroup(async (group) => {
      const options = { maxUnappliedBytes: 2 ** 21, forwardProposals: true, timeoutMs: 500 };
      await group.bootstrap([..."abcde"], { logger: SILENT, ...options });
      const leader = await group.leader();
      const [healthy, ...stalled] = group.others(leader);
      const { promise, resolve } = Promise.withResolvers();
      for (const { id } of stalled) group.members.get(id).journal.blocker = promise;
      for (let i = 0; i < 20; i++) {
        if ((await group.time.settled(leader.propose(new Uint8Array(2 ** 19)))).error) break;
      }
      for (const call of [() => leader.propose(line("a")), () => leader.barrier()]) {
        const { reason, message } = await refused(group, call());
        assertEquals(reason, "timeout");
        assertStringIncludes(
          message,
          `${stalled.map(({ id }) => id).join(", ")} answer heartbeats`,
        );
        assertStringIncludes(message, "state machine");
      }
      assertStringIncludes(
        (await refused(group, healthy.propose(line("a")))).message,
        "state machine",
      );
      resolve();
      await group.time.value(leader.barrier({ timeoutMs: 5_000 }));
    }));
});

describe("the default codec of results", () => {
  it("gives a retry the exact result, or resultLost", () =>
    withGroup(async (group) => {
      const kept = [undefined, null, 1.5, "", { seats: ["12A", null], isPaid: true }];
      const changed = [new Map([[1, 2]]), new Date(0), NaN, -0, [undefined], { a: undefined }];
      const results = [...kept, ...changed, Uint8Array.of(1), new (class Seat {})(), () => {}];
      const apply = (commands) => commands.map(({ command }) => results[command[0]]);
      const stateMachine = Object.assign(new Journal(), { apply });
      const node = await group.start("a", { ...alone, stateMachine });
      await group.leader();
      for (const [at, result] of results.entries()) {
        const propose = () => node.propose(Uint8Array.of(at), session(at + 1));
        assertEquals((await group.time.value(propose())).result, result);
        if (at < kept.length) assertEquals((await group.time.value(propose())).result, result);
        else assertEquals((await refused(group, propose())).reason, "resultLost");
      }
    }));
});

describe("a user's codec of results", () => {
  it("may reuse its buffer, and return a view that the caller changes", () =>
    withGroup(async (group) => {
      const scratch = new Uint8Array(1);
      const results = { encode: (bytes) => (scratch.set(bytes), scratch), decode: (same) => same };
      const apply = (commands) => commands.map(({ command }) => command.slice());
      const stateMachine = Object.assign(new Journal(), { apply, results });
      const node = await group.start("a", { ...alone, stateMachine });
      await group.leader();
      for (const n of [1, 2, 1, 1, 2]) {
        const { result } = await group.time.value(node.propose(Uint8Array.of(n), session(n)));
        assertEquals(result, Uint8Array.of(n));
        result.fill(0);
      }
    }));
});
