/**
 * The directory in which a user's unconfigured copies meet, and the secret that they keep there.
 * `cluster/start/local/local_copies.ts` describes its files. Clients import this module, also in a
 * browser, so it imports none of Node's.
 *
 * @module
 */
import type { Stats } from "node:fs";
import { isGranted } from "../environment.ts";
import { isLoopbackAddr, splitHostPort } from "../pure/ip.ts";

const PERMISSIONS: readonly Readonly<Record<string, string>>[] = [
  { name: "read" },
  { name: "env" },
  { name: "sys", kind: "uid" },
];

/** The directory's path; `undefined` if Deno lacks a permission to read it. It may not exist. */
export function privateDirectoryPath(namespace: string = networkNamespace()): string | undefined {
  if (!PERMISSIONS.every(isGranted)) return undefined;
  const { process } = globalThis;
  const name = ["ck-cluster", process.getuid?.() ?? [], namespace || []].flat().join("-");
  return process.getBuiltinModule("node:path")
    .join(process.getBuiltinModule("node:os").tmpdir(), name);
}

/** Whether only this user can use a directory. On Windows, each user has a temporary directory. */
export function isPrivate(found: Stats): boolean {
  const uid = globalThis.process.getuid?.() ?? undefined;
  return uid === undefined ||
    found.isDirectory() && found.uid === uid && (found.mode & 0o077) === 0;
}

/** The file of the generated secret, if a running copy of this user has one and is at the address. */
export function generatedSecretFile(addr: string): string | undefined {
  if (!isLoopbackAddr(addr)) return undefined;
  // A copy on Deno without --allow-ffi cannot name its network namespace.
  return secretFileIn(networkNamespace(), addr) ?? secretFileIn("", addr);
}

function secretFileIn(namespace: string, addr: string): string | undefined {
  try {
    const directory = privateDirectoryPath(namespace);
    if (directory === undefined) return undefined;
    const { process } = globalThis;
    const { lstatSync, readdirSync, readFileSync } = process.getBuiltinModule("node:fs");
    const { join } = process.getBuiltinModule("node:path");
    if (!isPrivate(lstatSync(directory))) return undefined;
    const ending = `-${splitHostPort(addr)!.port}.port`;
    const name = readdirSync(directory).find((name) => name.endsWith(ending));
    if (name === undefined) return undefined;
    const [pid, , , , secretKind] = readFileSync(join(directory, name), "utf8").split("\n");
    if (secretKind !== "generated") return undefined;
    // The file outlasts its copy. Deno needs --allow-run to ask about a process.
    if (isGranted({ name: "run" })) process.kill(Number(pid), 0);
    return join(directory, name.replace(ending, ".secret"));
  } catch {
    return undefined; // no directory, no such process, or a browser
  }
}

/** The sentence that tells a refused caller where the generated secret is, or an empty string. */
export function generatedSecretHint(addr: string): string {
  const file = generatedSecretFile(addr);
  return file === undefined ? "" : `. The copies at ${addr} have generated theirs, in ${file}`;
}

/** Network namespaces can share the temporary directory, but each has its own ports. */
function networkNamespace(): string {
  try {
    if (!isGranted({ name: "ffi" })) return "";
    const { readlinkSync } = globalThis.process.getBuiltinModule("node:fs");
    return readlinkSync("/proc/self/ns/net").replace(/\D/g, "");
  } catch {
    return "";
  }
}
