/**
 * SIGTERM and SIGINT close a member before they end its process.
 *
 * @module
 */
import { keepAliveDuring } from "../../kit/keep_alive.ts";
import type { Closable } from "../facade.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { State } from "../../coordination/core/state.ts";
import type { RuntimeContext } from "../runtime_context.ts";
import { internalsOf } from "../internals.ts";

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
/** Marks the listeners of members, in whichever copy of this module. */
const MEMBER_LISTENER = Symbol.for("@ck/cluster signal");
/** A member that left within this time is assumed to be restarting. */
const RESTART_MS = 60_000;

/**
 * Closes a member on SIGTERM or SIGINT, then raises the signal again. If the program handles the signal too, the
 * member stands by instead while the program drains. A second SIGINT skips the graceful shutdown.
 *
 * @returns A function that removes the listeners.
 */
export function closeOnSignals(cluster: Closable): () => void {
  const { process } = globalThis;
  const force = new AbortController();
  // The program's `once` listeners may already be removed when this listener runs.
  const onceSignals = SIGNALS.filter((signal) =>
    process.rawListeners(signal).some((one) => "listener" in one)
  );
  let closing = false;
  let endStandby = () => {};
  const stop = () => {
    for (const signal of SIGNALS) process.removeListener(signal, onSignal);
    endStandby();
  };
  const onSignal = Object.assign((signal: NodeJS.Signals) => {
    const isProgramListening = onceSignals.some((one) => one === signal) ||
      process.listeners(signal).some((listener) => !(MEMBER_LISTENER in listener));
    const end = () => {
      stop();
      // Of several members the last one ends the process.
      if (!isProgramListening && process.listenerCount(signal) === 0) {
        process.kill(process.pid, signal);
      }
    };
    const close = () => void keepAliveDuring(closeAfterSignal(cluster, force)).then(end, end);
    if (!closing) {
      const runtime = runtimeOf(cluster);
      if (isProgramListening && runtime?.strategy.session) {
        endStandby = standBy(cluster, runtime, close);
      } else close();
    } else if (signal === "SIGINT") {
      force.abort();
      close();
      end();
    }
    closing = true;
  }, { [MEMBER_LISTENER]: true });
  // First, as Bun does not tell which were added with `once`; Deno does, but ignores the order.
  for (const signal of SIGNALS) process.prependListener(signal, onSignal);
  return stop;
}

/**
 * Serves the program's calls until it has nothing left to do, or for `drainTimeoutMs`.
 *
 * @returns A function that cancels the call of `close`.
 */
function standBy(
  cluster: Closable,
  { clock, options: { drainTimeoutMs, logger } }: RuntimeContext,
  close: () => void,
): () => void {
  const { process } = globalThis;
  const cancel = () => {
    cancelTimer();
    process.removeListener("beforeExit", onIdle);
  };
  const onIdle = () => {
    cancel();
    close();
  };
  const cancelTimer = clock.setTimer(drainTimeoutMs, () => {
    logger.warn(
      `closing, as the process still runs ${
        drainTimeoutMs / 1_000
      } s after the signal: call close() when your program has drained, or raise 'drainTimeoutMs'`,
    );
    onIdle();
  });
  process.on("beforeExit", onIdle);
  internalsOf(cluster, "close").standBy().catch(onIdle);
  return cancel;
}

function runtimeOf(cluster: Closable): RuntimeContext | undefined {
  let runtime: RuntimeContext | undefined;
  internalsOf(cluster, "close").onStart((one) => runtime = one);
  return runtime;
}

/** Closes within `drainTimeoutMs`. The last member waits for one that has just left: otherwise a rolling restart of two members loses all data. */
export async function closeAfterSignal(
  cluster: Closable,
  limit: AbortController = new AbortController(),
): Promise<void> {
  const { signal } = limit;
  const runtime = runtimeOf(cluster);
  if (runtime === undefined || !expectsRestartingPeer(runtime)) {
    return await cluster.close({ signal });
  }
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

function expectsRestartingPeer({ state, strategy, options, wallMs }: RuntimeContext): boolean {
  const { durable, hasConsensus: hasConsensus = true } = backendOf(options.coordination)!;
  const hasData = state.settings.length > 0 || state.partitions.some(({ data }) => data);
  return hasConsensus && !durable && hasData && strategy.hasQuorum &&
    isLast(state, strategy.member) &&
    state.departed.some(({ reason, lastSeenMs }) =>
      reason === "left" && wallMs() - lastSeenMs < RESTART_MS
    );
}

function isLast({ members }: State, own: string): boolean {
  return members.every(({ id, session }) => id === own || session === undefined);
}
