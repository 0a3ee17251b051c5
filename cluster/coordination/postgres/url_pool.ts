/**
 * Makes the pool for a `connectionString`. It only carries the configuration, and never opens a
 * connection itself.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import tls from "node:tls";
import { decodeText } from "../../../kit/text.ts";
import { isGranted } from "../../../kit/environment.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import type { PostgresPool } from "./pool.ts";
import { loadModule } from "../../../kit/load_module.ts";

const ACTION = "coordinate by PostgreSQL";
/** With any of these in the URL, `pg` ignores its option `ssl`. */
const TLS_PARAMETER = /^ssl(|mode|rootcert|cert|key|negotiation)(=|$)/;

async function importPg(): Promise<typeof import("pg")> {
  try { // bundlers take an import in a `try` block as optional
    return await import("pg");
  } catch (cause) {
    const problem = /Requires \w+ access/.test(wordOf(cause))
      ? `Deno lacks a permission (${wordOf(cause)})`
      : "a package is missing: npm install pg";
    throw new Error(`Cannot ${ACTION} as ${problem}`, { cause });
  }
}

/** @throws {Error} When `pg` does not load. @throws {TypeError} When the TLS parameters contradict each other. */
export async function poolOf(connectionString: string): Promise<PostgresPool> {
  const { default: pg } = await loadModule("pg", importPg);
  const pool = new pg.Pool({ connectionString, fallback_application_name: "@ck/cluster" });
  trustSystemRoots(pool.options, connectionString);
  return pool;
}

/** Implements libpq's `sslrootcert=system`, which `pg` takes for a file name. It implies `verify-full`. */
function trustSystemRoots(options: object, url: string): void {
  const [, base, query = ""] = /^([^?]*)(?:\?([^#]*))?/.exec(url)!;
  const { sslrootcert, sslmode, sslcert, sslkey, sslnegotiation } = Object.fromEntries(
    new URLSearchParams(query),
  );
  if (sslrootcert !== "system") return;
  if (sslmode === "disable" || sslmode === "no-verify") {
    throw new TypeError(
      `Cannot ${ACTION} as sslrootcert=system contradicts sslmode=${sslmode}: use sslmode=verify-full`,
    );
  }
  const others = query.split("&").filter((parameter) => !TLS_PARAMETER.test(parameter));
  Object.assign(options, { connectionString: `${base}?${others.join("&")}`, sslnegotiation });
  const ca = systemRoots();
  Object.defineProperty(options, "ssl", {
    enumerable: true,
    // As `pg` does, each connection reads the files again.
    get: () => ({
      ...(ca && { ca }),
      ...(sslcert && { cert: decodeText(readFileSync(sslcert), sslcert) }),
      ...(sslkey && { key: decodeText(readFileSync(sslkey), sslkey) }),
    }),
  });
}

/** The operating system's roots and the runtime's. `undefined` stands for the runtime's alone. */
function systemRoots(): readonly string[] | undefined {
  try {
    const system = isGranted({ name: "sys" }) ? tls.getCACertificates("system") : [];
    return system.length > 0
      ? [...new Set([...system, ...tls.getCACertificates("default")])]
      : undefined;
  } catch {
    return undefined;
  }
}
