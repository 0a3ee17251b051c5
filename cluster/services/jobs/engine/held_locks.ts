import { within } from "../../../../kit/scheduling/clock_waits.ts";
import type { LockGrant } from "../core/grant.ts";
import { backoffMs } from "../messages.ts";
import type { SchedulerOptions } from "./scheduler.ts";

/** So that the first retry comes later than a usual response. */
const SKIPPED_BACKOFFS = 3;

/**
 * Asks a session which locks of a partition it holds, until it responds or ends. Retries also go
 * through the other members in turn: the link to it may be broken, but it reaches the controller.
 *
 * @returns `undefined` if `signal` aborts first.
 */
export async function heldLocksOf(
  session: number,
  { context, sessions, partition, epoch, signal }: SchedulerOptions,
): Promise<readonly LockGrant[] | undefined> {
  const request = { type: "heldLocks", partition, epoch, session } as const;
  const { promise, resolve } = Promise.withResolvers<readonly LockGrant[]>();
  const ask = (to: number, relay: boolean): void => {
    sessions.send<readonly LockGrant[]>(to, { ...request, relay }).then(
      (held) => held !== null && resolve(held),
      (error) => context.tolerate("asking for held locks", error),
    );
  };
  for (let tries = 0; !signal.aborted; tries++) {
    if (sessions.hasEnded(session)) return [];
    ask(session, false);
    const relays = context.state.members.flatMap((member) => member.session?.number ?? [])
      .filter((number) => number !== session && number !== context.local.session);
    if (tries > 0 && relays.length > 0) ask(relays[tries % relays.length]!, true);
    const held = await within(context.clock, backoffMs(SKIPPED_BACKOFFS + tries), promise);
    if (held !== undefined) return held;
  }
  return undefined;
}
