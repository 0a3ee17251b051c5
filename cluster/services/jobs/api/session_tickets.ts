import type { Cluster } from "../../../cluster.ts";
import { closingOf } from "../../../member/closing.ts";
import type { Internals } from "../../../member/internals.ts";
import { assertOptions } from "../../../../kit/pure/arguments.ts";
import { JOB_CALLS } from "../engine/endpoint.ts";
import { ACTION, LockHandle, type LockOptions, type TicketSource } from "../lock_handle.ts";
import { consensusInternals } from "./access.ts";

/** Returns the member's one handle for locks. @throws {ClusterError} `noAgreement` without consensus. */
export function locksOf(cluster: Cluster): LockHandle<LockOptions> {
  const { part } = consensusInternals(cluster, ACTION);
  return part("locks", (internals) => new LockHandle(sessionTickets(cluster, internals)));
}

/** A member's tickets need no renewal, since they last as long as its session. */
function sessionTickets(
  cluster: Cluster,
  internals: Internals,
): TicketSource<LockOptions> {
  const { running, waiting, early } = internals;
  let lastId = 0;
  return {
    closing: closingOf(internals),
    assertOptions: (options) =>
      assertOptions(ACTION, options, ["signal", "ifAvailable", "leaseMs"]),
    async take(name, options) {
      if (early.isHolding) return await early.hold(() => this.take(name, options), options);
      const { signal, ifAvailable = false } = options;
      const engine = running(ACTION);
      const jobs = engine.connect(JOB_CALLS);
      const id = ++lastId;
      const locked = jobs.lock(id, cluster.partition(name), name, ifAvailable, { signal });
      const held = await waiting(locked);
      if (held === undefined) return void await waiting(engine.pacer.pace(locked, signal));
      const release = (): void => {
        engine.revoke(held);
        jobs.unlock(id);
      };
      try {
        await waiting(engine.pacer.start(signal));
      } catch (error) {
        release();
        throw error;
      }
      return { held, release, isLost: () => engine.isRevoked(held) };
    },
  };
}
