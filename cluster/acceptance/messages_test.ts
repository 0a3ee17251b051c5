// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import { execFile } from "node:child_process";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "../../tests/_needs.ts";
import { PersistentStorage } from "../../sim/cluster/persistent_storage.ts";
import { Cluster } from "../cluster.ts";
import { addrOf, assertSays, Machines } from "./_harness.ts";

const ORPHANED =
  /^\.\/data belongs to cluster \w+\.1, whose members are unreachable: start its members, or move \.\/data away to start a new cluster$/;
const emptied = () => ({ raft: { stores: new PersistentStorage() } });

describe("the directory of a cluster that no longer responds", () => {
  it("is reported after the others re-bootstrap, and deleting it lets the member join", async () => {
    const machines = await Machines.with("abc", { disk: true, seeds: [addrOf("a")] });
    machines.kill("abc");
    for (const name of "ab") machines.start(name, emptied());
    await machines.advance(3_000);
    machines.start("c");
    await machines.advance(3_000);
    assertSays(machines.of("c"), ORPHANED);
    machines.kill("c");
    machines.start("c", emptied());
    await machines.advance(4_000);
    machines.assertOneCluster("abc");
  });

  it("is reported by its evicted member, and the others name that member", async () => {
    const machines = new Machines({ disk: true });
    const stores = new PersistentStorage();
    await stores.save({
      name: "c",
      clusterName: "default",
      incarnation: 1,
      formerCluster: "7f3a.1",
    });
    for (const name of "ab") machines.start(name);
    machines.start("c", { raft: { stores } });
    await machines.advance(3_000);
    assertSays(machines.of("c"), ORPHANED);
    assertSays(
      machines.of("a"),
      /^the directory of c belongs to cluster 7f3a\.1, .* move the directory of c away /,
    );
  });
});

it("a name that is too long in bytes is refused at once", () => {
  const options = { name: "節".repeat(100), advertiseAddr: "127.0.0.1:1" };
  assertThrows(() => new Cluster(options), TypeError, "200 bytes");
});

function printed(mode: string): Promise<{ stdout: string; stderr: string }> {
  const file = fileURLToPath(new URL("./testdata/logger_main.ts", import.meta.url));
  const flags = "Deno" in globalThis ? ["run", "-A", "--no-check", "--quiet"] : [];
  return new Promise((resolve, reject) =>
    execFile(
      process.execPath,
      [...flags, file, mode],
      { timeout: 50_000, killSignal: "SIGKILL" },
      (error, stdout, stderr) => error ? reject(error) : resolve({ stdout, stderr }),
    )
  );
}

describe("the logger of a real process", needs("net", "run", "read", "env", "sys"), () => {
  it("gets lines with levels and fields, and no secret; the console gets none", async () => {
    const { stdout, stderr } = await printed("own");
    const lines = JSON.parse(stdout).join("\n");
    assertEquals(stderr, "");
    assertMatch(lines, /^info: joined a cluster .*cluster:/m);
    assertMatch(lines, /^warn: refused a stream without the cluster's secret .*from:/m);
    assertMatch(lines, /^error: [^]*a hook broke/m);
    assert(!lines.includes("hush"), lines);
  });

  it("is the console by default, for warnings and errors only", async () => {
    const { stdout, stderr } = await printed("default");
    assertEquals(
      [
        stdout,
        ...["refused a stream", "a hook broke", "joined a cluster"].map((text) =>
          stderr.includes(text)
        ),
      ],
      ["", true, true, false],
    );
  });

  it("is silent when it is false", async () => {
    assertEquals(await printed("false"), { stdout: "", stderr: "" });
  });
});
