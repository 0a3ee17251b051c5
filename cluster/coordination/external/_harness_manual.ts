// @ts-nocheck: test code
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../..", import.meta.url));

/** Runs a page's first program on this runtime, until it ends by itself. @returns Its output. */
export async function runFirstProgram(
  page: string,
  edit: (program: string) => string,
): Promise<string> {
  const [, program] = /```ts ignore\n([^]*?)```/.exec(await readFile(root + page, "utf8"))!;
  const flags = "Deno" in globalThis
    ? ["run", "-A"]
    : "Bun" in globalThis
    ? ["run"]
    : ["--conditions=source", "--input-type=module-typescript"];
  const options = { cwd: root, timeout: 90_000, killSignal: "SIGKILL" } as const;
  return await new Promise((resolve, reject) =>
    execFile(
      process.execPath,
      [...flags, "-"],
      options,
      (error, out) => error ? reject(error) : resolve(out),
    )
      .stdin!.end(edit(program!))
  );
}
