import { ofThisRelease } from "../internals.ts";
import { clientInternalsOf } from "./client_internals.ts";

/** Tells a client from a member. @throws {TypeError} For a client without a secret, or of another release. */
export function isClient<Host>(
  host: Host,
  action: string,
): host is Extract<Host, { readonly acquire: unknown }> {
  const internals = clientInternalsOf(host, action);
  if (internals !== undefined) ofThisRelease(internals, action);
  return internals !== undefined;
}
