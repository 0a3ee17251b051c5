import { assertEquals, assertStringIncludes } from "@std/assert";
import { randomBytes } from "node:crypto";
import { mkdtemp, readdir, rm, stat, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, before, describe, it } from "node:test";
import { Cluster } from "../cluster/mod.ts";
import { needs } from "../tests/_needs.ts";
import { exits } from "./_harness.ts";

const SLOW = { timeout: 110_000 };
const join = (options) =>
  Cluster.join({ listen: "127.0.0.1:0", partitions: 4, logger: false, ...options });

describe(
  "backup and restore on the command line",
  needs("net", "read", "write", "run", "env", "sys"),
  () => {
    let cwd;
    before(async () => void (cwd = await mkdtemp(`${tmpdir()}/cli-backup-`)));
    after(() => rm(cwd, { recursive: true }));
    const run = (code, cluster, args, secret = "s") =>
      exits(code, [...args, "--url", cluster.self.addr], { cwd, env: { CLUSTER_SECRET: secret } });

    it("move the data through a private file, which is verified first", SLOW, async () => {
      await using live = await join({ secret: "s" });
      await using fresh = await join({ secret: "s", partitions: 7 });
      const values = Array.from({ length: 40 }, () => randomBytes(100_000).toString("base64"));
      await Promise.all(values.map((value, i) => live.store("s").set(`${i}`, value)));
      const { out } = await run(0, live, ["backup", "file", "--json"]);
      const { mode, size } = await stat(`${cwd}/file`);
      assertEquals([JSON.parse(out), mode & 0o777], [
        { file: "file", entries: 40, bytes: size },
        0o600,
      ]);
      assertStringIncludes((await run(0, fresh, ["restore", "file"])).out, "40 entries");
      assertEquals(await Promise.all(values.map((_, i) => fresh.store("s").get(`${i}`))), values);
      assertStringIncludes(
        (await run(1, fresh, ["restore", "file"])).err,
        "restore into a new cluster",
      );
      await truncate(`${cwd}/file`, size - 1);
      assertStringIncludes((await run(2, fresh, ["restore", "file"])).err, "checksum");
      await rm(`${cwd}/file`);
    });

    it("need the cluster's secret, and a cluster that has one", SLOW, async () => {
      await using guarded = await join({ secret: "s" });
      await using open = await join();
      await run(6, guarded, ["backup", "file"], "wrong");
      await run(6, open, ["backup", "file"]);
      assertEquals(await readdir(cwd), []);
    });
  },
);
