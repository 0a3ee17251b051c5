/**
 * SIGTERM and SIGINT close a member before they end its process.
 *
 * @module
 */
import type { Cluster } from "../cluster.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { State } from "../../coordination/core/state.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { internalsOf } from "../internals.ts";

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
/** Marks the listeners of members, in whichever copy of this module. */
const OURS = Symbol.for("@ck/cluster signal");
/** Who left within so long is taken to be restarting. */
const RESTART_MS = 60_000;

/**
 * Closes a member when the process is asked to end, then lets the signal do what it would have done, unless the program listens to it, too. A
 * second SIGINT does not wait.
 *
 * @returns Takes that back.
 */
export function closeOnSignals(cluster: Cluster): () => void {
  const { process } = globalThis;
  const hurry = new AbortController();
  // What the program added with `once` is gone by the time that the signal is heard here.
  const heardOnce = SIGNALS.filter((signal) =>
    process.rawListeners(signal).some((one) => "listener" in one)
  );
  let closing = false;
  const stop = () => {
    for (const signal of SIGNALS) process.removeListener(signal, heard);
  };
  const heard = Object.assign((signal: NodeJS.Signals) => {
    const isProgramListening = heardOnce.some((one) => one === signal) ||
      process.listeners(signal).some((listener) => !(OURS in listener));
    const end = () => {
      stop();
      // Of several members the last one ends the process.
      if (!isProgramListening && process.listenerCount(signal) === 0) {
        process.kill(process.pid, signal);
      }
    };
    if (!closing) closeAfterSignal(cluster, hurry).then(end, end);
    else if (signal === "SIGINT") {
      hurry.abort();
      end();
    }
    closing = true;
  }, { [OURS]: true });
  // First, as Bun does not tell which were added with `once`; Deno does, but ignores the order.
  for (const signal of SIGNALS) process.prependListener(signal, heard);
  return stop;
}

/** Closes within `drainTimeoutMs`. The last member waits for one that has just left: else two that restart one after the other lose all. */
export async function closeAfterSignal(
  cluster: Cluster,
  limit: AbortController = new AbortController(),
): Promise<void> {
  const { signal } = limit;
  let runtime: MemberRuntime | undefined;
  internalsOf(cluster, "close").onStart((one) => runtime = one);
  if (runtime === undefined || !awaitsNewcomer(runtime)) return await cluster.close({ signal });
  const { clock, options: { drainTimeoutMs, logger }, strategy } = runtime;
  logger.warn(
    `waits up to ${
      drainTimeoutMs / 1_000
    } s for a member that takes its data; a second SIGINT ends it at once`,
  );
  const cancel = clock.setTimer(drainTimeoutMs, () => limit.abort());
  await runtime.until((state) => !isLast(state, strategy.member), "close", signal).catch(() => {});
  await cluster.close({ signal }).finally(cancel);
}

function awaitsNewcomer({ state, strategy, options, wallMs }: MemberRuntime): boolean {
  const { durable, hasConsensus: agrees = true } = backendOf(options.coordination)!;
  const hasData = state.settings.length > 0 || state.partitions.some(({ data }) => data);
  return agrees && !durable && hasData && strategy.hasQuorum && isLast(state, strategy.member) &&
    state.departed.some(({ reason, lastSeenMs }) =>
      reason === "left" && wallMs() - lastSeenMs < RESTART_MS
    );
}

function isLast({ members }: State, own: string): boolean {
  return members.every(({ id, session }) => id === own || session === undefined);
}
