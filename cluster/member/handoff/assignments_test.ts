// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { systemClock } from "../../../kit/clock.ts";
import { Log } from "../../coordination/core/_harness.ts";
import type { MarkInSync, PartitionChange } from "../../coordination/core/commands.ts";
import { memberOf } from "../../coordination/core/state.ts";
import { HandoffCoordinator } from "./assignments.ts";

const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** One partition, which a has and b is to copy. What b reports is committed only when the test says so. */
class Scene {
  readonly log: Log = new Log().bootstrap(1);
  /** The sources of each call of b's hook. */
  readonly calls: string[] = [];
  readonly reports: MarkInSync[] = [];
  readonly #holdings = new HandoffCoordinator({
    clock: systemClock(),
    logger: silent,
    member: () => "b~1",
    call: (_partition, { from }) => this.calls.push(from.join()),
    copied: (replicas) => this.reports.push({ type: "markInSync", member: "b~1", replicas }),
  });

  constructor(level = 1) {
    for (const id of ["a~1", "b~1", "c~1"]) this.join(id);
    this.log.do({ type: "upgrade", level });
    this.assign({ lagging: ["a~1"] });
    this.begin("a~1");
    this.assign({ lagging: ["b~1"], lead: "a~1" });
  }

  get record() {
    return this.log.state.partitions[0]!;
  }

  join(id: string): void {
    this.log.join(id, { hasAppData: true, protocols: [1, 8] });
  }

  assign(change: Partial<PartitionChange>): void {
    const changes = [{ partition: 0, expectedVersion: this.record.version, ...change }];
    assert(this.log.do({ type: "assign", atMs: 0, changes }).done);
  }

  begin(member: string): void {
    const { addedVersion } = this.record.lagging.find((one) => one.member === member)!;
    assert(
      this.log.do({ type: "markInSync", member, replicas: [[0, addedVersion, "begun"]] }).done,
    );
  }

  store(): void {
    assert(this.log.do({ type: "store", partition: 0, epoch: this.record.leader!.epoch }).done);
  }

  silence(member: string): void {
    const session = memberOf(this.log.state, member)!.session!.number;
    this.log.do({ type: "end", member, session, atMs: 0, leads: [] });
  }

  evict(member: string): void {
    this.silence(member);
    this.log.do({ type: "evict", member, reason: "evicted", atMs: 0 });
  }

  /** b hears the state, and its hook runs. */
  hear(): Promise<void> {
    this.#holdings.update(this.log.state);
    return new Promise((resolve) => void setTimeout(resolve));
  }

  [Symbol.dispose](): void {
    this.#holdings.close();
  }
}

describe("HandoffCoordinator", () => {
  it("never starts a partition empty while its in-sync replicas are down", async () => {
    using scene = new Scene();
    scene.silence("a~1");
    await scene.hear();
    assertEquals(scene.calls, []);
    scene.log.join("a~1", { hasAppData: true });
    await scene.hear();
    assertEquals(scene.calls, ["a~1"]);
  });

  it("copies only while its member is adding, and again if that was interrupted", async () => {
    using scene = new Scene(8);
    scene.assign({ lagging: ["b~1", "c~1"] });
    await scene.hear();
    assertEquals(scene.calls.length, 1);
    scene.silence("b~1");
    scene.join("b~1");
    await scene.hear();
    assertEquals(scene.calls.length, 1);
    scene.silence("c~1");
    await scene.hear();
    assertEquals(scene.calls.length, 2);
    assertEquals(scene.reports.map((one) => scene.log.do(one).done), [false, true]);
  });

  for (const hearsLoss of [true, false]) {
    const how = hearsLoss ? "hears" : "misses";

    it(`a late report of a replica is ignored after an empty start (${how} the loss)`, async () => {
      using scene = new Scene();
      await scene.hear();
      scene.evict("a~1");
      if (hearsLoss) await scene.hear();
      scene.assign({ lagging: ["b~1", "c~1"] });
      scene.begin("c~1");
      await scene.hear();
      assertEquals(scene.calls, ["a~1", "c~1"]);
      assertEquals(scene.reports.map((one) => scene.log.do(one).done), [false, true]);
    });

    it(`copies again after another replica of a store was chosen (${how} the loss)`, async () => {
      using scene = new Scene();
      scene.store();
      await scene.hear();
      scene.evict("a~1");
      if (hearsLoss) await scene.hear();
      scene.assign({ recovered: true, lost: true, inSync: ["c~1"] });
      await scene.hear();
      assertEquals(scene.calls, ["a~1", "c~1"]);
    });
  }

  it("reports again when the store is gone whose leader was to report", async () => {
    using scene = new Scene();
    scene.store();
    await scene.hear();
    scene.assign({ recovered: true, empty: true, lost: true });
    await scene.hear();
    assertEquals(scene.reports.map((one) => scene.log.do(one).done), [false, true]);
  });
});
