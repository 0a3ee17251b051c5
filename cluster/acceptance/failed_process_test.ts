// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { eventually, needsEtcd, startEtcd } from "../coordination/etcd/client/_harness.ts";
import { decides, Members, settled } from "../coordination/external/_harness.ts";
import { needsPostgres, startPostgres } from "../coordination/postgres/_harness.ts";
import { etcd, postgres, raft } from "../../mod.ts";
import { exclusive } from "../services/objects/mod.ts";
import { needs } from "../../tests/_needs.ts";
import { Program } from "../../tests/support/program.ts";
import { engineInternalsOf } from "../member/internals.ts";

const SLOW = { timeout: 120_000 };
const MAIN = new URL("./testdata/faulty_main.ts", import.meta.url);
const KEYS = Array.from({ length: 20 }, (_, i) => `key ${i}`);
/** A failover that waits for a lease fails the test. */
const LEASE_MS = 20_000;

const engineOf = (cluster) => engineInternalsOf(cluster, "test").running("test");
const write = (cluster) => Promise.all(KEYS.map((key) => cluster.store("s").set(key, key)));

async function assertFailsOver(survivor, fail) {
  await write(survivor);
  const startedMs = performance.now();
  await fail();
  assertEquals(await Promise.all(KEYS.map((key) => survivor.store("s").get(key))), KEYS);
  await write(survivor);
  await exclusive(survivor, "held", () => {});
  const tookMs = performance.now() - startedMs;
  assert(tookMs < LEASE_MS * 0.7, `the failover took ${tookMs} ms`);
}

/** A failure is announced over the streams of the probes. */
const probed = (all, peer) =>
  eventually(() => {
    for (const one of all) {
      const { monitor, state } = engineOf(one);
      assert(monitor.reportOf(state.members.find(({ name }) => name === peer).id));
    }
  });

async function statusOf(addr, path) {
  const response = await fetch(`http://${addr}/cluster${path}`);
  return [response.status, (await response.json()).message];
}

const PROCESSES = needs("posix", "net", "read", "write", "run", "env", "sys");

describe("an error of the engine", PROCESSES, () => {
  const options = { partitions: 3, drainTimeoutMs: 0 };

  for (const mode of ["join", "mounted", "thread"]) {
    it(`leaves the process alive until SIGTERM: ${mode}`, SLOW, async () => {
      await using program = Program.of(MAIN, {});
      await using members = new Members({ leaseMs: LEASE_MS }, raft);
      const addr = await program.call("start", mode, LEASE_MS);
      const join = (name) => members.join(name, { ...options, clusterName: "test", seeds: [addr] });
      const peers = await Promise.all([join("b"), join("c")]);
      await eventually(() => {
        assertEquals(engineOf(peers[0]).strategy.controller.voters, 3);
        assert(peers[0].partitions.every(({ replicas }) => replicas.length === 3));
      });
      await probed(peers, "a");
      assertEquals(await statusOf(addr, "/health"), [200, "healthy"]);

      await assertFailsOver(peers[0], async () => {
        assertEquals(await program.call("failWithLock", mode === "thread"), "failed");
      });
      const failed = [503, "a has failed and must be restarted: TypeError: a bug"];
      assertEquals(
        [await statusOf(addr, "/health"), await statusOf(addr, "/ready")],
        [failed, failed],
      );
      program.signal("SIGTERM");
      const { output, code } = await program.endWithin(10_000);
      assertMatch(output, /this member has failed and must be restarted[^]*a bug/);
      assertEquals(code, mode === "mounted" ? 0 : "SIGTERM");
    });
  }

  async function assertControllerFails(members) {
    const all = await Promise.all([..."abc"].map((name) => members.join(name, options)));
    await settled(all);
    const controller = all.find(decides), others = all.filter((one) => one !== controller);
    await probed(others, controller.self.name);
    await assertFailsOver(others[0], async () => {
      engineOf(controller).defer(() => assert(false, "a bug"));
      await eventually(() => assert(controller.health.failed));
    });
    assertEquals(
      [others.filter(decides).length, (await statusOf(controller.self.addr, "/health"))[0]],
      [1, 503],
    );
    await controller.close();
  }

  it("fails the controller with etcd", { ...SLOW, ...needsEtcd() }, async () => {
    await using server = await startEtcd();
    await using members = new Members({ endpoints: server.endpoints, leaseMs: LEASE_MS }, etcd);
    await assertControllerFails(members);
  });

  it("fails the controller with PostgreSQL", { ...SLOW, ...needsPostgres() }, async () => {
    await using server = await startPostgres();
    const settings = { connectionString: server.url, persist: true, leaseMs: LEASE_MS };
    await using members = new Members(settings, postgres);
    await assertControllerFails(members);
  });
});
