import type { Logger } from "../../../kit/logger.ts";
import type { Proof } from "../core/deletion.ts";
import type { MemberStorage } from "./member_storage.ts";

/** Files that a starting member has found damaged. They are unchanged until one of the functions is called. */
export interface Damage {
  /** Says which file, and how. */
  readonly message: string;
  /** Whether the member's replicas are lost with them. */
  readonly losesReplicas: boolean;
  /** Whether the member had no peer that could hold its data. */
  readonly isAlone?: boolean;
  /** Moves the files away, so that the member continues without them. @returns Their new folder. */
  setAside(proof: Proof): Promise<string>;
  /** Continues with what is left of them. It is absent if that could harm other members. */
  readonly accept?: (() => Promise<void>) | undefined;
}

/** Logs that opening a directory has repaired `member.json`, if it has. */
export function warnIfRepaired(
  { repaired }: Pick<MemberStorage, "repaired">,
  logger: Logger,
): void {
  if (repaired === undefined) return;
  logger.warn(`${repaired} was damaged or missing, and is restored from its copy`);
}
