/** A PostgreSQL dump with the cluster's state, and the directory with its member's data. */
import { postgres } from "@ck/cluster";
import { assertEquals } from "@std/assert";
import pg from "pg";
import { ENTRIES, VALUES } from "./cluster_values.ts";
import { withMember } from "./members.ts";

export async function write(dir: string, connectionString: string): Promise<void> {
  const pool = new pg.Pool({ connectionString });
  await withMember(postgres({ pool, table: "settings" }), async (cluster) => {
    for (const [name, value] of VALUES) await cluster.setting(name).set(value);
  });
  await withMember(postgres({ pool, dir: `${dir}/member` }), async (cluster) => {
    await Promise.all([...ENTRIES].map(([key, value]) => cluster.store("values").set(key, value)));
  });
}

export async function read(dir: string, connectionString: string): Promise<void> {
  const pool = new pg.Pool({ connectionString });
  // This member has no directory, so its settings can only come from the dump.
  await withMember(postgres({ pool, table: "settings" }), async (cluster) => {
    await cluster.setting("new").set(1);
    for (const [name, value] of VALUES) assertEquals(cluster.setting(name).value, value);
  });
  await withMember(postgres({ pool, dir: `${dir}/member` }), async (cluster) => {
    assertEquals(new Map(await Array.fromAsync(cluster.store("values").list())), ENTRIES);
  });
}
