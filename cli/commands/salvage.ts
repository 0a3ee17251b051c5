/**
 * `salvage FILE FOLDER...`. It reads members' files, and contacts no cluster.
 *
 * @module
 */
import { realpath } from "node:fs/promises";
import { dirname } from "node:path";
import * as backups from "../../cluster/member/backup/salvage/salvage.ts";
import { statePathsOf } from "../../cluster/member/backup/salvage/saved_state.ts";
import {
  findSource,
  isStoreFile,
  omittedSources,
  pathOf,
  type Source,
} from "../../cluster/member/backup/salvage/sources.ts";
import { describeProgress, openOutput, writing } from "../backup_output.ts";
import { Failure, type Outcome } from "../failure.ts";
import { PROGRAM } from "../grammar.ts";
import type { Invocation } from "../invocation.ts";
import { linesOf, reportOf } from "../salvage_report.ts";
import { print, printable, printJson } from "../terminal.ts";

/** `salvage FILE FOLDER...`. */
export async function salvage(invocation: Invocation): Promise<Outcome> {
  const [, file, ...paths] = invocation.words;
  if (file === undefined || paths.length === 0) {
    throw new Failure(
      "usage",
      `salvage takes one FILE and at least one FOLDER: see ${PROGRAM} salvage --help`,
    );
  }
  const sources = await sourcesAt(paths);
  await assertOutside(file, sources);
  const notRead = await omittedSources(sources);
  const output = await openOutput(file);
  try {
    const { SERVICES } = await import("../../cluster/service_table.ts");
    const salvaged = await backups.salvage(sources, SERVICES, invocation.has("partial")).catch(
      (error) => {
        throw new Failure(
          "failed",
          error.message + notRead.map((path) => `; not read: ${path}`).join(""),
        );
      },
    );
    const progress = { entries: 0, bytes: 0 };
    const chunks = backups.backupOf(
      salvaged,
      SERVICES,
      Date.now(),
      (count) => progress.entries += count,
    );
    for await (const chunk of chunks) {
      progress.bytes += chunk.length;
      await writing(() => output.write(chunk));
    }
    await writing(output.commit);
    const report = reportOf(salvaged, sources, notRead);
    const summary = `Saved ${file === "-" ? "the backup" : file}: ${describeProgress(progress)}.`;
    if (invocation.has("json")) printJson({ file, ...progress, ...report });
    else print([summary, ...linesOf(report)].map(printable));
    return "done";
  } finally {
    await output.close();
  }
}

async function sourcesAt(paths: readonly string[]): Promise<readonly Source[]> {
  const sources = new Map<string, Source>();
  for (const path of paths) {
    const source = await findSource(path).catch((error) => {
      throw new Failure("usage", `cannot read ${path}: ${error.message}`);
    });
    sources.set(pathOf(source), source);
  }
  return [...sources.values()];
}

/** If FILE is forgotten, the first of the `former-*` files takes its place. */
async function assertOutside(file: string, sources: readonly Source[]): Promise<void> {
  if (file === "-") return;
  const existing = await realpath(file).catch(() => undefined);
  const parent = await realpath(dirname(existing ?? file)).catch(() => undefined);
  const isInput = sources.some(({ directory }) => directory === parent) ||
    statePathsOf(sources).some((path) => path === existing) ||
    (existing !== undefined && isStoreFile(existing));
  if (!isInput) return;
  throw new Failure(
    "usage",
    `cannot write ${file}: it is among a member's files: name FILE first, and outside the folders`,
  );
}
