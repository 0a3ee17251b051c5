import { assertEquals } from "@std/assert";
import { startPostgres } from "../../../cluster/coordination/postgres/_harness.ts";
import { eventually } from "../../../tests/support/program.ts";
import { Fleet } from "./fleet.ts";

/** An owner is stopped past its lease just before it writes to a PostgreSQL, which is started for this. */
export async function postgres(runtime: string): Promise<string> {
  await using server = await startPostgres();
  const module = new URL("./postgres_member.ts", import.meta.url);
  await using fleet = await Fleet.start({ runtime, module, databaseUrl: server.url });
  const { servers } = fleet;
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
