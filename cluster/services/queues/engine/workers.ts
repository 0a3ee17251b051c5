import type { StoreContext } from "../../../store/caller/member.ts";
import { Workers } from "../worker/workers.ts";
import { ENDED_CLAIMS, type TaskClaim } from "./inherited_claims.ts";
import { queueLeaderOf } from "./leader.ts";
import { sessionLink } from "./session_link.ts";

/** Creates the host of a member's workers, and ties it to the member's session and shutdown. */
export function memberWorkers(context: StoreContext): Workers {
  const { local, rpc, shutdown, watchers } = context;
  const link = sessionLink(context);
  const workers = new Workers(context, () => shutdown.hasBegun ? undefined : link);
  queueLeaderOf(context);
  rpc.respond(
    ENDED_CLAIMS,
    ({ session, claims }) => session === local.session ? endedClaims(workers, claims) : [],
  );
  watchers.subscribe(() => {
    // Peers take the tasks as soon as they receive the announcement of an exit.
    const isExiting = link.coverOf(local.session) === "exited";
    for (const worker of workers.all.values()) isExiting ? worker.checkLeases() : worker.update();
  }, () => {});
  drainOnShutdown(context, workers);
  return workers;
}

/** Selects the claims that no worker will report: their tasks are not requested, running or being reported. */
function endedClaims(workers: Workers, claims: readonly TaskClaim[]): readonly TaskClaim[] {
  const awaited = new Set<number>();
  const attempts = new Set<string>();
  for (const worker of workers.all.values()) {
    for (const id of worker.claimIds) awaited.add(id);
    for (const { name, token } of worker.running) attempts.add(`${token} ${name}`);
  }
  for (const reports of workers.unconfirmedReports) {
    for (const [name, token] of reports) attempts.add(`${token} ${name}`);
  }
  return claims.filter(([name, id, token]) =>
    !awaited.has(id) && !attempts.has(`${token} ${name}`)
  );
}

/** Lets a shutdown wait for running tasks. Those that take too long are released while that can still commit. */
function drainOnShutdown(context: StoreContext, workers: Workers): void {
  const { clock, local, shutdown } = context;
  let drained: Promise<unknown> | undefined;
  let isDraining = false;
  let cancelRelease: (() => void) | undefined;
  const isRunning = () => isDraining;
  const release = () => {
    const queues = workers.releaseAll();
    if (queues.length === 0) return;
    context.logger.warn(
      "returned running tasks to their queues, as they outlasted the shutdown: shorten them, or raise 'drainTimeoutMs'",
      { queues },
    );
  };
  context.shutdownListeners.add((drainTimeoutMs) => {
    isDraining = true;
    drained = workers.drain().then(() => isDraining = false);
    const dueMs = clock.now() + drainTimeoutMs - Math.min(local.leaseMs, drainTimeoutMs / 2);
    const stop = () => {
      cancelRelease = clock.setTimer(Math.max(0, dueMs - clock.now()), release);
    };
    shutdown.add("standby", { stop, isRunning });
  });
  context.drains.add(() => drained);
  shutdown.add("callbacks", { isRunning });
  // Calls are aborted before the session is released; watchers are notified only afterwards.
  context.calls.onStop(() => {
    cancelRelease?.();
    workers.stop();
  });
}
