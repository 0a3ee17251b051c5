/**
 * Who gives its copies away asks the other holders first: the table learns only after a lease that a process has ended, and its data with it.
 *
 * @module
 */
import { memberNamed, nameOf } from "../coordination/core/state.ts";
import type { MemberContext } from "../coordination/member_context.ts";

/** Answered with the number of the own session; by a process that has none yet with 0. */
export const SESSION_TOPIC = "session";

/** A session that lasts for so many leases was renewed meanwhile, though its member cannot be reached from here. */
const MOST_LEASES = 3;

/**
 * Waits until, for each stored partition of this member, `minReplicas` other holders have answered, or the table is right about all of them.
 * So a holder that was started anew is waited for until it can be given the data.
 *
 * @param wait Waits as long as something is so, and looks again and again.
 */
export async function awaitOtherReplicas(
  context: MemberContext,
  options: { readonly minReplicas: number; readonly drainTimeoutMs: number },
  wait: (goesOn: () => boolean) => Promise<void>,
): Promise<void> {
  const { clock, rpc, local: { member, leaseMs } } = context;
  const groups = context.state.partitions
    .filter(({ stored, synced }) => stored && synced.some((one) => one.member === member))
    .map(({ synced }) => synced.flatMap((one) => one.member === member ? [] : nameOf(one.member)));
  const names = [...new Set(groups.flat())];
  const untilMs = clock.now() + Math.min(MOST_LEASES * leaseMs, options.drainTimeoutMs / 2);
  const recordOf = (name: string) => memberNamed(context.state, name);
  const sessions = new Map(names.map((name) => [name, recordOf(name)?.session?.number]));
  /** `undefined`: no answer, which agrees with the table once that has no session either. */
  const said = new Map<string, unknown>();
  const nextMs = new Map<string, number>();
  const ask = async (name: string) => {
    nextMs.set(name, Infinity);
    said.set(name, await rpc.request(recordOf(name)!.addr, SESSION_TOPIC, null).catch(() => {}));
    nextMs.set(name, clock.now() + leaseMs / 10);
  };
  await wait(() => {
    const [unclear, holding] = [new Set<string>(), new Set<string>()];
    for (const name of names) {
      const record = recordOf(name);
      if (record === undefined || record.leaving !== undefined) continue;
      const session = record.session?.number;
      if (said.get(name) !== session) unclear.add(name);
      else if (session !== undefined && session === sessions.get(name)) holding.add(name);
    }
    for (const name of unclear) if (clock.now() >= (nextMs.get(name) ?? -Infinity)) void ask(name);
    const isInDoubt = (group: readonly string[]) =>
      group.some((name) => unclear.has(name)) &&
      group.filter((name) => holding.has(name)).length < options.minReplicas;
    return clock.now() < untilMs && groups.some(isInDoubt);
  });
}
