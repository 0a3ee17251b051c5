/**
 * `deno task release [--dry-run]` publishes from a temporary copy of the files that the exports
 * import, in which `jsr:@std/…` resolves to the real modules. With `--dry-run` the copy links to
 * the repository's stand-ins, so that only an npm registry is needed. A plain `deno publish` would
 * include the stand-ins.
 *
 * Unless given `--unchecked`, it publishes only after `deno task release:check` has passed for this
 * version number, and `deno task ci` on these sources.
 *
 * @module
 */
import { copyPackage } from "./package_copy.ts";
import { publishingDeno } from "./runtimes.ts";
import { help, usage } from "./usage.ts";

/** Publishes or performs a dry run, and returns whether it succeeded. */
export function publish({ dryRun }: { readonly dryRun: boolean }): Promise<boolean> {
  return inPublishedCopy(["publish", ...dryRun ? ["--dry-run"] : []], { dryRun });
}

/** Writes an npm tarball of the published files, transpiled one by one as JSR serves them to Node and Bun. */
export function packAsJsr(file: string): Promise<boolean> {
  const args = ["pack", "--quiet", "--no-source-maps", `--output=${file}`];
  return inPublishedCopy(args, { dryRun: true, skipsTypeCheck: true });
}

async function inPublishedCopy(
  args: readonly string[],
  options: { readonly dryRun: boolean; readonly skipsTypeCheck?: boolean },
): Promise<boolean> {
  const copy = await Deno.makeTempDir();
  try {
    await copyPackage(copy, {
      std: options.dryRun ? "linked" : "jsr",
      header: options.skipsTypeCheck ? "// @ts-nocheck\n" : "", // `deno pack` has no --no-check
    });
    const { code } = await new Deno.Command(await publishingDeno(), {
      args: [...args, "--allow-dirty"],
      cwd: copy,
      stdin: options.dryRun ? "null" : "inherit",
      stdout: "inherit",
      stderr: "inherit",
    }).spawn().status;
    return code === 0;
  } finally {
    await Deno.remove(copy, { recursive: true });
  }
}

if (import.meta.main) {
  help(import.meta.url);
  const dryRun = Deno.args.includes("--dry-run");
  if (!dryRun && !Deno.args.includes("--unchecked")) {
    const command = await (await import("./checks/release.ts")).outstandingCheck();
    if (command !== undefined) {
      usage(`Cannot publish as some checks have not passed: run ${command}`);
    }
  }
  if (!await publish({ dryRun })) Deno.exit(1);
}
