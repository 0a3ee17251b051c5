// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, describe } from "node:test";
import { ClusterError, etcd, postgres } from "../../../mod.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { eventually, needsEtcd, sideBySide, startEtcd } from "../etcd/client/_harness.ts";
import { EtcdGateway } from "../etcd/mod.ts";
import { needsPostgres, startPostgres } from "../postgres/_harness.ts";
import { decides, Members, settled } from "./_harness.ts";
import { Relay } from "./_harness_relay.ts";
import { deriveKey } from "../../../transport/secure/keys.ts";

// Stretching blocks the event loop, which would cost the members of concurrent tests their leases.
for (const secret of ["old", "new"]) deriveKey(secret, "cluster");

/** A place is a table or a key prefix, and stands for a database. */
const SERVICES = [{
  strategy: postgres,
  needs: needsPostgres(),
  start: startPostgres,
  optionsOf: async (server, table) => ({ pool: await server.pool(), table }),
  pinned: ({ url }) => ({ pool: undefined, connectionString: url }),
  drop: (server, table) => server.sql(`DROP TABLE ${table}`),
  copy: (server, from, to) =>
    server.sql(
      `DROP TABLE IF EXISTS ${to}; CREATE TABLE ${to} (LIKE ${from} INCLUDING ALL); INSERT INTO ${to} TABLE ${from}`,
    ),
}, {
  strategy: etcd,
  needs: needsEtcd(),
  start: startEtcd,
  optionsOf: ({ endpoints }, place) => ({ endpoints, prefix: `/${place}`, leaseMs: 2_500 }),
  pinned: () => ({ pinSecret: true }),
  drop: (server, place) => server.ctl("del", "--prefix", `/${place}/`),
  async copy({ endpoints }, from, to) {
    const [gateway, { signal }] = [
      new EtcdGateway({ endpoints, timeoutMs: 20_000 }),
      new AbortController(),
    ];
    const { entries } = await gateway.range({ key: `/${from}/` }, signal);
    const changes = [...entries].map(([key, value]) => [key.replace(from, to), value]);
    await gateway.swap({ key: crypto.randomUUID(), value: Uint8Array.of(1), changes }, signal);
  },
}];

async function assertRefused(joining, reason, text) {
  assertEquals((await assertRejects(() => joining, ClusterError, text)).reason, reason);
}

/** Nothing listens at its advertised port, as between a laptop and a private network. */
async function unreachable(secret) {
  return {
    ...secret && { secret },
    partitions: 2,
    advertiseAddr: `127.0.0.1:${await freePorts(1)}`,
  };
}

