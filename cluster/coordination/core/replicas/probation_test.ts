// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Log, settle } from "../_harness.ts";
import { memberNamed } from "../state.ts";
import { hasLastEstablishedReplica, heldReplicasOf } from "./probation.ts";
import { isMoving, Rebalancer } from "./rebalancer.ts";

/** A balanced cluster of the members `old0`, …, which `new0`, … have joined. */
function deployed({ old = 3, added = 6, all = {}, partitions = 32 } = {}) {
  const [log, control] = [new Log().bootstrap(partitions), new Rebalancer(0, 0, 0)];
  const run = (...commands) => (commands.forEach((one) => log.do(one)), settle(log, control, 0));
  for (let i = 0; i < old; i++) log.join(`old${i}~1`, { hasAppData: true, ...all });
  run();
  for (let i = 0; i < added; i++) {
    log.join(`new${i}~1`, { hasAppData: true, onProbation: true, ...all });
  }
  run();
  const end = (name) => {
    const { id: member, session } = memberNamed(log.state, name);
    return { type: "end", member, session: session.number, atMs: 0, leads: [] };
  };
  return { log, control, run, end };
}

const on = (prefix, { inSync }) => inSync.filter(({ member }) => member.startsWith(prefix)).length;
const extras = ({ partitions }, replicas = 3) =>
  partitions.filter(({ inSync }) => inSync.length > replicas);

describe("members on probation", () => {
  it("get their share, and leave each partition on an established member", async () => {
    const sizes = [[1, 5], [1, 8], [2, 3]].map(([min, max]) => fc.integer({ min, max }));
    await fc.assert(
      fc.property(...sizes, (old, added, replicas) => {
        const { log: { state }, control } = deployed({
          old,
          added,
          all: { replicas },
          partitions: 16,
        });
        assert(state.partitions.every((one) => on("old", one) > 0));
        for (const one of extras(state, replicas)) {
          assertEquals([on("old", one), on("new", one)], [1, replicas]);
        }
        assertEquals(heldReplicasOf(state).length, extras(state, replicas).length);
        assertEquals([control.planned(state), isMoving(state)], [[], false]);
        const led = state.members.map(({ id }) =>
          state.partitions.filter(({ leader }) => leader.member === id).length
        );
        assert(Math.max(...led) - Math.min(...led) <= 1, `${led}`);
      }),
      { numRuns: 25, seed: 1 },
    );
  });

  it("are placed like any other if no member is established, or with one replica", () => {
    const tableOf = (all) => deployed({ all }).log.state.partitions;
    assertEquals(tableOf({ onProbation: true }), tableOf({ onProbation: false }));
    const single = { replicas: 1, minReplicas: 1 };
    assertEquals(tableOf(single), tableOf({ ...single, onProbation: false }));
  });

  it("may demote any replica but the last on an established member in service", () => {
    const { log, end } = deployed({ old: 2, added: 1 });
    const kept = () =>
      log.state.members.filter(({ id }) => hasLastEstablishedReplica(log.state, 0, id)).map((
        { name },
      ) => name);
    assertEquals(kept(), []);
    log.do(end("old0"));
    assertEquals(kept(), ["old1"]);
    log.do(end("old1"));
    assertEquals(kept(), []);
  });

  it("release the held replicas once they are established", () => {
    const { log, run } = deployed();
    assert(extras(log.state).length > 0);
    run(
      ...log.state.members.map(({ name }) => ({
        type: "update",
        name,
        profile: { onProbation: false },
      })),
    );
    assertEquals(extras(log.state), []);
  });

  for (
    const [what, commandOf] of Object.entries({
      "leaves": ({ id }) => ({ type: "leave", member: id, returns: false }),
      "restarts": ({ id }) => ({ type: "leave", member: id, returns: true }),
      "is drained": ({ name }) => ({ type: "update", name, profile: { weight: 0 } }),
      "is quarantined": ({ id, session }) => ({
        type: "quarantine",
        member: id,
        session: session.number,
        quarantine: { cause: "crashLoop", failures: 3, forMs: 1 },
      }),
    })
  ) {
    it(`hold nothing on a member that ${what}`, () => {
      const { log, run } = deployed({ old: 1, all: { protocols: [1, 5] } });
      assert(extras(log.state).length > 0);
      run({ type: "upgrade", level: 5 }, commandOf(memberNamed(log.state, "old0")));
      assertEquals(extras(log.state), []);
    });
  }

  it("hold nothing on a member whose budget is full, and move nothing back", () => {
    const { log, control, run } = deployed({ old: 1 });
    control.setFull(["new0~1"]);
    assertEquals(run(), 0);
    control.setFull(["old0~1"]);
    run();
    assertEquals(extras(log.state), []);
    control.setFull([]);
    assertEquals(run(), 0);
  });

  for (
    const [what, options, keeps] of [
      ["lose their share in a crash", {}, false],
      ["keep a share that is on their disks", { all: { disk: "works" } }, true],
      ["keep a share that the established members cannot take", { old: 2 }, true],
    ]
  ) {
    it(what, () => {
      const { log, run, end } = deployed({ added: 3, ...options });
      run(...["new0", "new1", "new2"].map(end));
      assert(log.state.partitions.every((one) => on("old", one) >= (keeps ? 2 : 3)));
      assertEquals(log.state.partitions.some((one) => on("new", one) > 0), keeps);
    });
  }

  it("leave no unfinished replicas that wait for each other", () => {
    const { log, run, end } = deployed({ added: 0 });
    for (const id of ["x~1", "y~1"]) log.join(id, { onProbation: true });
    const change = {
      partition: 0,
      expectedVersion: log.state.partitions[0].version,
      lagging: ["x~1", "y~1"],
    };
    for (const command of [{ type: "assign", changes: [change], atMs: 0 }, end("x"), end("y")]) {
      log.do(command);
    }
    const control = new Rebalancer();
    for (let i = 0; i < 2; i++) log.do(control.next(log.state, 0, 0));
    assertEquals(log.state.partitions[0].lagging, []);
    assertEquals(run(), 0);
  });
});
