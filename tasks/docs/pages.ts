/**
 * Prepares the manual for the site's generator. Each source file or folder that a page links to
 * becomes a page too, so that the site does not depend on where the repository is hosted.
 *
 * @module
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { posix } from "node:path";
import { manualFiles } from "../package/manual.mjs";
import { rootFolder } from "../runtimes.ts";

const IMAGE = /\.(png|svg)$/;
const LISTED = /^[^_.].*(?<!_test)\.(ts|md|html|yaml)$/;
const CODE_OR_LINK = /(`+)[^]*?\1|\]\((?!\w+:)([^)#\s]+)(#[^)]*)?\)/g;

const isFolder = (path: string): boolean => statSync(rootFolder + path).isDirectory();

/** The generator's file for a path of the repository. */
export function sitePath(path: string): string {
  if (IMAGE.test(path)) return path;
  if (path.endsWith(".md")) return path.replace(/README\.md$/, "index.md");
  return isFolder(path)
    ? posix.join("source", path, "index.md")
    : `source/${path.replaceAll(".", "-")}.md`;
}

function markdownOf(path: string): string {
  const heading = `---\nsearch: false\naside: false\nnext: false\n---\n\n# \`${path}\`\n\n`;
  if (isFolder(path)) {
    const isListed = (name: string): boolean => LISTED.test(name) || isFolder(`${path}/${name}`);
    return heading + readdirSync(rootFolder + path).filter(isListed).sort()
      .map((name) => `- [\`${name}\`](${posix.basename(path)}/${name})\n`).join("");
  }
  const text = readFileSync(rootFolder + path, "utf8");
  if (path.endsWith(".md")) return text.replaceAll(/^<!-- deno-fmt.*-->$/gm, "");
  const fence = "`".repeat(8);
  // Highlighting is the slow part of the build.
  const language = path.startsWith("examples/") ? posix.extname(path).slice(1) : "txt";
  return `${heading}${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
}

/** Writes the manual and all that it links to. Throws if a link leads to no file. */
export function writePages(folder: string): void {
  const paths = new Set<string>(manualFiles());
  for (const path of paths) {
    const file = `${folder}/${sitePath(path)}`;
    mkdirSync(posix.dirname(file), { recursive: true });
    if (IMAGE.test(path)) {
      cpSync(rootFolder + path, file);
      continue;
    }
    const page = markdownOf(path).replaceAll(CODE_OR_LINK, (match, code, link, anchor = "") => {
      if (code) return match;
      const target = posix.join(posix.dirname(path), link);
      if (!existsSync(rootFolder + target)) {
        throw new Error(`${path} links to ${link}, which does not exist`);
      }
      paths.add(target);
      return `](/${sitePath(target)}${anchor})`;
    });
    writeFileSync(file, page);
  }
}
