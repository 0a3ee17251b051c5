/**
 * Before a member hands off its replicas, it asks the members with the other ones whether they
 * still run: the state shows a crash, and the loss of that member's data, only after a lease.
 *
 * @module
 */
import { memberNamed, nameOf } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { SESSION } from "../wire/methods.ts";

/**
 * Waits until, for each stored partition of this member, `minReplicas` other replicas have
 * responded, or the state is right about all of them. A member that has just restarted can then be
 * given the data.
 *
 * @param wait Polls for as long as a condition holds.
 */
export async function awaitOtherReplicas(
  context: MemberContext,
  options: { readonly minReplicas: number; readonly drainTimeoutMs: number },
  wait: (condition: () => boolean) => Promise<void>,
): Promise<void> {
  const { clock, rpc, local: { member, leaseMs, failoverMs, timing } } = context;
  const groups = context.state.partitions
    .filter(({ storeGeneration, inSync }) =>
      storeGeneration && inSync.some((one) => one.member === member)
    )
    .map(({ inSync }) => inSync.flatMap((one) => one.member === member ? [] : nameOf(one.member)));
  const names = [...new Set(groups.flat())];
  // A session that lasts this long was renewed, although its member is unreachable from here.
  const untilMs = clock.now() + Math.min(failoverMs + leaseMs, options.drainTimeoutMs / 2);
  const recordOf = (name: string) => memberNamed(context.state, name);
  const sessions = new Map(names.map((name) => [name, recordOf(name)?.session?.number]));
  /** `undefined`: no response, which agrees with the state once that has no session either. */
  const reported = new Map<string, unknown>();
  const nextMs = new Map<string, number>();
  const ask = async (name: string) => {
    nextMs.set(name, Infinity);
    reported.set(name, await rpc.request(recordOf(name)!.addr, SESSION, null).catch(() => {}));
    nextMs.set(name, clock.now() + timing.checkMs);
  };
  await wait(() => {
    const [unclear, holding] = [new Set<string>(), new Set<string>()];
    for (const name of names) {
      const record = recordOf(name);
      if (record === undefined || record.leaving !== undefined) continue;
      const session = record.session?.number;
      if (reported.get(name) !== session) unclear.add(name);
      else if (session !== undefined && session === sessions.get(name)) holding.add(name);
    }
    for (const name of unclear) if (clock.now() >= (nextMs.get(name) ?? -Infinity)) void ask(name);
    const isInDoubt = (group: readonly string[]) =>
      group.some((name) => unclear.has(name)) &&
      group.filter((name) => holding.has(name)).length < options.minReplicas;
    return clock.now() < untilMs && groups.some(isInDoubt);
  });
}
