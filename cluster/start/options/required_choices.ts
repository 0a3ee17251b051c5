/**
 * The choices that a member must make before other machines can reach it.
 *
 * @module
 */
import { secretRemedy } from "../../../transport/secure/secret_options.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import { secretVariableFault } from "./environment_warnings.ts";

/**
 * Checks a member that listens or advertises beyond loopback.
 *
 * @param exposure How it does, such as `listens on 0.0.0.0`.
 * @param isUnconfigured Whether it is a copy without configuration, which saves its data by itself.
 * @throws {TypeError} When it lacks a secret or a place for its data. The message lists all that is missing.
 */
export function assertChoicesMade(
  member: ResolvedOptions,
  exposure: string,
  isUnconfigured: boolean = false,
): void {
  const secret = secretRemedy(member, member.tls, "CK_SECRET");
  const fault = secret && member.secret === undefined ? secretVariableFault() : undefined;
  const remedies = [
    fault === undefined ? secret : `${secret} (${fault})`,
    isUnconfigured ? undefined : persistenceRemedy(member),
    backendOf(member.coordination)!.missingChoice,
  ].filter((remedy) => remedy !== undefined);
  if (remedies.length === 0) return;
  throw new TypeError(
    `Cannot start as this member ${exposure}, where other machines can reach it:${
      remedies.map((remedy) => `\n- ${remedy}.`).join("")
    }`,
  );
}

function persistenceRemedy({ coordination }: ResolvedOptions): string | undefined {
  const { durable, persists, isMemoryChosen, hasConsensus = true } = backendOf(coordination)!;
  if (durable || persists || isMemoryChosen || !hasConsensus) return undefined;
  const { name } = coordination;
  const inDatabase = name === "postgres" ? " In the database: postgres({ persist: true })." : "";
  return `Choose where its data lives.${inDatabase} On a disk that outlasts it: coordination: ${name}({ dir: "PATH" }) or CK_DIR=PATH. ` +
    `Only in memory, which a restart of all members loses: ${name}({ dir: false }) or CK_DIR=false`;
}
