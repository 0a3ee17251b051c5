import { misuse } from "../../../../kit/pure/options.ts";

const MAX_NAME_LENGTH = 512;

/** Checks the name of a lock, singleton or job. @throws {TypeError} */
export function assertName(action: string, name: string): void {
  if (
    typeof name === "string" && name !== "" && name.length <= MAX_NAME_LENGTH && name.isWellFormed()
  ) {
    return;
  }
  const rule = `its name must be a well-formed string of 1 to ${MAX_NAME_LENGTH} characters`;
  throw new TypeError(misuse(action, rule, String(name).slice(0, 80)));
}
