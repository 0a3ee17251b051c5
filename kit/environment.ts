/**
 * Reads settings from environment variables.
 *
 * @module
 */

/** The value of a variable; `undefined` if it is not set, and `null` if Deno denies access. */
export function readVariable(name: string): string | null | undefined {
  try {
    return globalThis.process.env[name];
  } catch {
    return null;
  }
}

/** A copy of all variables; `undefined` if Deno denies access to any. Deno does not prompt for them. */
export function readVariables(): Record<string, string | undefined> | undefined {
  try {
    return isGranted({ name: "env" }) ? { ...globalThis.process.env } : undefined;
  } catch {
    return undefined;
  }
}

/** The variables that configure a member. Options take precedence over them. */
export type MemberVariable =
  | "CK_LISTEN"
  | "CK_ADVERTISE"
  | "CK_CLUSTER_NAME"
  | "CK_MEMBER"
  | "CK_DIR"
  | "CK_SEEDS"
  | "CK_MIN_CLUSTER_SIZE"
  | "CK_SECRET"
  | "CK_ACCEPTED_SECRETS"
  | "CK_OPEN_STATUS"
  | "CK_ENCRYPTION";

interface DenoPermissions {
  readonly permissions: { querySync(permission: object): { readonly state: string } };
}

/** Whether the process has a Deno permission, without prompting for it. Always true on other runtimes. */
export function isGranted(permission: Readonly<Record<string, string>>): boolean {
  const { Deno } = globalThis as { Deno?: DenoPermissions };
  return Deno === undefined || Deno.permissions.querySync(permission).state === "granted";
}

/** Whether the process runs in Kubernetes. Deno does not prompt for it. */
export function isPod(): boolean {
  const variable = "KUBERNETES_SERVICE_HOST";
  return isGranted({ name: "env", variable }) && !!readVariable(variable);
}

let ignoresMemberVariables = false;

/** Hides the members' variables from this thread. An engine gets options that are already resolved. */
export function ignoreMemberVariables(): void {
  ignoresMemberVariables = true;
}

/** The value of a member's variable; `undefined` if it is unset, empty or unreadable. Deno does not prompt for it. */
export function memberVariable(name: MemberVariable): string | undefined {
  if (ignoresMemberVariables) return undefined;
  return isGranted({ name: "env", variable: name }) && readVariable(name) || undefined;
}

/** `CK_SECRET` or `CK_SEEDS`, or else the variable's `CLUSTER_` name, as {@link readVariable} returns it. */
export function aliasedVariable(suffix: "SECRET" | "SEEDS"): string | null | undefined {
  if (ignoresMemberVariables) return undefined;
  // Read first, since the answer to Deno's prompt may grant both.
  const alias = readVariable(`CLUSTER_${suffix}`);
  return memberVariable(`CK_${suffix}`) ?? alias;
}

/**
 * The secret in `CK_SECRET`, or else in `CLUSTER_SECRET`. It is `false` if one of them says so and
 * neither holds a secret, and `undefined` if both are unset, empty or unreadable.
 */
export function secretVariable(): string | false | undefined {
  const values = [aliasedVariable("SECRET")];
  if (values[0]) values.push(readVariable("CLUSTER_SECRET"));
  const given = values.filter((value): value is string => !!value);
  return given.length === 0 ? undefined : given.find((one) => trimSecret(one) !== "false") ?? false;
}

/** A secret without the line breaks that `echo`, editors and YAML leave around it. Spaces stay: running members use them as part of the key. */
export function trimSecret(secret: string): string {
  return secret.replace(/^[\r\n]+|[\r\n]+$/g, "");
}
