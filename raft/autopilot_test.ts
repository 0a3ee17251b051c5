// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { Clock } from "../kit/clock.ts";
import { Autopilot, type AutopilotRules, decide, type MemberHealth } from "./autopilot.ts";
import type { MemberChange } from "./core/contract.ts";
import type { ClusterConfig } from "./core/entry.ts";
import { Group, turn } from "./node/_harness_nodes.ts";
import type { RaftNodeStatus } from "./node/node_status.ts";

const ids = ["a", "b", "c", "d", "e"];
const config = (voters: string[], learners: string[] = []): ClusterConfig => ({
  voters,
  votersOutgoing: [],
  learners,
  learnersNext: [],
  autoLeave: false,
  addresses: ids.map((id) => [id, `${id}:1`] as const),
});
const rules: AutopilotRules = { stabilizationMs: 10, deadAfterMs: 100, minVoters: 3 };
const healthyMember = (since = 0): MemberHealth => ({ healthy: true, since, heardAt: 1_000 });
const unhealthyMember = (heardAt: number): MemberHealth => ({
  healthy: false,
  since: heardAt,
  heardAt,
});
const decided = (
  over: ClusterConfig,
  health: Record<string, MemberHealth>,
  more: Partial<AutopilotRules> = {},
) =>
  decide(
    { self: "a", config: over, health: new Map(Object.entries(health)), now: 1_000 },
    { ...rules, ...more },
  );

/** The status of a leader whose only learner has replicated through `match`. */
function leadingWithLearner(
  { commitIndex, match }: { readonly commitIndex: number; readonly match: number },
): RaftNodeStatus {
  return {
    id: "a",
    role: "leader",
    term: 2,
    config: config(["a", "b", "c"], ["d"]),
    configIndex: 7,
    configCommitted: true,
    commitIndex,
    peers: [{ id: "d", match, silentMs: 0, isDeparting: false }],
  } as unknown as RaftNodeStatus;
}

describe("decide()", () => {
  it("promotes a learner that has been healthy for stabilizationMs", () => {
    const group = config(["a", "b", "c"], ["d"]);
    assertEquals(
      decided(group, { b: healthyMember(), c: healthyMember(), d: healthyMember(995) }),
      [],
    );
    assertEquals(
      decided(group, { b: healthyMember(), c: healthyMember(), d: healthyMember(990) }),
      [
        { type: "addVoter", id: "d", address: "d:1" },
      ],
    );
    assertEquals(
      decided(
        group,
        { b: healthyMember(), c: healthyMember(), d: healthyMember() },
        { mayVote: () => false },
      ),
      [],
    );
  });

  it("removes dead members, but keeps minVoters and requires a live majority", () => {
    const four = config(["a", "b", "c", "d"]);
    assertEquals(
      decided(four, { b: healthyMember(), c: healthyMember(), d: unhealthyMember(900) }),
      [{
        type: "remove",
        id: "d",
      }],
    );
    assertEquals(
      decided(four, { b: healthyMember(), c: healthyMember(), d: unhealthyMember(901) }),
      [],
    );
    assertEquals(
      decided(four, { b: healthyMember(), c: unhealthyMember(0), d: unhealthyMember(0) }),
      [],
      "half is not a majority",
    );
    assertEquals(
      decided(config(["a", "b", "c"]), { b: healthyMember(), c: unhealthyMember(0) }),
      [],
    );
    assertEquals(
      decided(config(["a", "b", "c"], ["d"]), {
        b: healthyMember(),
        c: healthyMember(),
        d: unhealthyMember(0),
      }),
      [
        { type: "remove", id: "d" },
      ],
    );
  });

  it("keeps one voter per zone, and replaces an unhealthy one", () => {
    const zoneOf = (id: string) => ({ a: "1", b: "2", c: "3", d: "3" })[id];
    const group = config(["a", "b", "c"], ["d"]);
    assertEquals(
      decided(group, { b: healthyMember(), c: healthyMember(), d: healthyMember() }, { zoneOf }),
      [],
    );
    assertEquals(
      decided(
        group,
        { b: healthyMember(), c: unhealthyMember(999), d: healthyMember() },
        { zoneOf },
      ),
      [
        { type: "addVoter", id: "d", address: "d:1" },
        { type: "addLearner", id: "c", address: "c:1" },
      ],
    );
  });

  it("makes no change while the configuration is joint", () => {
    const joint = { ...config(["a", "b", "c"], ["d"]), votersOutgoing: ["a", "b"] };
    assertEquals(
      decided(joint, { b: healthyMember(), c: healthyMember(), d: healthyMember() }),
      [],
    );
  });
});

