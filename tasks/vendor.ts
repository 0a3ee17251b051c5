/**
 * `deno run -A --no-config tasks/vendor.ts FOLDER` copies the package to a folder that a Deno
 * project can list in `links`. Linking the clone itself would also download its development tools.
 * Running the command again replaces the copy.
 *
 * @module
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { copyPackage, manifest } from "./package_copy.ts";
import { help, parseOrExit, usage } from "./usage.ts";

const ACTION = "copy the package";
/** Marks a folder that this program may replace. */
const MARKER_FILE = ".vendored";

help(import.meta.url);
const { positionals } = parseOrExit(ACTION, () => parseArgs({ allowPositionals: true }));
const [folder] = positionals;
if (!folder || positionals.length > 1) {
  usage(`Cannot ${ACTION} as it needs one folder, such as ../cluster`);
}
const { name, version } = await manifest();
try {
  if (existsSync(`${folder}/${MARKER_FILE}`)) {
    for (const entry of readdirSync(folder)) {
      if (entry !== MARKER_FILE) rmSync(`${folder}/${entry}`, { recursive: true });
    }
  } else if (existsSync(folder) && readdirSync(folder).length > 0) {
    usage(
      `Cannot ${ACTION} as the folder must be new, empty or an earlier copy: current value is ${folder}`,
    );
  }
  await Deno.mkdir(folder, { recursive: true });
  writeFileSync(`${folder}/${MARKER_FILE}`, "The next copy replaces everything in this folder.\n");
  await copyPackage(folder, { std: "copied" });
} catch (error) {
  console.error(`Cannot ${ACTION} to ${folder}: ${(error as Error).message}`);
  Deno.exit(1);
}
console.log(`Copied ${name} ${version}. Add "links": [${JSON.stringify(folder)}] to deno.json.`);
