const encoder = new TextEncoder();

/**
 * Whether an `authorization` header has the secret, verbatim or percent-encoded, since headers carry only ASCII
 * safely. Timing reveals only the secret's length.
 */
export function hasBearerSecret(authorization: string | null | undefined, secret: string): boolean {
  const given = /^bearer +(.*)$/is.exec(authorization ?? "")?.[1] ?? "";
  const asBytes = String.fromCharCode(...encoder.encode(secret));
  return [secret, asBytes, encodeURIComponent(secret.toWellFormed())]
    .some((wanted) => sameText(given, wanted));
}

function sameText(given: string, wanted: string): boolean {
  let difference = given.length ^ wanted.length;
  for (let i = 0; i < wanted.length; i++) difference |= given.charCodeAt(i) ^ wanted.charCodeAt(i);
  return difference === 0;
}
