import { assert } from "@std/assert";
import { cpSync, rmSync } from "node:fs";
import { runtime } from "../runtimes.ts";
import type { Project } from "./project.ts";

/** A member whose package is deleted, as by `npm ci`, serves all callers, and reports a failed import. */
export async function reinstall(project: Project): Promise<void> {
  const { folder } = project;
  const env = { CK_SECRET: crypto.randomUUID() };
  const copy = (path: string) =>
    cpSync(`${folder}/${path}`, `${folder}/member/${path}`, { recursive: true });
  project.copyTestdata("reinstall.mjs");
  for (const command of [["node"], [await runtime("bun")], [Deno.execPath(), "run", "-A"]]) {
    for (const role of ["inline", "thread"]) {
      ["node_modules/@ck", "package.json", "reinstall.mjs"].forEach(copy);
      const member = project.start([...command, "member/reinstall.mjs", role], env);
      const addr = await member.waitFor(
        "it is ready",
        () => /ready at (.*)\n/.exec(member.out)?.[1],
      );
      rmSync(`${folder}/member/node_modules`, { recursive: true });
      await project.run(["node", "reinstall.mjs", "callers", addr], 0, env);
      await project.run(["ck-cluster", "get", "s", "k", `--url=${addr}`], 0, env);
      assert(!member.output.includes("could not load"), member.output);
      member.signal("SIGUSR2");
      await member.waitFor(
        "health names the module",
        () => /^degraded .*could not load the module discovery/m.test(member.out),
      );
      await member.end();
    }
  }
}
