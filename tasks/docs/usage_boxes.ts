/**
 * Corrects the imports in the usage boxes of `deno doc`, which omit the package's name.
 *
 * @module
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { posix } from "node:path";
import type { Manifest } from "../package_copy.ts";

const BOX = /class="usageContent"[^]*?<\/pre>/g;
const SPECIFIER = /(?<=from &quot;).*?(?=&quot;)/g;

/** Rewrites the pages in `folder`. Throws unless their boxes name exactly the exports. */
export function correctUsageBoxes(
  folder: string,
  { name, exports }: Pick<Manifest, "name" | "exports">,
): void {
  const known = new Set(Object.keys(exports).map((path) => posix.join(name, path)));
  const seen = new Set<string>();
  const corrected = (path: string): string => {
    const specifier = posix.join(name, path);
    seen.add(specifier);
    return specifier;
  };
  for (const file of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith(".html")) continue;
    const page = readFileSync(`${folder}/${file}`, "utf8");
    writeFileSync(
      `${folder}/${file}`,
      page.replace(BOX, (box) => box.replace(SPECIFIER, corrected)),
    );
  }
  const different = [...seen.symmetricDifference(known)];
  if (different.length > 0) {
    throw new Error(`the usage boxes and the exports differ in ${different.join(", ")}`);
  }
}
