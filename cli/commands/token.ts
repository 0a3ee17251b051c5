import { readOnlyToken } from "../../transport/secure/keys.ts";
import type { Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { secretOf } from "../state_dir.ts";
import { print, printJson } from "../terminal.ts";

/** `token`: derives the read-only token from the secret, and asks no member. */
export function token(invocation: Invocation): Outcome {
  const token = readOnlyToken(secretOf(invocation));
  if (invocation.has("json")) printJson({ token });
  else print([token]);
  return "done";
}
