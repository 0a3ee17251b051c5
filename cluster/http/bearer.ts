import type { ResolvedOptions } from "../member/resolved_options.ts";

const encoder = new TextEncoder();

/**
 * Whether an `authorization` header has one of the secrets, verbatim or percent-encoded, since headers carry only ASCII
 * safely. Timing reveals only their lengths.
 */
export function hasBearerSecret(
  authorization: string | null | undefined,
  { secret, acceptedSecrets }: Pick<ResolvedOptions, "secret" | "acceptedSecrets">,
): boolean {
  const given = /^bearer +(.*)$/is.exec(authorization ?? "")?.[1] ?? "";
  return secret !== undefined &&
    [secret, ...acceptedSecrets].flatMap(spellingsOf).some((wanted) => sameText(given, wanted));
}

function spellingsOf(secret: string): readonly string[] {
  const asBytes = String.fromCharCode(...encoder.encode(secret));
  return [secret, asBytes, encodeURIComponent(secret.toWellFormed())];
}

function sameText(given: string, wanted: string): boolean {
  let difference = given.length ^ wanted.length;
  for (let i = 0; i < wanted.length; i++) difference |= given.charCodeAt(i) ^ wanted.charCodeAt(i);
  return difference === 0;
}
