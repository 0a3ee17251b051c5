/**
 * Checks of the adapters for Better Auth and rate-limiter-flexible, with those libraries.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { compile, READY, statuses, threeCopies } from "./copies.ts";
import type { Project } from "./project.ts";

/** A session holds on three copies and ends on all, a token is accepted once, and sign-ins are limited. */
export async function betterAuth(project: Project): Promise<void> {
  project.copy("guides/adapters.md", "connect.ts", "auth.ts");
  project.write(
    "database.ts",
    `import { DatabaseSync } from "node:sqlite";
    export const database = new DatabaseSync("users.db", { timeout: 10_000 });`,
  );
  project.write(
    "main.ts",
    `import { getMigrations } from "better-auth/db/migration";
    import { toNodeHandler } from "better-auth/node";
    import { createServer } from "node:http";
    import type { Cluster } from "@ck/cluster";
    import { exclusive } from "@ck/cluster/jobs";
    import { auth } from "./auth.js";
    import { connect } from "./connect.js";
    await exclusive(await connect() as Cluster, "migration", async () => await (await getMigrations(auth.options)).runMigrations());
    const { internalAdapter } = await auth.$context;
    createServer(async (request, response) => {
      if (request.url !== "/token") return toNodeHandler(auth)(request, response);
      const identifier = "reset-password:once";
      const { user } = (await internalAdapter.findUserByEmail("ada@example.com"))!;
      await internalAdapter.createVerificationValue({ identifier, value: user.id, expiresAt: new Date(Date.now() + 600_000) });
      response.end();
    }).listen(Number(process.env.PORT), "127.0.0.1");
    ${READY}`,
  );
  await compile(project, "main.ts");
  const origin = "http://127.0.0.1";
  const env = {
    CK_SECRET: crypto.randomUUID(),
    BETTER_AUTH_SECRET: crypto.randomUUID(),
    BETTER_AUTH_TELEMETRY: "0",
    BETTER_AUTH_URL: origin,
  };
  // A tool that only imports the file ends by itself, which a member would not.
  await project.run(["node", "auth.js"], 0, env);
  await using copies = await threeCopies(project, "main.js", env);
  const call = (at: number, path: string, body?: object, headers = {}) =>
    copies[at % 3]!.request(body ? "POST" : "GET", `/api/auth${path}`, {
      body,
      headers: { origin, "x-forwarded-for": "192.0.2.1", ...headers },
    });
  const ada = { name: "Ada", email: "ada@example.com", password: "a long password" };
  const signedUp = await call(0, "/sign-up/email", ada);
  assert(signedUp.status === 200, signedUp.text);
  const cookie = signedUp.headers.getSetCookie()[0]!.split(";")[0]!;
  const emailAt = async (at: number) =>
    JSON.parse((await call(at, "/get-session", undefined, { cookie })).text)?.user.email;
  for (const at of [0, 1, 2]) assertEquals(await emailAt(at), ada.email);

  project.write(
    "script.js",
    `import { auth } from "./auth.js";
    import { connect } from "./connect.js";
    const { user } = await auth.api.getSession({ headers: new Headers({ cookie: process.argv[2] }) });
    console.log(user.name, (await connect()).members.length);
    await (await connect()).close();`,
  );
  const asClient = { ...env, CLUSTER_ENDPOINTS: copies[0].addr };
  assertMatch(await project.run(["node", "script.js", cookie], 0, asClient), /^Ada 3$/m);

  assertEquals(await statuses(12, (at) => call(at, "/sign-in/email", ada)), { 200: 3, 429: 9 });
  await copies[1].request("GET", "/token");
  const reset = { token: "once", newPassword: "another password" };
  assertEquals(await statuses(6, (at) => call(at, "/reset-password", reset)), { 200: 1, 400: 5 });

  await copies[0].program.end();
  assertEquals(await emailAt(1), ada.email);
  assertEquals((await call(1, "/sign-out", {}, { cookie })).status, 200);
  assertEquals(await emailAt(2), undefined);
}

/** The limiter has the library's types, and works in both module formats and with its oldest supported version. */
export async function flexible(project: Project): Promise<void> {
  for (const file of ["app.mts", "app.cts"]) {
    project.write(
      file,
      `import { Cluster, memory } from "@ck/cluster";
      import { flexibleLimiter } from "@ck/cluster/adapters/rate-limiter-flexible";
      import { RateLimiterMemory, RateLimiterRes, RateLimiterUnion } from "rate-limiter-flexible";
      async function main() {
        const cluster = await Cluster.join({ coordination: memory() });
        const options = { points: 1, duration: 60, blockDuration: 100 };
        const limiter = flexibleLimiter(cluster, { ...options, insuranceLimiter: new RateLimiterMemory(options) });
        new RateLimiterUnion(limiter, limiter);
        // @ts-expect-error
        const wrong = () => flexibleLimiter(cluster, { ...options, storeClient: {} });
        const first = await limiter.consume("ada");
        const second = await limiter.consume("ada").catch((refusal) => refusal);
        console.log(first.consumedPoints, second instanceof RateLimiterRes, second.msBeforeNext, await limiter.delete("ada"));
      }
      main();`,
    );
  }
  for (const version of ["11", "2.4.0"]) {
    await project.install([`rate-limiter-flexible@${version}`]);
    await project.run([
      "tsc",
      "--strict",
      "--skipLibCheck",
      "--module",
      "nodenext",
      "app.mts",
      "app.cts",
    ]);
    for (const file of ["app.mjs", "app.cjs"]) {
      assertEquals(await project.run(["node", file]), "1 true 100000 true\n");
    }
  }
}