describe("Autopilot", () => {
  it("acts only on the leader, conditional on the configuration index", async () => {
    let now = 0;
    const clock: Clock = { now: () => now, setTimer: () => () => {} };
    const requests: { changes: readonly MemberChange[]; at: number | undefined }[] = [];
    const status = {
      ...leadingWithLearner({ commitIndex: 5_000, match: 4_500 }),
      peers: ["b", "c", "d"].map((id) => ({
        id,
        state: "replicate",
        match: 4_500,
        next: 4_501,
        silentMs: 20,
        isDeparting: false,
      })),
    } as unknown as RaftNodeStatus;
    const node = {
      status,
      changeMembership: (
        changes: readonly MemberChange[],
        options?: { expectedConfigIndex?: number },
      ) => {
        requests.push({ changes, at: options?.expectedConfigIndex });
        return Promise.resolve(8);
      },
    };
    const autopilot = new Autopilot({ node, clock, stabilizationMs: 50 });
    await autopilot.look();
    node.status = { ...status, term: 3 }; // observations from another term are discarded
    now = 40;
    await autopilot.look();
    now = 89;
    await autopilot.look();
    assertEquals(requests, []);
    now = 90;
    await autopilot.look();
    assertEquals(requests, [{
      changes: [{ type: "addVoter", id: "d", address: "d:1" }],
      at: 7,
    }]);
    node.status = { ...status, role: "follower" };
    await autopilot.look();
    assertEquals(autopilot.health.size, 0);
    await autopilot.close();
  });

  it("does not promote a learner that never acknowledged an entry", async () => {
    const clock: Clock = { now: () => 0, setTimer: () => () => {} };
    const status = leadingWithLearner({ commitIndex: 7, match: 0 });
    let requests = 0;
    const autopilot = new Autopilot({
      node: { status, changeMembership: () => Promise.resolve(++requests) },
      clock,
      stabilizationMs: 0,
    });
    await autopilot.look();
    assertEquals(requests, 0);
    await autopilot.close();
  });

  it("logs a callback's error and keeps running", async () => {
    let fire = () => {};
    const clock: Clock = { now: () => 0, setTimer: (_ms, callback) => (fire = callback, () => {}) };
    const errors: unknown[] = [];
    const quiet = { debug: () => {}, info: () => {}, warn: () => {} };
    const status = leadingWithLearner({ commitIndex: 5, match: 5 });
    let requests = 0;
    const autopilot = new Autopilot({
      node: { status, changeMembership: () => Promise.resolve(++requests) },
      clock,
      stabilizationMs: 0,
      onChange: () => {
        throw new Error("the callback failed");
      },
      logger: {
        ...quiet,
        error: (_message, fields) => {
          errors.push(fields?.["error"]);
          throw new Error("the logger failed");
        },
      },
    });
    for (let check = 1; check <= 2; check++) {
      const armed = fire;
      fire();
      while (fire === armed) await Promise.resolve();
      assertEquals([requests, errors.length], [check, check]);
    }
    assert(String(errors[0]).includes("the callback"));
    await autopilot.close();
  });
});

describe("an Autopilot of a running node", () => {
  it("leaves no timer behind when the node closes, also if that was before its start", async () => {
    const group = new Group();
    await group.bootstrap(["a"]);
    const node = await group.leader();
    const timers = new Set();
    const clock = {
      now: () => 0,
      setTimer: (_, fire) => (timers.add(fire), () => timers.delete(fire)),
    };
    new Autopilot({ node, clock });
    await group.time.pass(100);
    assertEquals(timers.size, 1);
    await group.time.value(group.close());
    new Autopilot({ node, clock });
    await turn();
    assertEquals(timers.size, 0);
  });
});
