// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { Hono } from "hono";
import { basicAuth } from "hono/basic-auth";
import { Cluster, memory } from "../cluster/mod.ts";
import type { Status } from "../dashboard/status.ts";
import { needs } from "../tests/_needs.ts";
import { listen, type ListenOptions } from "../transport/server/listen.ts";
import { exits, program, startCommand } from "./_harness.ts";

const secret = "the secret of this test";
const ODD = "c $(echo x):1";

/** Three members in virtual time, so that their health does not depend on the machine's load; the first has its API on a port. */
async function served(options: Pick<ListenOptions, "tls"> = {}) {
  const coordination = memory();
  const join = (name: string) =>
    Cluster.join({
      name,
      coordination,
      secret,
      partitions: 12,
      replicas: 2,
      hash: "md5",
    });
  const [a] = [await join("a"), await join("b"), await join(ODD)];
  await coordination.advance(10_000);
  const app = new Hono().route("/cluster", a.api())
    .get("/guarded/*", basicAuth({ username: "ops", password: "p@ss" })).route("/guarded", a.api());
  const server = await listen({ ...options, fetch: (request) => app.fetch(request) });
  const cwd = mkdtempSync(`${tmpdir()}/cli-`);
  return {
    a,
    app,
    coordination,
    addr: server.addr,
    cwd,
    env: { CLUSTER_URL: server.addr, CLUSTER_SECRET: secret },
    [Symbol.asyncDispose]() {
      rmSync(cwd, { recursive: true });
      return server.close();
    },
  };
}

const PROCESSES = needs("posix", "net", "run", "read", "write", "env", "sys");

describe("commands as processes", PROCESSES, () => {
  it("status reports health by its exit code, and top follows it", async () => {
    await using place = await served();
    assertMatch(
      (await exits(0, ["status"], place)).out,
      /^default is healthy[^]*\nb +\S+ +up +voter +4 +8 /,
    );
    const top = startCommand(["top", "--json"], place);
    try {
      await top.writes("out", "\n");
      place.coordination.crash("b");
      await place.coordination.advance(10_000);
      assertEquals(
        JSON.parse((await exits(4, ["status", "--json"], place)).out).members[1].state,
        "down",
      );
      await top.writes("out", "b is down");
    } finally {
      top.signal("SIGTERM");
      await top.ended;
    }
    place.coordination.split(["a"], [ODD]);
    await place.coordination.advance(5_000);
    assertStringIncludes((await exits(5, ["status"], place)).out, "no majority");
  });

  it("where agrees with the member", async () => {
    await using place = await served();
    const key = "größe & 東京";
    const { partition, leader, copies } = JSON.parse(
      (await exits(0, ["where", key, "--json"], place)).out,
    );
    assertEquals(
      [partition, leader, copies.length],
      [place.a.partition(key), place.a.leader(key)!.name, 2],
    );
  });

  it("plan moves nothing; drain does, with the secret", async () => {
    await using place = await served();
    const held = () =>
      place.a.partitions.filter(({ replicas }) => replicas.some(({ name }) => name === ODD)).length;
    const env = {
      CLUSTER_URL: `http://ops:p%40ss@${place.addr}/guarded`,
      CLUSTER_SECRET: "another",
    };
    const [plan, unknown, denied] = await Promise.all([
      exits(0, ["plan", "--drain", ODD], place),
      exits(1, ["drain", "x"], place),
      exits(6, ["drain", ODD], { ...place, env }),
    ]);
    assertStringIncludes(plan.out, "8 replicas would move");
    assertStringIncludes(unknown.err, "there are a, b");
    assertEquals(
      [held(), denied.err.trimEnd().split("\n").at(-1)],
      [8, `ck-cluster: http://${place.addr}/guarded has another secret`],
    );
    writeFileSync(`${place.cwd}/secret`, `\ufeff${secret}\r\n`, "utf16le");
    const wide = await exits(2, ["drain", ODD, "--secret-file", "secret"], { ...place, env });
    assertStringIncludes(wide.err, "cannot read secret: the file is not UTF-8");
    writeFileSync(`${place.cwd}/secret`, `\ufeff${secret}\r\n`);
    await exits(0, ["drain", ODD, "--secret-file", "secret"], { ...place, env });
    assertEquals(held(), 0);
  });

  it("distinguishes wrong usage from a wrong address", async () => {
    await using place = await served();
    const [, wrong] = await Promise.all([
      exits(2, ["where"], place),
      exits(3, ["status", "--json", "--url", `${place.addr}/nothing`], place),
    ]);
    assertEquals(JSON.parse(wrong.out).reason, "unreachable");
  });

  it("shows a certificate where one is asked for", async () => {
    const [ca, cert, key] = ["ca", "node", "node-key"]
      .map((name) => fileURLToPath(new URL(`../tests/testdata/tls/${name}.pem`, import.meta.url)));
    const text = (path?: string) => readFileSync(path!, "utf8");
    await using place = await served({
      tls: { ca: text(ca), cert: text(cert), key: text(key), requestClientCert: true },
    });
    const args = ["status", `--url=https://${place.addr}`, `--cert=${cert}`, `--key=${key}`];
    await Promise.all([exits(0, [...args, `--ca=${ca}`], place), exits(3, args, place)]);
  });

  it("recover goes to the newest state, after confirmation, unless a member came back meanwhile", async () => {
    await using place = await served();
    const real: Status = await (await place.a.api().request("/status")).json();
    const positions = [[5, 1, 90], [5, 2, 10]];
    const ordered: string[] = [];
    const members = () =>
      real.members.map((member, i) => ({
        ...member,
        addr: place.addr,
        answers: i < positions.length,
        says: positions[i] && { ...member.says, hearsMajority: false, position: positions[i] },
      }));
    place.app.get(
      "/as/:name/status",
      (c) => c.json({ ...real, self: c.req.param("name"), members: members() }),
    );
    place.app.post(
      "/as/:name/recover",
      (c) => c.json({ count: ordered.push(c.req.param("name")) }),
    );
    const args = ["recover", "--url", `${place.addr}/as/a,${place.addr}/as/b`];
    const [needless] = await Promise.all([
      exits(1, ["recover", "--yes"], place),
      exits(1, args, place, "no\n"),
    ]);
    assertStringIncludes(needless.err, "reaches a majority");
    await exits(0, args, place, "yes\n");
    const overtaken = startCommand(args, place);
    await overtaken.writes("err", "Type yes");
    positions.push([5, 1, 1]);
    overtaken.stdin.end("yes\n");
    assertEquals([(await overtaken.ended).code, ordered], [1, ["b"]]);
  });

  it("bash completes commands, and names as text", async () => {
    await using place = await served();
    const script = `program=("$@"); ck-cluster() { "\${program[@]}" "$@"; }
      eval "$(ck-cluster completion bash)"
      for COMP_LINE in "ck-cluster dr" "ck-cluster drain "; do
        COMP_POINT=\${#COMP_LINE}; _ck_cluster; eval "printf '%s\\n' \${COMPREPLY[*]}"
      done`;
    const { out, err } = await startCommand(program(), place, [
      "bash",
      "--norc",
      "-c",
      script,
      "bash",
    ]).ended;
    assert(out === `drain\na\nb\n${ODD}\n`, out + err);
  });
});
