import { assertEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import { chown, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { freePorts } from "../../../tests/_free_ports.ts";
import { Fleet } from "../fleet.ts";
import { installPeers } from "../peers/packages.ts";
import { eventually, Program } from "../../../tests/support/program.ts";

/** PostgreSQL is not to be run by root. */
const NOBODY = { uid: 65_534, gid: 65_534 };

/** An owner is stopped past its lease just before it writes to a PostgreSQL, which is started for this. */
export async function postgres(runtime: string): Promise<string> {
  installPeers();
  const bin = execFileSync("pg_config", ["--bindir"], { encoding: "utf8" }).trim();
  await using stack = new AsyncDisposableStack();
  const dir = await mkdtemp(join(tmpdir(), "postgres-"));
  stack.defer(() => rm(dir, { recursive: true }));
  const isRoot = process.getuid?.() === 0;
  if (isRoot) await chown(dir, NOBODY.uid, NOBODY.gid);
  const options = { cwd: dir, ...(isRoot && NOBODY) };
  execFileSync(join(bin, "initdb"), ["-D", dir, "-U", "trial", "-A", "trust", "-N"], options);
  const databasePort = (await freePorts(1))[0]!;
  const args = ["-D", dir, "-h", "127.0.0.1", "-p", `${databasePort}`, "-k", ""];
  const server = new Program([join(bin, "postgres"), ...args], options);
  stack.defer(() => server.end("SIGINT"));

  const module = new URL("./postgres_member.ts", import.meta.url);
  const { servers } = stack.use(await Fleet.start({ runtime, module, databasePort }));
  assertEquals(await servers[0]!.call<number>("add", 1), 1);
  const name = await servers[0]!.call<string>("owner");
  const [owner, other] = [servers[+name]!, servers[(+name + 1) % 3]!];
  const late = owner.call<number>("addAfterPause", 1_000);
  late.catch(() => {});
  await eventually(
    "another member owns it",
    async () => await other.call<string>("owner") !== name,
  );
  assertEquals(await other.call<number>("add", 10), 11);
  owner.signal("SIGCONT");
  assertEquals(await late, 0, "the former owner has changed a row");
  assertEquals(await other.call<number>("add", 0), 11);
  return "the write of the former owner changed no row";
}
