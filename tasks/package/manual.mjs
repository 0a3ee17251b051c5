// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules.
/**
 * The manual as every form of the package ships it. This module uses no dependency.
 *
 * @module
 */
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";

const root = new URL("../../", import.meta.url);
const INDEX = "docs/README.md";
const PROJECT_PAGES = ["CHANGELOG.md", "SECURITY.md", "CONTRIBUTING.md"];

const text = (path) => readFileSync(new URL(path, root), "utf8");
const withoutLinks = (markdown) => markdown.replaceAll(/\[(.*?)\]\(.*?\)/g, "$1");

/** @returns {string[]} */
function filesIn(folder) {
  return readdirSync(new URL(folder, root), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith("."))
    .flatMap((entry) =>
      entry.isDirectory() ? filesIn(`${folder}${entry.name}/`) : folder + entry.name
    ).sort();
}

/** The pages and their attachments, relative to the root. */
export function manualFiles() {
  return [
    "README.md",
    ...PROJECT_PAGES,
    "cluster/services/bullmq/README.md",
    "adapters/rate-limit/README.md",
    "cluster/coordination/README.md",
    "cluster/services/channels/README.md",
    "cluster/services/jobs/README.md",
    "cluster/services/objects/README.md",
    "cluster/services/queues/README.md",
    "cluster/store/README.md",
    "cluster/thread/README.md",
    "sim/README.md",
    "transport/README.md",
    ...filesIn("docs/"),
  ];
}

/** Every page once, in the sections and the order of the manual's index. */
export function contents() {
  const unlisted = new Set(manualFiles().filter((path) => path.endsWith(".md")));
  const index = text(INDEX);
  const subjects = new Map(
    [...index.matchAll(/^\| \[.*?\]\((.*?)\) *\| (.*?) *\|$/gm)].map((
      [, link, subject],
    ) => [posix.join("docs", link), withoutLinks(subject)]),
  );
  const section = (title, paths) => ({
    title,
    pages: paths.filter((path) => unlisted.delete(path)).map((path) => ({
      path,
      title: /^# (.*)/m.exec(text(path))?.[1].replaceAll("`", "") ?? path,
      subject: subjects.get(path),
    })),
  });
  const linksOf = (part) =>
    [...part.matchAll(/\]\(([^)#]+)\)/g)].map(([, link]) => posix.join("docs", link));
  const [introduction, ...parts] = index.split(/^## /m);
  // These choose first, since the introduction also links to some of their pages.
  const sections = parts.map((part) => section(part.split("\n")[0], linksOf(part)));
  return [
    section("Start", ["README.md", INDEX, ...linksOf(introduction)]),
    ...sections,
    section("More", [...unlisted]),
  ].filter(({ pages }) => pages.length > 0);
}

/** The text of `llms.txt`, in the format of https://llmstxt.org. */
export function llmsText() {
  const [heading, opening] = text("README.md").split("\n\n");
  // The paragraph's last words introduce the commands that follow it.
  const purpose = opening.replace(/(?<=\.)\s[^.]*:$/, "");
  const item = ({ title, path, subject }) =>
    `- [${title}](${path})${subject ? `: ${subject}` : ""}`;
  const sections = contents().map(({ title, pages }) =>
    `## ${title}\n\n${pages.map(item).join("\n")}`
  );
  return `${
    [heading, `> ${withoutLinks(purpose).replaceAll("\n", " ")}`, ...sections].join("\n\n")
  }\n`;
}
