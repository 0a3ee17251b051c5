// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { Cluster, ClusterError, raft } from "../../mod.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";
import { awaitOriginalDown } from "./original.ts";

describe("a copy of a member's directory", needs("net", "read", "write", "env", "sys"), () => {
  it("starts at another address only when its member is down", { timeout: 90_000 }, async () => {
    const root = await mkdtemp(`${tmpdir()}/copy-`);
    const [live, trial] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const join = (listen, dir) =>
      Cluster.join({
        name: "a",
        listen,
        coordination: raft({ dir }),
        partitions: 2,
        logger: false,
      });
    try {
      const first = await join(live, `${root}/live`);
      await first.store("s").set("key", "old");
      await first.close();
      await cp(`${root}/live`, `${root}/copy`, { recursive: true });
      await using original = await join(live, `${root}/live`);
      const error = await assertRejects(() => join(trial, `${root}/copy`), ClusterError, live);
      assertEquals([error.reason, original.self.addr], ["nameTaken", live]);
      await original.close();
      await using copy = await join(trial, `${root}/copy`);
      assertEquals(await copy.store("s").get("key"), "old");
    } finally {
      await rm(root, { recursive: true, force: true });
    }
  });
});

describe("a member whose log does not have its address yet", () => {
  it("does not wait for a session at its own address", async () => {
    const start = (liveAt) =>
      awaitOriginalDown({
        member: "d~1",
        ownAddr: "d:1",
        addrs: ["a:1"],
        rpc: { request: () => Promise.resolve({ isSelf: false, liveAt }) },
        clock: {
          now: () => 0,
          setTimer() {
            throw new Error("waits");
          },
        },
        leaseMs: 1_000,
        isStopped: () => false,
      });
    await start("d:1");
    await assertRejects(() => start("elsewhere:1"), Error, "waits");
  });
});
