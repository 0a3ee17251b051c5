import { memberVariable } from "../../../kit/environment.ts";
import { fail } from "./option_checks.ts";

/**
 * The option `openStatus`, or else `CK_OPEN_STATUS`.
 *
 * @param isOpen Whether the member has `secret: false`, which is the default.
 * @throws {TypeError} When the value is neither true nor false.
 */
export function openStatusOf(option: unknown, isOpen: boolean): boolean {
  if (typeof option === "boolean") return option;
  if (option !== undefined) fail("openStatus", "must be true or false", option);
  const text = memberVariable("CK_OPEN_STATUS")?.trim() ?? String(isOpen);
  if (text !== "true" && text !== "false") fail("CK_OPEN_STATUS", "must be true or false", text);
  return text === "true";
}
