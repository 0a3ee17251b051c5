// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { describe } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { needsEtcd, sideBySide, startEtcd } from "./client/_harness.ts";
import { Members } from "../external/_harness.ts";
import { runFirstProgram } from "../external/_harness_manual.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));

describe("docs/operating/etcd.md", needsEtcd(), () => {
  const it = sideBySide();

  it("has a program that runs, and ends by itself", async () => {
    await using server = await startEtcd();
    const { endpoints } = server;
    const printed = await runFirstProgram(
      "docs/operating/etcd.md",
      (program) => program.replace(/endpoints: \[.*\]/, `endpoints: ${JSON.stringify(endpoints)}`),
    );
    assertMatch(printed, /led by 127\.0\.0\.1:\d+/);
  });

  it("has commands for troubleshooting that work", async () => {
    await using server = await startEtcd();
    const { endpoints } = server;
    await using members = new Members({ endpoints });
    const member = await members.join("a", { clusterName: "shop" });
    const manual = await readFile(`${root}docs/operating/etcd.md`, "utf8");
    const env = {
      ...process.env,
      ETCDCTL_ENDPOINTS: endpoints.join(),
      ETCDCTL_DIAL_TIMEOUT: "20s",
      ETCDCTL_COMMAND_TIMEOUT: "30s",
    };
    const run = async (script: string) =>
      (await promisify(execFile)("sh", ["-ec", script], { env, timeout: 90_000 })).stdout;
    const [finding, freeing] = [...manual.matchAll(/```sh\n([^]*?)```/g)].map(([, text]) => text!);
    const [keys, beat, state] = finding!.replace(/#.*/g, "").split("\n");

    assertMatch(
      await run(keys!),
      /shop\/controller\s+\/clusterkit\/shop\/starting\s+\/clusterkit\/shop\/state/,
    );
    assertMatch(await run(`${beat} | head -n 3`), /"beat":\d+/);
    assertMatch(await run(state!), /"name":"a"/);
    assertMatch(await run(freeing!), /compacted revision \d+\s+Finished defragmenting/);
    await member.close();
    assertEquals(await run(/`(etcdctl del .*?)`/.exec(manual)![1]!), "3\n");
  });
});
