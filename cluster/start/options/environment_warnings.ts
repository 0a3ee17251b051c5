import {
  aliasedVariable,
  isGranted,
  type MemberVariable,
  memberVariable,
  readVariable,
} from "../../../kit/environment.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import { misspeltVariables } from "./misspelt_variables.ts";
import { shown } from "../../../kit/pure/words.ts";
import { checkEncryption } from "../../../kit/secrets.ts";

/** Warns where a member starts without a setting that the environment may have been meant to supply. */
export function warnAboutEnvironment(
  options: ResolvedOptions,
  seeds: readonly string[],
): void {
  const { secret, isOpen, discovery, coordination, logger } = options;
  warnAboutTypos(options, seeds);
  const fault = secret === undefined && !isOpen ? secretVariableFault() : undefined;
  if (fault !== undefined) logger.warn(fault);
  const findsPeers = seeds.length > 0 || discovery !== undefined ||
    backendOf(coordination)!.servers !== undefined;
  if (!findsPeers && aliasedVariable("SEEDS") === null) {
    logger.warn(
      "this member has no seeds, and CLUSTER_SEEDS cannot be read: to join a cluster, run Deno with --allow-env, or pass seeds",
    );
  }
}

/** Why a variable that may have been meant to hold the secret gives none. */
export function secretVariableFault(): string | undefined {
  if (aliasedVariable("SECRET") === null) {
    return "CLUSTER_SECRET cannot be read, and is ignored: run Deno with --allow-env, or pass 'secret'";
  }
  const empty = ["CK_SECRET", "CLUSTER_SECRET"].find((variable) =>
    isGranted({ name: "env", variable }) && readVariable(variable) === ""
  );
  return empty && `${empty} is empty, and is ignored: give it a value, or unset it`;
}

/** A similar name is no mistake if the member has the setting: the program may read that variable itself. */
function warnAboutTypos(options: ResolvedOptions, seeds: readonly string[]): void {
  const hasSetting: Readonly<Record<MemberVariable, boolean>> = {
    CK_LISTEN: false,
    CK_ADVERTISE: false,
    CK_CLUSTER_NAME: options.clusterName !== "default",
    CK_MEMBER: options.name !== undefined,
    CK_DIR: backendOf(options.coordination)!.dir !== undefined,
    CK_SEEDS: seeds.length > 0,
    CK_MIN_CLUSTER_SIZE: options.minClusterSize !== undefined,
    CK_OPEN_STATUS: options.openStatus,
    CK_SECRET: options.secret !== undefined,
    CK_ACCEPTED_SECRETS: options.acceptedSecrets.length > 0,
    CK_ENCRYPTION: options.encryption !== checkEncryption("start", options.secret),
  };
  for (const [found, meant] of misspeltVariables(Object.keys(hasSetting) as MemberVariable[])) {
    if (hasSetting[meant] || memberVariable(meant) !== undefined) continue;
    options.logger.warn(`the variable ${shown(found)} is ignored: did you mean ${meant}?`);
  }
}
