/**
 * The settings of the system's resolver, as resolv.conf(5) describes them.
 *
 * @module
 */
import { isGranted, readVariable } from "../kit/environment.ts";
import { parseIp } from "../kit/pure/ip.ts";

const PATH = "/etc/resolv.conf";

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
    ndots: Number([...options.matchAll(/\bndots:(\d+)/g)].at(-1)?.[1] ?? 1),
  };
}

/** The names to query for `name`, in order. */
export function searchList(name: string, { domains, ndots }: ResolvConf): readonly string[] {
  if (name.endsWith(".")) return [name];
  const qualified = domains.map((domain) => `${name}.${domain}`);
  return name.split(".").length > ndots ? [name, ...qualified] : [...qualified, name];
}

/** Reads this machine's settings. They are empty without the file, as on Windows, or Deno's permission. */
export async function readResolvConf(): Promise<ResolvConf> {
  const { readFile } = globalThis.process.getBuiltinModule("node:fs/promises");
  const mayRead = isGranted({ name: "read", path: PATH });
  const variableOf = (variable: string): string | undefined =>
    isGranted({ name: "env", variable }) ? readVariable(variable) ?? undefined : undefined;
  const text = mayRead ? await readFile(PATH, "utf8").catch(() => "") : "";
  return parseResolvConf(text, variableOf("LOCALDOMAIN"), variableOf("RES_OPTIONS"));
}
