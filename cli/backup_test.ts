// @ts-nocheck: test code
import { assertEquals, assertStringIncludes } from "@std/assert";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import process from "node:process";
import { afterEach, beforeEach, describe, it } from "node:test";
import { Cluster } from "../cluster/mod.ts";
import { needs } from "../tests/_needs.ts";
import { exits, program, startCommand } from "./_harness.ts";

const SLOW = { timeout: 110_000 };
const join = (options) =>
  Cluster.join({ listen: "127.0.0.1:0", partitions: 4, logger: false, ...options });

describe(
  "backup and restore on the command line",
  needs("posix", "net", "read", "write", "run", "env", "sys"),
  () => {
    let cwd;
    beforeEach(async () => void (cwd = await mkdtemp(`${tmpdir()}/cli-backup-`)));
    afterEach(() => rm(cwd, { recursive: true }));
    const run = (code, cluster, args, secret = "s") =>
      exits(code, [...args, "--url", cluster.self.addr], { cwd, env: { CLUSTER_SECRET: secret } });

    it("move the data through a private file, which is verified first", SLOW, async () => {
      await using live = await join({ secret: "s" });
      await using fresh = await join({ secret: "s", partitions: 7 });
      const values = Array.from({ length: 40 }, () => randomBytes(100_000).toString("base64"));
      await Promise.all(values.map((value, i) => live.store("s").set(`${i}`, value)));
      const { out } = await run(0, live, ["backup", "file", "--json"]);
      const { mode, size } = await stat(`${cwd}/file`);
      assertEquals(
        [JSON.parse(out), mode & 0o777],
        [{ file: "file", entries: 40, bytes: size }, 0o600],
      );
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

    /** Runs a script in which `ck` is the command line. */
    async function shell(cluster, script) {
      const { code, out, err } = await startCommand(program(), {
        cwd,
        env: { CLUSTER_SECRET: "s", CLUSTER_URL: cluster.self.addr },
      }, [
        "bash",
        "--norc",
        "-eo",
        "pipefail",
        "-c",
        `p=("$@"); ck() { "\${p[@]}" "$@"; }; ${script}`,
        "bash",
      ]).ended;
      assertEquals(code, 0, out + err);
      return { out, err };
    }

    it("work through pipes, FIFOs, links and gzip", SLOW, async () => {
      await using live = await join({ secret: "s" });
      await using fresh = await join({ secret: "s" });
      const value = randomBytes(300_000);
      await live.store("s").set("k", value);
      const { err } = await shell(
        live,
        `
        ck backup - --json | gzip > piped.gz
        ln -s /dev/fd/1 stdout; ck backup stdout > redirected; test -L stdout
        mkdir real; ln -s new real/link; ck backup real/link; test -L real/link
        mkfifo fifo; timeout 60 gzip < fifo > fifo.gz & ck backup fifo; wait; test -p fifo`,
      );
      assertStringIncludes(err, '{"file":"-","entries":1,');
      for (
        const script of [
          "cat piped.gz | ck restore -",
          "ck restore /dev/stdin < redirected",
          "ck restore <(cat real/new)",
          "ck restore fifo.gz",
        ]
      ) {
        await shell(fresh, script);
        assertEquals((await fresh.store("s").take("k")).equals(value), true, script);
      }

      const closed = await shell(live, "ck backup - | head -c 100 > cut || echo $?");
      assertEquals(closed.out, "1\n");
      assertStringIncludes(closed.err, "cannot write the backup");
      const { token } = fresh.leadership("k");
      const cut = await shell(fresh, "cat cut | ck restore - || echo $?");
      assertEquals([cut.out, fresh.leadership("k").token], ["2\n", token]);
      assertStringIncludes(cut.err, "truncated");
    });

    it("keep the previous file, and no partial one, after SIGTERM", SLOW, async () => {
      const silent = createServer().listen(0, "127.0.0.1").unref();
      await once(silent, "listening");
      await writeFile(`${cwd}/file`, "previous");
      const env = { CLUSTER_SECRET: "s", CLUSTER_URL: `127.0.0.1:${silent.address().port}` };
      const { pid, ended } = startCommand(["backup", "file"], { cwd, env });
      const [socket] = await once(silent, "connection");
      socket.on("error", () => {});
      process.kill(pid, "SIGTERM");
      const { code } = await ended;
      socket.destroy();
      silent.close();
      assertEquals(
        [await readdir(cwd), await readFile(`${cwd}/file`, "utf8"), code],
        [["file"], "previous", 143],
      );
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
