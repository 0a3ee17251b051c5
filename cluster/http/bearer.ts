import { Buffer } from "node:buffer";
import type { ResolvedOptions } from "../member/resolved_options.ts";

type Secrets = Pick<ResolvedOptions, "secret" | "acceptedSecrets">;

const encoder = new TextEncoder();

/** Whether an `authorization` header has one of the secrets as its bearer token. */
export function hasBearerSecret(
  authorization: string | null | undefined,
  secrets: Secrets,
): boolean {
  return isAcceptedSecret(bearerOf(authorization), secrets);
}

/** The bearer token of an `authorization` header, or its password of HTTP Basic. The user name is ignored. */
export function passwordOf(authorization: string | undefined): string {
  const login = /^basic +(\S*)$/i.exec(authorization ?? "")?.[1];
  if (login === undefined) return bearerOf(authorization);
  return Buffer.from(login, "base64").toString().replace(/^[^:]*:?/, "");
}

/**
 * Whether a string is one of the secrets, verbatim or percent-encoded, since headers carry only ASCII
 * safely. Timing reveals only their lengths.
 */
export function isAcceptedSecret(given: string, { secret, acceptedSecrets }: Secrets): boolean {
  return secret !== undefined &&
    [secret, ...acceptedSecrets].flatMap(spellingsOf).some((wanted) => sameText(given, wanted));
}

function bearerOf(authorization: string | null | undefined): string {
  return /^bearer +(.*)$/is.exec(authorization ?? "")?.[1] ?? "";
}

function spellingsOf(secret: string): readonly string[] {
  const asBytes = String.fromCharCode(...encoder.encode(secret));
  return [secret, asBytes, encodeURIComponent(secret.toWellFormed())];
}

/** Compares in a time that depends only on the length of `wanted`. */
export function sameText(given: string, wanted: string): boolean {
  let difference = given.length ^ wanted.length;
  for (let i = 0; i < wanted.length; i++) difference |= given.charCodeAt(i) ^ wanted.charCodeAt(i);
  return difference === 0;
}