for (const { strategy, needs, start, optionsOf, pinned, drop, copy } of SERVICES) {
  describe(`other secrets, copies and losses with ${strategy.name}()`, needs, () => {
    const test = sideBySide();
    let shared, places = 0;
    after(async () => await (await shared)?.close());
    const it = (name, run) =>
      test(name, async () => {
        const [server, place] = [await (shared ??= start()), `place${++places}`];
        await using members = new Members(await optionsOf(server, place), strategy);
        await run(members, server, place);
      });

    it("an unnamed newcomer at a stopped member's address leaves that member its name", async (members) => {
      const root = await mkdtemp(`${tmpdir()}/names-`);
      await using _root = {
        [Symbol.asyncDispose]: () => members.close().then(() => rm(root, { recursive: true })),
      };
      const listen = `127.0.0.1:${await freePorts(1)}`;
      const join = (volume, listen) =>
        members.join(undefined, { listen, partitions: 2 }, { dir: `${root}/${volume}` });
      const first = await join("owner", listen);
      await first.store("orders").set("1", "paid");
      await first.close();
      const joining = join("newcomer", listen);
      await members.logged(/takes another name/);
      await members.logged(/only on the disks of "127\.0\.0\.1:\d+": start one with its directory/);
      const [owner, newcomer] = await Promise.all([join("owner", "127.0.0.1:0"), joining]);
      assertEquals(owner.self.name, listen);
      assert(newcomer.self.name.startsWith(`${listen}-`), newcomer.self.name);
      assertEquals(await newcomer.store("orders").get("1"), "paid");
    });

    it("a member that the controller cannot dial names its address", async (members) => {
      await members.join("a", { partitions: 2 });
      const options = await unreachable();
      members.join("b", options);
      const line = await members.logged(/^b: a peer does not reach this member/);
      assert(line.includes(`${options.advertiseAddr}, as the connection is refused`), line);
    });

    for (const isShared of [false, true]) {
      const cause = isShared ? "another process answers there" : "the connection is refused";
      it(`a controller names its address if a newcomer finds that ${cause}`, async (members) => {
        const options = await unreachable(), addr = options.advertiseAddr;
        const a = await members.join("a", options);
        // Behind a port mapping, the address that both advertise leads the newcomer to itself.
        members.join("b", { partitions: 2, ...isShared && { listen: addr } });
        const line = await members.logged(/^a: a peer does not reach this member.*CK_ADVERTISE/);
        assert(line.includes(`${addr}, as ${cause}`), line);
        assertEquals(a.health, {
          status: "degraded",
          ready: true,
          reasons: [line.slice(3)],
          failureTolerance: 0,
        });
      });
    }

    it("a running cluster refuses another secret without a connection, and a stopped one admits it", async (members) => {
      const a = await members.join("a", await unreachable("old"), { leaseMs: 10_000 });
      await a.setting("kept").set(1);
      await assertRefused(
        members.join("b", { secret: "new" }, { leaseMs: 500 }),
        "otherSecret",
        "has another secret",
      );
      await assertRefused(members.join("b"), "otherSecret", "this process has none");
      assert(decides(a));
      await a.close();
      assertEquals((await members.join("b", { secret: "new" })).setting("kept").value, 1);
    });

    it(
      "a pinned secret holds while the cluster is stopped, and can be added and rotated",
      async (members, server) => {
        const join = (name, options) => members.join(name, options, pinned(server));
        const open = await join("open", await unreachable());
        await assertRefused(join("a", { secret: "old" }), "otherSecret", "has no secret");
        await open.close();
        await (await join("a", { secret: "old" })).close();
        await assertRefused(
          members.join("b", { secret: "new" }),
          "otherSecret",
          "'acceptedSecrets'",
        );
        const b = await join("b", { secret: "old", acceptedSecrets: ["new"] });
        const c = await join("c", { secret: "new", acceptedSecrets: ["old"] });
        await b.close();
        await eventually(() => assert(decides(c)));
        await c.close();
        await assertRefused(join("d", { secret: "old" }), "otherSecret", "pinned");
        await join("d", { secret: "new" });
      },
    );

    for (const age of ["a current", "an older"]) {
      it(
        `a process on ${age} copy stays out, and starts once the original has stopped`,
        async (members, server, place) => {
          const a = await members.join("a", { partitions: 2 });
          await a.setting("value").set("copied");
          await settled([a]);
          await copy(server, place, `${place}copy`);
          if (age === "an older") await a.setting("value").set("later");
          const onCopy = await optionsOf(server, `${place}copy`);
          await assertRefused(members.join("b", {}, onCopy), "otherDatabase", a.self.addr);
          await settled([a]);
          await a.close();
          assertEquals((await members.join("b", {}, onCopy)).setting("value").value, "copied");
        },
      );
    }

    it(
      "a running member whose database gets another dump stays out of the original",
      async (members, server, place) => {
        await (await members.join("first", { partitions: 2 })).close();
        await copy(server, place, `${place}copy`);
        const staging = await members.join("staging", {}, await optionsOf(server, `${place}copy`));
        const a = await eventually(async () => {
          const one = await members.join("a");
          if (one.version > staging.version) return one;
          throw await one.close();
        });
        await copy(server, place, `${place}copy`);
        await members.logged(/^staging: stepping down/);
        assertEquals([a, staging].map((one) => one.members.map(({ name }) => name)), [
          ["a"],
          ["staging"],
        ]);
        await staging.close({ signal: AbortSignal.abort() }).catch(() => {});
      },
    );

    it("close() writes back a state that was just deleted", async (members, server, place) => {
      const a = await members.join("a", { partitions: 2 });
      await a.setting("kept").set(1);
      await drop(server, place);
      await a.close();
      const b = await members.join("b");
      assertEquals([b.setting("kept").value, b.members.length], [1, 1]);
    });

    if (strategy !== postgres) return;
    test("a promoted standby that missed a deploy works, though a new process reaches it first", async () => {
      await using server = await startPostgres();
      using relay = await Relay.to(server.url);
      await using members = new Members({ connectionString: relay.url, persist: true }, postgres);
      // Its long lease keeps the new process from loading the standby's data, however slow the machine is.
      const old = await members.join("old", { partitions: 2 }, { leaseMs: 60_000 });
      await old.store("s").increment("n");
      await server.backUp();
      await old.close();
      const a = await members.join("a");
      await a.store("s").increment("n");
      relay.isPartitioned = true;
      await server.stop();
      await server.restore({ standby: true });
      await server.start();
      await server.sql("SELECT pg_promote()");
      const b = await members.join("b", {}, { connectionString: server.url });
      relay.isPartitioned = false;
      await settled([a, b]);
      assertEquals(await b.store("s").get("n"), 2);
    });
  });
}
