/**
 * The commands of the manual's page, which the check types.
 *
 * @module
 */
import { readFileSync } from "node:fs";

/** The headings whose commands the check runs, in the page's order. */
export const TYPED = [
  "Create the project",
  "Choose the runtime",
  "Start",
  "Update",
  "Stop and start",
  "Back up",
  "Restore",
  "One service without volumes",
  "Scale up",
  "Scale down",
] as const;
export type Heading = typeof TYPED[number];

/** The headings whose commands it does not run: it packs the working tree, and has one host. */
export const UNTYPED: readonly string[] = ["Build the package", "Several hosts"];

/** The page's code blocks, each with the heading above it. */
export function pageBlocks(): readonly { readonly heading: string; readonly script: string }[] {
  const page = readFileSync(new URL("../../docs/operating/containers.md", import.meta.url), "utf8");
  let heading = "";
  return [...page.matchAll(/^#+ (.*)$|^```.*\n([^]*?)^```$/gm)].flatMap(([, title, script]) => {
    heading = title ?? heading;
    return script === undefined ? [] : [{ heading, script }];
  });
}

/** The commands under a heading. @throws {Error} Unless it has exactly one block. */
export function scriptOf(heading: Heading): string {
  const blocks = pageBlocks().filter((block) => block.heading === heading);
  if (blocks.length === 1) return blocks[0]!.script;
  throw new Error(`Cannot type "${heading}" as it needs one block: the page has ${blocks.length}`);
}
