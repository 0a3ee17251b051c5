/**
 * Records and checks the data that releases stored. Each fixture runs in its own process, inside
 * the build that writes or reads it.
 *
 * @module
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { startEtcd } from "../../cluster/coordination/etcd/client/_harness.ts";
import { startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import { type Build, outputOf } from "./builds.ts";
import type { FixtureName } from "./releases.ts";

const WITH_DATABASE: readonly FixtureName[] = ["coordination", "persisted", "bullmq"];
const WITH_ETCD: readonly FixtureName[] = ["killed", "levels"];
const FIXTURE_TIMEOUT_MS = 240_000;

/** A directory that disposal deletes. */
export function temporaryDirectory(): Disposable & { readonly path: string } {
  const path = mkdtempSync(`${tmpdir()}/released-`);
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, maxRetries: 5 }) };
}

/** Lets a build write a fixture, and archives it. */
export async function recordFixture(archive: string, name: FixtureName, by: Build): Promise<void> {
  using dir = temporaryDirectory();
  await using database = WITH_DATABASE.includes(name) ? await startPostgres() : undefined;
  await runFixture(by, name, "write", dir.path, database?.url);
  if (database) await postgresTool("pg_dump", "-f", `${dir.path}/dump.sql`, database.url);
  await outputOf(["tar", "-czf", archive, "-C", dir.path, "."]);
}

/** @throws {Error} Unless a build finds everything in a copy of the fixture. */
export async function checkFixture(archive: string, name: FixtureName, by: Build): Promise<void> {
  using dir = temporaryDirectory();
  await outputOf(["tar", "-xzf", archive, "-C", dir.path]);
  await using database = WITH_DATABASE.includes(name) ? await startPostgres() : undefined;
  if (database) {
    await database.sql("CREATE ROLE postgres"); // it owns the tables in some dumps
    await postgresTool(
      "psql",
      "-Xq",
      "-vON_ERROR_STOP=1",
      "-f",
      `${dir.path}/dump.sql`,
      database.url,
    );
  }
  await runFixture(by, name, "read", dir.path, database?.url);
}

async function runFixture(
  { command, folder }: Build,
  name: FixtureName,
  action: "write" | "read",
  dir: string,
  databaseUrl: string = "",
): Promise<void> {
  const main = `${folder}tests/released/stored/main.ts`;
  const etcd = WITH_ETCD.includes(name) ? await startEtcd() : undefined;
  const args = [name, action, dir, etcd?.endpoints[0] ?? databaseUrl];
  await outputOf([...command, main, ...args], { timeoutMs: FIXTURE_TIMEOUT_MS })
    .finally(() => etcd?.close());
}

async function postgresTool(name: string, ...args: readonly string[]): Promise<void> {
  await outputOf([`${(await outputOf(["pg_config", "--bindir"])).trim()}/${name}`, ...args]);
}
