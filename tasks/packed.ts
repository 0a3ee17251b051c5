import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { sourceDigest } from "./checkout.ts";
import { rootFolder, run } from "./runtimes.ts";

/** The tarball of these sources. It is kept, since packing takes longer than most installs. */
export async function packed(): Promise<string> {
  const cache = `${rootFolder}.runtimes/packed/`, folder = cache + sourceDigest();
  if (!existsSync(folder)) {
    rmSync(cache, { recursive: true, force: true });
    mkdirSync(`${cache}new`, { recursive: true });
    await run("npm", ["pack", "--silent", `--pack-destination=${cache}new`], rootFolder);
    renameSync(`${cache}new`, folder);
  }
  return `${folder}/${readdirSync(folder)[0]}`;
}
