// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { NO_STATE } from "../core/state.ts";
import { LocalState } from "./local_state.ts";

const partitions = [{ version: 1, inSync: [], lagging: [] }];
const STATE = { ...NO_STATE, cluster: "c0ffee.1", version: 1, partitions };
const KEPT = { name: "a", clusterName: "shop", incarnation: 5, state: STATE };

async function onFullDisk(kept, state = STATE) {
  const warnings = [];
  const local = new LocalState({
    name: "a",
    wallMs: () => 1_000,
    changed() {},
    logger: { info() {}, warn: (text) => warnings.push(text) },
    stores: {
      open: () => Promise.resolve(kept),
      save: () => Promise.reject(Object.assign(new Error("no space"), { code: "ENOSPC" })),
    },
  }, () => {});
  await local.load();
  local.adopt(state);
  return { local, warnings };
}

describe("a member whose disk is full", () => {
  it("joins the cluster that its directory records", async () => {
    const { local, warnings } = await onFullDisk(KEPT);
    await local.enter(STATE.cluster);
    assertEquals([local.hasJoined, warnings], [true, ["member.json was not written"]]);
  });

  it("does not join under an identity that its directory lacks, and says why", async () => {
    const evicted = await onFullDisk(KEPT);
    await evicted.local.forget(STATE.cluster);
    const successor = await onFullDisk(KEPT, { ...STATE, cluster: "c0ffee.2" });
    for (const { local } of [await onFullDisk(undefined), evicted, successor]) {
      const enter = () => local.enter(local.state.cluster);
      const { code } = await assertRejects(enter, Error, "no space. Free space on that disk");
      assertEquals([code, local.hasJoined], ["ENOSPC", false]);
    }
  });
});
