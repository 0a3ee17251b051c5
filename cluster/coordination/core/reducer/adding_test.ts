// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log } from "../_harness.ts";
import { memberOf } from "../state.ts";

const OWN_DATA = { hasAppData: true, protocols: [1, 8] };

/** One partition that a leads, and of which b and c lag. */
class Scene {
  log = new Log().bootstrap(1);

  constructor({ level = 8, hasAppData = true } = {}) {
    for (const id of ["a~1", "b~1", "c~1", "d~1"]) this.log.join(id, { ...OWN_DATA, hasAppData });
    assert(this.log.do({ type: "upgrade", level }).done);
    this.assign({ lagging: ["a~1"] });
    assert(this.report("a~1", "begun"));
    this.assign({ lagging: ["b~1"], lead: "a~1" });
    this.assign({ lagging: ["b~1", "c~1"] });
  }

  get record() {
    return this.log.state.partitions[0];
  }

  get adding() {
    return this.record.lagging.at(-1)?.member;
  }

  assign(change) {
    const changes = [{ partition: 0, expectedVersion: this.record.version, ...change }];
    assert(this.log.do({ type: "assign", atMs: 0, changes }).done);
  }

  report(member, how, more = {}) {
    const { addedVersion } = this.record.lagging.find((one) => one.member === member);
    return this.log.do({ type: "markInSync", member, replicas: [[0, addedVersion, how]], ...more })
      .done;
  }

  down(member) {
    const session = memberOf(this.log.state, member).session.number;
    assert(this.log.do({ type: "end", member, session, atMs: 0, leads: [] }).done);
  }

  up(member) {
    this.log.join(member, OWN_DATA);
  }
}

describe("the replica that applications see as adding", () => {
  it("stays when another is assigned, and the next follows once it is in sync", () => {
    const scene = new Scene();
    const { addingVersion } = scene.record;
    scene.assign({ lagging: ["b~1", "c~1", "d~1"] });
    assertEquals([scene.adding, scene.record.addingVersion], ["b~1", addingVersion]);
    assert(scene.report("b~1", addingVersion));
    assertEquals([scene.adding, scene.record.addingVersion], ["c~1", scene.log.state.version]);
    assert(scene.report("c~1", scene.record.addingVersion));
    assert(scene.report("d~1", scene.record.addingVersion));
    assertEquals(scene.record.addingVersion, undefined);
  });

  it("leaves the record alone while nothing changes, also when no lagging member is live", () => {
    const scene = new Scene();
    for (const change of [() => {}, () => (scene.down("c~1"), scene.down("b~1"))]) {
      change();
      const { record } = scene;
      assert(scene.log.do({ type: "pause", atMs: 0, forMs: 1 }).done);
      assert(scene.record === record);
    }
  });

  it("stays when it was assigned in the version that opened its session", () => {
    const scene = new Scene();
    scene.assign({ lagging: ["b~1"] });
    scene.down("b~1");
    scene.up("b~1");
    const { record } = scene;
    assertEquals(record.addingVersion, memberOf(scene.log.state, "b~1").session.number);
    scene.log.do({ type: "pause", atMs: 0, forMs: 1 });
    assert(scene.record === record);
  });

  it("is the only one whose copy counts", () => {
    const scene = new Scene();
    assertEquals([scene.report("c~1"), scene.report("b~1")], [false, false]);
    assertEquals(scene.report("c~1", scene.record.addingVersion), false);
  });

  it("gives way when it is down, and does not take its place back", () => {
    const scene = new Scene();
    const { addingVersion } = scene.record;
    scene.down("b~1");
    scene.up("b~1");
    assertEquals(scene.adding, "c~1");
    assert(scene.report("c~1", scene.record.addingVersion));
    assertEquals([scene.adding, scene.report("b~1", addingVersion)], ["b~1", false]);
  });

  it("gives way when its disk fails, or its link to the leader", () => {
    for (
      const command of [
        { type: "update", name: "b", profile: { disk: "fails" } },
        { type: "quarantine", member: "b~1", quarantine: { cause: "link", peers: ["a"] } },
      ]
    ) {
      const scene = new Scene();
      const session = memberOf(scene.log.state, "b~1").session.number;
      assert(scene.log.do({ ...command, session }).done);
      assertEquals(scene.adding, "c~1");
    }
  });

  it("copies again after it was down, since applications then skip it", () => {
    const scene = new Scene();
    scene.assign({ lagging: ["b~1"] });
    const { addingVersion } = scene.record;
    scene.down("b~1");
    assertEquals(scene.report("b~1", addingVersion), false);
    scene.up("b~1");
    assertNotEquals(scene.record.addingVersion, addingVersion);
    assertEquals(scene.report("b~1", addingVersion), false);
    assert(scene.report("b~1", scene.record.addingVersion));
  });

  it("is promoted by the leader of a store, but not while it is down", () => {
    const scene = new Scene();
    scene.assign({ lagging: ["b~1"] });
    assert(scene.log.do({ type: "store", partition: 0, epoch: scene.record.leader.epoch }).done);
    const promote = () => scene.report("b~1", undefined, { expectedVersion: scene.record.version });
    scene.down("b~1");
    assertEquals(promote(), false);
    scene.up("b~1");
    assert(promote());
  });

  it("is still selected after the last member has dropped its hooks", () => {
    const scene = new Scene();
    for (const name of "abcd") {
      scene.log.do({ type: "update", name, profile: { hasAppData: false } });
    }
    assert(scene.report("b~1", scene.record.addingVersion));
    assertEquals(scene.record.addingVersion, scene.log.state.version);
  });

  for (const options of [{ level: 7 }, { hasAppData: false }]) {
    it(`is not selected with ${JSON.stringify(options)}`, () => {
      const scene = new Scene(options);
      assertEquals([scene.adding, scene.record.addingVersion], ["c~1", undefined]);
      assertEquals([scene.report("b~1"), scene.report("c~1")], [true, true]);
    });
  }
});
