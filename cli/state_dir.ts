/**
 * The state directory of `up`: the secret, and the members' ports and data.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { dirVariable } from "../cluster/coordination/dir_option.ts";
import process from "node:process";
import { secretVariable, trimSecret } from "../kit/environment.ts";
import { generatedSecretFile } from "../kit/files/private_directory.ts";
import { isLoopbackAddr } from "../kit/pure/ip.ts";
import { decodeText } from "../kit/text.ts";
import { Failure } from "./failure.ts";
import type { Invocation } from "./invocation.ts";
import { urlOf } from "./member_url.ts";

/** A secret, and the variable or file that holds it. */
export interface LocatedSecret {
  readonly secret: string;
  readonly at: string;
}

function pathOf(invocation: Invocation, file: string): string {
  return join(invocation.text("dir") ?? ".cluster", file);
}

/** A file that the user has named. @throws {Failure} When it cannot be read. */
export function readTextFile(path: string): string {
  try {
    return decodeText(readFileSync(path), "the file");
  } catch (error) {
    throw new Failure("usage", `cannot read ${path}: ${(error as Error).message}`);
  }
}

/** The secret in `CK_SECRET` or `CLUSTER_SECRET`, and the name of that variable. */
function variableSecret(): LocatedSecret | undefined {
  const value = secretVariable();
  if (!value) return undefined;
  const at = process.env.CK_SECRET === value ? "CK_SECRET" : "CLUSTER_SECRET";
  return { secret: oneLine(trimSecret(value), at), at };
}

/** The secrets of `--secret-file`, which may be a pipe that can be read only once. */
const namedSecrets = new WeakMap<Invocation, string>();

function fileSecret(path: string): string {
  return oneLine(readTextFile(path).trim(), path);
}

/** The file that the copies at the command's addresses have generated, or else that of `up`. */
function defaultSecretFile(invocation: Invocation): string | undefined {
  const hosts = addressesOf(invocation).map((address) => urlOf(address).host);
  const generated = hosts.every(isLoopbackAddr) ? hosts.map(generatedSecretFile) : [];
  return [...generated, pathOf(invocation, "secret")]
    .find((path) => path !== undefined && existsSync(path));
}

/** Whether {@link secretOf} has a source. */
export function hasSecret(invocation: Invocation): boolean {
  return invocation.has("secret-file") || Boolean(secretVariable()) ||
    defaultSecretFile(invocation) !== undefined;
}

/**
 * From `--secret-file`, else `CK_SECRET` or `CLUSTER_SECRET`, else the file of unconfigured copies or of `up`.
 *
 * @throws {Failure} When there is none.
 */
export function secretOf(invocation: Invocation): string {
  const named = invocation.text("secret-file");
  if (named !== undefined && !namedSecrets.has(invocation)) {
    namedSecrets.set(invocation, fileSecret(named));
  }
  const given = namedSecrets.get(invocation) ?? variableSecret()?.secret;
  if (given !== undefined) return given;
  const path = defaultSecretFile(invocation);
  if (path !== undefined) return fileSecret(path);
  throw new Failure(
    "denied",
    "this needs the cluster's secret: set CK_SECRET, or give --secret-file",
  );
}

function oneLine(secret: string, source: string): string {
  if (/^\P{Cc}+$/u.test(secret)) return secret;
  throw new Failure("usage", `${source} must hold the secret on one line, and nothing else`);
}

/** Makes the folder, and a secret unless there is one. */
export function prepareFolder(invocation: Invocation): LocatedSecret {
  const folder = pathOf(invocation, "");
  if (!existsSync(folder)) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, ".gitignore"), "*\n");
  }
  const variable = variableSecret();
  if (variable !== undefined) return variable;
  const path = join(folder, "secret");
  if (existsSync(path)) chmodSync(path, 0o600);
  else writeFileSync(path, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600, flag: "wx" });
  return { secret: fileSecret(path), at: path };
}

/** `CK_DIR`, or else a folder for this number of members, since fewer could lack a majority of the voters. */
export function dataDirOf(invocation: Invocation, members: number): string | false {
  return dirVariable("start members") ?? resolve(pathOf(invocation, `data-${members}`));
}

/** From `--url`, else `CLUSTER_URL`, else the ports of `up`, else the default port. */
export function addressesOf(invocation: Invocation): readonly string[] {
  const given = (invocation.all("url").join() || process.env.CLUSTER_URL || "")
    .split(",").map((text) => text.trim()).filter((text) => text !== "");
  if (given.length > 0) return given;
  const ports = portsOf(invocation);
  return ports.length > 0 ? ports.map((port) => `127.0.0.1:${port}`) : ["127.0.0.1"];
}

/** Ports and no URLs, so that a folder from elsewhere cannot send a secret off this machine. */
function portsOf(invocation: Invocation): readonly string[] {
  const path = pathOf(invocation, "ports");
  return existsSync(path)
    ? readTextFile(path).split(/\s+/).filter((word) => /^\d+$/.test(word))
    : [];
}

/** Saves the members' ports. @returns A function that removes them, unless a later `up` has replaced them. */
export function savePorts(invocation: Invocation, ports: readonly number[]): () => void {
  const path = pathOf(invocation, "ports");
  writeFileSync(path, `${ports.join("\n")}\n`);
  return () => {
    if (portsOf(invocation).join() === ports.join()) rmSync(path);
  };
}
