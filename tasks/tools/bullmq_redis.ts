/**
 * Checks of the newest BullMQ 6 beside a real Redis.
 *
 * @module
 */
import { assertStringIncludes } from "@std/assert";
import { startRedis } from "../../tests/support/redis.ts";
import { rootFolder } from "../runtimes.ts";
import type { Project } from "./project.ts";

/** Runs the seeded comparison with the project's BullMQ in place of the locked one. */
export async function bullmqParity(project: Project): Promise<void> {
  project.write(
    "newest.mjs",
    `import { registerHooks } from "node:module";
    const url = import.meta.resolve("bullmq");
    registerHooks({
      resolve: (name, context, next) => name === "bullmq" ? { url, shortCircuit: true } : next(name, context),
    });
    Object.assign(process.env, { CI: "true", BULLMQ_SEEDS: "20" });`,
  );
  await project.run([
    project.node,
    "--import=./newest.mjs",
    `${rootFolder}cluster/services/bullmq/parity_test.ts`,
  ]);
}

/** Runs the guide's script twice against a member. */
export async function bullmqCopy(project: Project): Promise<void> {
  const redis = await startRedis();
  project.copy("guides/bullmq.md", "copy.mjs");
  project.write(
    "main.mjs",
    `import { execFile } from "node:child_process";
    import { promisify } from "node:util";
    import { Cluster } from "@ck/cluster";
    import { Queue } from "bullmq";
    const connection = ${JSON.stringify(redis.connection)}, secret = crypto.randomUUID();
    const mail = new Queue("mail", { connection });
    await mail.add("reminder", {}, { delay: 21 * 86_400_000 });
    await mail.upsertJobScheduler("digest", { pattern: "0 7 * * 1" });
    const cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
    const env = { CK_SEEDS: cluster.self.addr, CK_SECRET: secret, REDIS_URL: "redis://127.0.0.1:" + connection.port };
    for (const _ of [1, 2]) console.log((await promisify(execFile)(process.execPath, ["copy.mjs"], { env })).stdout);
    await Promise.all([mail.close(), cluster.close()]);`,
  );
  const output = await project.run([project.node, "main.mjs"]).finally(() => redis.end());
  assertStringIncludes(output, "mail { copied: 2, skipped: 0, notCopied: [], outdated: [] }");
  assertStringIncludes(output, "mail { copied: 0, skipped: 2, notCopied: [], outdated: [] }");
}
