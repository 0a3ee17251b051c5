// deno-lint-ignore-file no-console
/**
 * Deploys and database failures of real processes with `persist: true`, under load.
 *
 * @module
 */
import { assert, assertRejects } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { startPostgres } from "../../../cluster/coordination/postgres/_harness.ts";
import { Deployment, LEASE_MS } from "./deployment.ts";
import { killExample } from "./example.ts";

type Trial = (deployment: Deployment, kills: number) => Promise<string | void>;

const SWITCH_ON = "persist: a rolling restart switches it on";
export const KILLS = "persist: all members are killed";

/** Each begins with running copies under load, and ends with copies that must have everything. */
export const TRIALS: Readonly<Record<string, Trial>> = {
  async [SWITCH_ON](deployment) {
    for (const old of deployment.copies) {
      await deployment.start(1);
      await deployment.end("SIGTERM", [old]);
    }
    await deployment.health();
    await deployment.end("SIGKILL");
    await assertRejects(() => deployment.start(1, false), Error, "pass persist: true");
    await replaceAll(deployment, 1);
  },
  async "persist: a deploy stops, then starts"(deployment) {
    for (const old of deployment.copies) {
      await deployment.end("SIGINT", [old]);
      assert(!/waits up to|is lost/.test(old.err), old.err);
      await deployment.start(1);
    }
  },
  async "persist: a deploy starts, then stops"(deployment) {
    const { copies } = deployment;
    await deployment.start(2);
    for (const old of copies) await deployment.end("SIGTERM", [old]);
  },
  async "persist: a deploy gives no grace"(deployment) {
    const { copies } = deployment;
    await deployment.start(2);
    await deployment.end("SIGKILL", copies);
  },
  async "persist: a deploy replaces all at once"(deployment) {
    await deployment.end("SIGTERM");
    await deployment.start(2);
  },
  async "persist: all members are paused, replaced, and wake"(deployment) {
    const { copies } = deployment;
    for (const old of copies) old.signal("SIGSTOP");
    await deployment.start(1);
    deployment.copies = deployment.copies.slice(-1);
    await deployment.write();
    for (const old of copies) old.signal("SIGCONT");
    deployment.copies = [...deployment.copies, ...copies];
    await deployment.write();
  },
  async "persist: the database crashes with all members"(deployment) {
    // With fewer copies than before, health would stay degraded.
    const { length } = deployment.copies;
    await Promise.all([deployment.server.stop("SIGQUIT"), deployment.end("SIGKILL")]);
    await Promise.all([deployment.server.start(), deployment.start(length)]);
  },
  async "persist: transactions end with unknown outcomes"(deployment) {
    for (let round = 0; round < 8; round++, await delay(100)) {
      await deployment.server.sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE query LIKE '%enable_seqscan%' AND pid <> pg_backend_pid()`);
    }
  },
  async "persist: the database is read-only"(deployment) {
    const set = async (value: string) => {
      await deployment.server.sql(`ALTER SYSTEM SET default_transaction_read_only = ${value}`);
      await deployment.server.sql("SELECT pg_reload_conf()");
    };
    await set("on");
    await deployment.health(/wait, as PostgreSQL is read-only/);
    await set("off");
  },
  async "persist: the database goes back in time"(deployment) {
    const { server } = deployment;
    await server.backUp();
    await deployment.write();
    await server.stop("SIGQUIT");
    await server.restore();
    await delay(LEASE_MS);
    await server.start();
    await deployment.write();
    await delay(2 * LEASE_MS);
    await deployment.health();
    await replaceAll(deployment, 2);
  },
  async [KILLS](deployment, kills) {
    for (let kill = 0; kill < kills; kill++) {
      if (kill > 0) await deployment.write();
      await delay(200 * Math.random());
      await replaceAll(deployment, [3, 1, 2, 1, 1][kill % 5]!);
      await deployment.verify("new");
      if (kill % 10 === 9) console.log(`   ${kill + 1} kills`);
    }
    return `after ${kills} kills, ${await deployment.verify()}`;
  },
  async "persist: all copies of the example are killed"(deployment) {
    await deployment.end("SIGKILL");
    return await killExample(deployment.server);
  },
};

async function replaceAll(deployment: Deployment, count: number): Promise<void> {
  await deployment.end("SIGKILL");
  await deployment.start(count);
}

/** One cluster meets the trials in order. @returns How many passed before the first that did not. */
export async function runTrials(names: readonly string[], kills: number): Promise<number> {
  if (names.length === 0) return 0;
  await using server = await startPostgres();
  const deployment = new Deployment(server);
  let passed = 0;
  try {
    await deployment.start(2, names[0] !== SWITCH_ON);
    for (const name of names) {
      const beganMs = performance.now();
      await deployment.write();
      const line = await TRIALS[name]!(deployment, kills) ?? await deployment.verify();
      console.log(
        `ok ${name} (${((performance.now() - beganMs) / 1_000).toFixed(1)} s)\n   ${line}`,
      );
      passed++;
    }
  } catch (error) {
    console.log(
      `FAIL ${names[passed]}\n${
        deployment.copies.map(({ err }) => err.slice(-2_000)).join("\n")
      }\n`,
      error,
    );
    console.log(`  again: deno task postgres:failures --only "${names[passed]}"`);
  }
  await deployment.end("SIGKILL");
  return passed;
}
