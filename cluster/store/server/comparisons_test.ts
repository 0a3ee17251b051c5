// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { NO_STATE } from "../../coordination/core/state.ts";
import { Append } from "../core/replication/messages.ts";
import { Assignments } from "./assignments.ts";
import { Comparisons } from "./comparisons.ts";
import { Replicas } from "./replicas.ts";

const session = { number: 1 };

/** Member "a" has loaded a replica, and the other in-sync ones are on `peers`. */
function loadedWith(peers, record = {}) {
  const [replicas, assignments] = [new Replicas(), new Assignments()];
  replicas.apply(["cluster", "lineage"]);
  replicas.apply(["make", 0, "a#1", 2, true]);
  replicas.attach({ add() {} });
  replicas.get(0).isInSync = true;
  const members = [{ name: "a", session }, ...peers].map((one) => ({ ...one, id: one.name }));
  const inSync = members.map(({ id }) => ({ member: id, addedVersion: 1 }));
  assignments.update({ ...NO_STATE, members, partitions: [{ inSync, ...record }] });
  const comparisons = new Comparisons({ local: { member: "a" } }, replicas, assignments);
  return { comparisons, assignments, local: replicas.get(0) };
}

describe("a loaded replica", () => {
  it("is pending while it is in sync with others, and before the first state", () => {
    assertEquals(loadedWith([]).comparisons.isPending, false);
    const { comparisons, assignments, local } = loadedWith([{ name: "b", session }]);
    assertEquals(comparisons.isPending, true);
    local.isInSync = false;
    assertEquals(comparisons.isPending, false);
    assignments.update(NO_STATE);
    assertEquals(comparisons.isPending, true);
  });

  it("is a problem only if no other in-sync replica can respond, and no recovery runs", () => {
    const awaited = (...setup) => loadedWith(...setup).comparisons.problem?.match(/"\w"/g);
    const quarantine = { cause: "link", peers: ["a"] };
    assertEquals(awaited([]), undefined);
    assertEquals(awaited([{ name: "b" }, { name: "c", session }]), undefined);
    assertEquals(awaited([{ name: "b" }], { recovering: true }), undefined);
    assertEquals(awaited([{ name: "b" }, { name: "c", session, disk: "fails" }]), undefined);
    assertEquals(awaited([{ name: "b" }, { name: "c" }]), ['"b"', '"c"']);
    assertEquals(awaited([{ name: "b", session, quarantine }]), ['"b"']);
  });

  it("is neither a problem nor fenced once it is compared", () => {
    const { comparisons, local: { replica } } = loadedWith([{ name: "b" }], {
      leader: { epoch: 5 },
    });
    replica.isUncompared = false;
    comparisons.fence(0);
    assertEquals(
      [comparisons.isPending, comparisons.problem, replica.epoch],
      [false, undefined, 0],
    );
  });

  it("is not confirmed by a deposed leader", () => {
    const { comparisons, local: { replica } } = loadedWith([{ name: "b" }], {
      leader: { epoch: 5 },
    });
    comparisons.fence(0);
    const results = [4, 5].map((epoch) => {
      const first = { position: 1, epoch, timeMs: 0, writes: [] };
      replica.step(new Append("a#1", true, epoch, { position: 0, epoch: 0 }, [first], 0));
      return replica.isUncompared;
    });
    assertEquals(results, [true, false]);
  });
});
