// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { readFileSync } from "node:fs";
import process from "node:process";
import { after, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { Program, thisRuntime } from "../../../tests/support/program.ts";
import { needsPostgres, startPostgres } from "./_harness.ts";
import { postgresError } from "./failures.ts";
import { poolOf } from "./url_pool.ts";

const SLOW = { timeout: 180_000 };
const pem = (name) =>
  fileURLToPath(new URL(`../../../tests/testdata/tls/${name}.pem`, import.meta.url));

async function outcomeOf(url, env = {}, runtime = thisRuntime()) {
  const command = [...runtime, new URL("./_harness_join.ts", import.meta.url), url];
  const { out, err } = await new Program(command, { env, timeoutMs: 60_000 }).ended;
  return out || err;
}

describe("a database URL", needsPostgres(), () => {
  let shared;
  const url = async () =>
    (await (shared ??= startPostgres({ tls: [pem("node"), pem("node-key")] }))).url;
  after(async () => await (await shared)?.close());

  it("trusts the system's roots with sslrootcert=system, and no others", SLOW, async () => {
    const system = `${await url()}?sslrootcert=system&application_name=a`;
    assertEquals(await outcomeOf(system, { SSL_CERT_FILE: pem("ca") }), "joined");
    assertMatch(await outcomeOf(system), /^postgresRefused: .*sslrootcert=FILE.*sslmode/);
    await assertRejects(() => poolOf(`${system}&sslmode=disable`), TypeError, "verify-full");
  });

  const onDeno = { ...SLOW, skip: !("Deno" in globalThis) };
  it("names the permission that Deno lacks, and needs only the manual's", onDeno, async () => {
    const manual = readFileSync(
      new URL("../../../docs/operating/postgres.md", import.meta.url),
      "utf8",
    );
    const flags = /^deno run (.*) main\.ts$/m.exec(manual)[1].replaceAll("'", "").split(" ");
    const deno = [process.execPath, "run", "--no-check", "--no-prompt"];
    const secure = `${await url()}?sslmode=verify-full&sslrootcert=${pem("ca")}`;
    assertEquals(await outcomeOf(secure, {}, [...deno, ...flags]), "joined");
    const fewer = flags.map((flag) => flag.replace(",PG*", ""));
    assertMatch(await outcomeOf(secure, {}, [...deno, ...fewer]), /^postgresRefused: .*PG\*/);
  });
});

describe("postgresError", () => {
  it("waits for outages, also of a Unix socket", () => {
    for (
      const [code, message] of [
        ["ENOENT", "connect ENOENT /run/postgresql/.s.PGSQL.5432"],
        ["ENOTFOUND", "getaddrinfo ENOTFOUND db"],
        ["57P03", "the database system is starting up"],
        ["ECONNRESET", "Client network socket disconnected before secure TLS connection"],
      ]
    ) assertEquals(postgresError({ code, message }, "t").reason, "away", message);
  });

  it("names the option of a pool that has no URL", () => {
    const { message } = postgresError({ message: "self-signed certificate" }, "t", false);
    assertMatch(message, /the pool's 'ssl\.ca'/);
  });
});
