// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needsEtcd, startEtcd } from "../coordination/etcd/client/_harness.ts";
import { needsPostgres, startPostgres } from "../coordination/postgres/_harness.ts";
import { Cluster, postgres, raft } from "../../mod.ts";
import { exclusive } from "../services/objects/mod.ts";
import { needs } from "../../tests/_needs.ts";
import { temporaryDirectory } from "../../tests/released/fixtures.ts";
import { Program } from "../../tests/support/program.ts";
import { engineInternalsOf } from "../member/internals.ts";

const SLOW = { timeout: 180_000 };
const file = (name) => new URL(`./testdata/${name}_main.ts`, import.meta.url);

async function assertWorks(strategy, settings, starts) {
  await using member = Program.of(file("member"), {});
  for (let start = 1; start <= starts; start++) {
    await member.call("join", strategy, { leaseMs: 10_000, ...settings });
    assertEquals(await member.call("useEverything"), [
      start,
      start,
      start,
      "message",
      "task",
      true,
      200,
    ]);
    await member.call("close");
  }
}

describe("a member with a real thread", needs("net", "read", "write", "run", "env", "sys"), () => {
  it("has the whole API, and keeps its data in a directory", SLOW, async () => {
    using dir = temporaryDirectory();
    await assertWorks("raft", { dir: dir.path }, 2);
  });

  it("has the whole API on etcd", { ...SLOW, ...needsEtcd() }, async () => {
    await using server = await startEtcd();
    await assertWorks("etcd", { endpoints: server.endpoints }, 1);
  });

  it("has the whole API on PostgreSQL", { ...SLOW, ...needsPostgres() }, async () => {
    await using server = await startPostgres();
    await assertWorks("postgres", { connectionString: server.url, persist: true }, 1);
  });

  it("aborts its signals and tells a member without a thread when it exits", SLOW, async () => {
    const settings = { leaseMs: 60_000 };
    await using peer = await Cluster.join({
      listen: "127.0.0.1:0",
      clusterName: "test",
      partitions: 2,
      replicas: 1,
      coordination: raft(settings),
      closeOnSignals: false,
      logger: false,
      drainTimeoutMs: 0,
    });
    await using member = Program.of(file("member"), {});
    await member.call("join", "raft", settings, {
      seeds: [peer.self.addr],
      weight: 0,
      replicas: 1,
    });
    const { monitor, state } = engineInternalsOf(peer, "test").running("test");
    await assertRejects(() => member.call("exitWithLock"));
    const { code, output } = await member.ended;
    assertMatch(`${code} ${output}`, /^3 [^]*the lock's signal aborted/);
    await exclusive(peer, "held", () => {});
    assert(monitor.exits.has(state.members.find(({ name }) => name === "a").session.number));
  });

  it("fails, and keeps its process alive, when the thread dies", SLOW, async () => {
    await using member = Program.of(file("member"), {});
    await member.call(
      "join",
      "raft",
      { leaseMs: 30_000 },
      { engineFile: fileURLToPath(file("mortal_engine")) },
    );
    const [outcome, message, ...after] = await member.call("killEngine");
    assertMatch(message, /thread has ended.*a bug/s);
    assertEquals([outcome, ...after], ["unknown", "failed", true, false, 503]);
    await member.call("close");
  });

  it("names the remedy when it cannot start", SLOW, async () => {
    const join = (options) => () =>
      Cluster.join({ thread: true, listen: "127.0.0.1:0", clusterName: "test", ...options });
    const pool = { connect() {}, on() {}, off() {}, totalCount: 0 };
    await assertRejects(join({ engineFile: file("missing") }), Error, "runEngine()");
    await assertRejects(
      join({ coordination: postgres({ pool }) }),
      TypeError,
      "'connectionString'",
    );
    const certificates = () => assert(false, "no vault");
    await assertRejects(join({ tls: { certificates } }), TypeError, "no vault");
    await assertRejects(join({ thread: "yes" }), TypeError, "'thread'");
    await assertRejects(join({ maxBlockMs: 1 }), RangeError, "'maxBlockMs'");
    assertThrows(
      () => new Cluster({ advertiseAddr: ":1", thread: true }),
      TypeError,
      "Cluster.join()",
    );
  });
});
