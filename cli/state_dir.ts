/**
 * The state directory of `up`: the secret and the members' ports.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { trimSecret } from "../kit/environment.ts";
import { decodeText } from "../kit/text.ts";
import { Failure } from "./failure.ts";
import type { Invocation } from "./invocation.ts";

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

function secretVariable(): string | undefined {
  return ["CK_SECRET", "CLUSTER_SECRET"].find((name) => process.env[name]);
}

/** Whether {@link secretOf} has a source. */
export function hasSecret(invocation: Invocation): boolean {
  return invocation.has("secret-file") || secretVariable() !== undefined ||
    existsSync(pathOf(invocation, "secret"));
}

/** From `--secret-file`, else `CK_SECRET` or `CLUSTER_SECRET`, else the file of `up`. @throws {Failure} When there is none. */
export function secretOf(invocation: Invocation): string {
  const named = invocation.text("secret-file");
  const variable = secretVariable();
  if (named === undefined && variable !== undefined) {
    return oneLine(trimSecret(process.env[variable]!), variable);
  }
  const path = named ?? pathOf(invocation, "secret");
  if (!hasSecret(invocation)) {
    throw new Failure(
      "denied",
      "this needs the cluster's secret: set CK_SECRET, or give --secret-file",
    );
  }
  return oneLine(readTextFile(path).trim(), path);
}

function oneLine(secret: string, source: string): string {
  if (/^\P{Cc}+$/u.test(secret)) return secret;
  throw new Failure("usage", `${source} must hold the secret on one line, and nothing else`);
}

/** Makes the folder, and a secret unless there is one. @returns Where the secret is. */
export function prepareFolder(invocation: Invocation): string {
  const folder = pathOf(invocation, "");
  if (!existsSync(folder)) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(join(folder, ".gitignore"), "*\n");
  }
  const variable = secretVariable();
  if (variable !== undefined) return variable;
  const path = join(folder, "secret");
  if (existsSync(path)) chmodSync(path, 0o600);
  else writeFileSync(path, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600, flag: "wx" });
  return path;
}

/** Ports and no URLs, so that a folder from elsewhere cannot send a secret off this machine. */
export function portsOf(invocation: Invocation): readonly string[] {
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
