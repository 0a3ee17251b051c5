import { aliasedVariable, isGranted, readVariable } from "../../kit/environment.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { ResolvedOptions } from "../resolved_options.ts";
import { warnIfShort } from "../../kit/secrets.ts";

/** Warns where a member starts with a short secret, or without a setting that the environment may have been meant to supply. */
export function warnAboutEnvironment(
  { secret, discovery, coordination, logger }: ResolvedOptions,
  seeds: readonly string[],
): void {
  if (secret !== undefined) warnIfShort(secret, (message) => logger.warn(message));
  const value = secret ?? aliasedVariable("SECRET");
  if (value === null) {
    logger.warn(
      "CLUSTER_SECRET cannot be read, so this member has no secret: run Deno with --allow-env, or pass 'secret'",
    );
  } else if (!value) {
    const empty = ["CK_SECRET", "CLUSTER_SECRET"].find((variable) =>
      isGranted({ name: "env", variable }) && readVariable(variable) === ""
    );
    if (empty !== undefined) {
      logger.warn(`${empty} is empty, so this member has no secret: give it a value, or unset it`);
    }
  }
  const findsPeers = seeds.length > 0 || discovery !== undefined ||
    backendOf(coordination)!.servers !== undefined;
  if (!findsPeers && aliasedVariable("SEEDS") === null) {
    logger.warn(
      "this member has no seeds, and CLUSTER_SEEDS cannot be read: to join a cluster, run Deno with --allow-env, or pass seeds",
    );
  }
}
