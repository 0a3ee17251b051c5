/**
 * The settings of the system's resolver, as resolv.conf(5) and hosts(5) describe them.
 *
 * @module
 */
import { isGranted, readVariable } from "../kit/environment.ts";
import { parseIp } from "../kit/pure/ip.ts";

const MAX_NDOTS = 15;
const MAX_NAME_LENGTH = 253;

/** Where and how names are searched. */
export interface ResolvConf {
  /** IP addresses. */
  readonly servers: readonly string[];
  readonly domains: readonly string[];
  /** A name with fewer dots is tried in the domains first. */
  readonly ndots: number;
}

/**
 * @param localDomain The variable `LOCALDOMAIN`, which replaces the file's search domains.
 * @param resOptions The variable `RES_OPTIONS`, which follows the file's options.
 */
export function parseResolvConf(text: string, localDomain?: string, resOptions = ""): ResolvConf {
  const valuesOf = (keyword: string): string[] =>
    Array.from(
      text.matchAll(RegExp(`^(?:${keyword})[ \\t]+([^#;\\n]*)`, "gm")),
      (it) => it[1]!.trim(),
    );
  const options = [...valuesOf("options"), resOptions].join(" ");
  return {
    servers: valuesOf("nameserver").filter((server) => parseIp(server) !== undefined),
    domains: (localDomain ?? valuesOf("search|domain").at(-1) ?? "").split(/\s+/)
      .map((domain) => domain.replace(/\.$/, "")).filter((domain) => domain !== ""),
    ndots: Math.min(MAX_NDOTS, Number([...options.matchAll(/\bndots:(\d+)/g)].at(-1)?.[1] ?? 1)),
  };
}

/** The names to query for `name`, in order. */
export function searchList(name: string, { domains, ndots }: ResolvConf): readonly string[] {
  if (name.endsWith(".")) return [name];
  const qualified = domains.map((domain) => `${name}.${domain}`)
    .filter(({ length }) => length <= MAX_NAME_LENGTH);
  return name.split(".").length > ndots ? [name, ...qualified] : [...qualified, name];
}

/** Reads this machine's settings. They are empty without the file, as on Windows, or Deno's permission. */
export async function readResolvConf(): Promise<ResolvConf> {
  const variableOf = (variable: string): string | undefined =>
    isGranted({ name: "env", variable }) ? readVariable(variable) ?? undefined : undefined;
  const text = await readIfPermitted("/etc/resolv.conf");
  return parseResolvConf(text, variableOf("LOCALDOMAIN"), variableOf("RES_OPTIONS"));
}

/** Whether this machine's hosts file lists a name. */
export async function isInHostsFile(name: string): Promise<boolean> {
  const text = await readIfPermitted("/etc/hosts");
  return text.toLowerCase().replace(/#.*/g, "").split(/\s+/).includes(name.toLowerCase());
}

async function readIfPermitted(path: string): Promise<string> {
  const { readFile } = globalThis.process.getBuiltinModule("node:fs/promises");
  return isGranted({ name: "read", path }) ? await readFile(path, "utf8").catch(() => "") : "";
}
