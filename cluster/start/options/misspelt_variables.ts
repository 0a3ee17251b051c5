/**
 * Finds environment variables that look like a member's, but are not.
 *
 * @module
 */
import {
  isGranted,
  type MemberVariable,
  readVariable,
  readVariables,
} from "../../../kit/environment.ts";
import { nearest } from "../../../kit/pure/nearest.ts";

const PREFIX = /^CK_/i;
const ALIAS_TYPOS: Readonly<Record<string, MemberVariable>> = {
  CLUSTER_SEED: "CK_SEEDS",
  CLUSTER_SECRETS: "CK_SECRET",
};

/** Each variable that is set and nearly has one of the given names, with that name. */
export function misspeltVariables(
  known: readonly MemberVariable[],
): readonly (readonly [found: string, meant: MemberVariable])[] {
  const all = readVariables();
  // Deno cannot list the variables of `--allow-env=CK_*`.
  const names = all ? Object.keys(all) : [...known.flatMap(typosOf), ...Object.keys(ALIAS_TYPOS)];
  const suffixes = known.map((name) => name.replace(PREFIX, ""));
  return [...new Set(names)].flatMap((name) => {
    if (known.includes(name as MemberVariable)) return [];
    const suffix = PREFIX.test(name) ? nearest(name.replace(PREFIX, ""), suffixes) : undefined;
    const meant = known.find((one) => one === (suffix ? `CK_${suffix}` : ALIAS_TYPOS[name]));
    const isSet = meant && isGranted({ name: "env", variable: name }) && readVariable(name);
    return isSet ? [[name, meant] as const] : [];
  });
}

/** The name with a letter dropped or two swapped, its first word, and with common endings. */
function typosOf(name: string): readonly string[] {
  const typos = [`${name}S`, `${name}_ADDR`, `${name}_NAME`, name.split("_", 2).join("_")];
  for (let i = "CK_".length; i < name.length; i++) {
    const [before, after] = [name.slice(0, i), name.slice(i + 1)];
    typos.push(before + after, before + after.slice(0, 1) + name[i] + after.slice(1));
  }
  return typos;
}
