/**
 * SIGTERM and SIGINT close a member before they end its process.
 *
 * @module
 */
import { isatty } from "node:tty";
import { keepAliveDuring } from "../../../kit/keep_alive.ts";
import type { Closable, ClusterReader } from "../../member/cluster_access.ts";
import { backendOf } from "../../coordination/coordination.ts";
import type { State } from "../../coordination/core/state.ts";
import type { MemberEngine } from "../../member/runtime_context.ts";
import { announceClosing } from "../../member/closing.ts";
import { internalsOf } from "../../member/internals.ts";
import { closeWithListeners } from "../../member/shutdown/listener_drain.ts";
import type { CloseOptions } from "../../member/shutdown/request_drain.ts";
import { awaitStandbyEnd } from "../../member/shutdown/standby.ts";
import { hasData, lastReplicaCount } from "../../member/shutdown/successors.ts";
import { notifyExit } from "./process_exit.ts";
import { isWatchedByBun, noteSignal, raise } from "./raise.ts";
import {
  addMemberListener,
  type DenoListeners,
  passiveListenerCount,
  ProgramListeners,
} from "./program_listeners.ts";

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
/** A member that left within this time is assumed to be restarting. */
const RESTART_MS = 60_000;

/** Options of {@link closeOnSignals}. */
export interface SignalOptions {
  readonly drainTimeoutMs: number;
  /** Given for a mounted member, which leaves everything to a program that handles the signal. */
  readonly mounted?: { readonly denoListeners: DenoListeners };
}

/**
 * Closes a member and drains `listen()` on SIGTERM or SIGINT, then raises the signal again. If the program handles the signal too, the
 * member stands by instead while the program drains, or until the program removes its listener and sends the
 * signal again. Any other second SIGINT skips the graceful shutdown. A copy that saves its data also
 * does so when its terminal is closed.
 *
 * @returns A function that removes the listeners.
 */
export function closeOnSignals(
  cluster: Closable & Pick<ClusterReader, "health" | "members">,
  { drainTimeoutMs, mounted }: SignalOptions,
): () => void {
  const { process } = globalThis;
  const { onStart, savesData } = internalsOf(cluster, "close");
  const force = new AbortController();
  let first:
    | { readonly awaitsPeer: boolean; readonly isCtrlC: boolean; readonly awaitsBalancer: boolean }
    | undefined;
  /** The signal that ends the process once the member has closed. */
  let fatal: NodeJS.Signals | undefined;
  let closed: Promise<void> | undefined;
  let endStandby = () => {};
  const stop = () => {
    program.close();
    for (const [signal, listener] of listeners) process.removeListener(signal, listener);
    listeners.clear();
    endStandby();
  };
  const end = () => {
    stop();
    // Of several members the last one ends the process.
    if (fatal !== undefined && process.listenerCount(fatal) <= passiveListenerCount()) {
      void raise(fatal);
    }
  };
  const close = () => {
    endStandby();
    const closeMember = (drain: CloseOptions["drain"]) =>
      first!.awaitsPeer
        ? closeAfterSignal(cluster, force, drain)
        : cluster.close({ signal: force.signal, drain });
    closed ??= keepAliveDuring(
      fatal === undefined ? closeMember(undefined) : closeWithListeners(closeMember, {
        isMounted: mounted !== undefined,
        lingers: !first!.isCtrlC,
        isBalanced: () =>
          first!.awaitsBalancer && cluster.members.some(({ live, self }) => live && !self),
        drainTimeoutMs,
      }),
    ).then(end, end);
  };
  const onSignal = (signal: typeof SIGNALS[number]) => {
    noteSignal(signal);
    const kind = program.receive(signal, first === undefined);
    if (savesData() && signal === "SIGTERM" && isWatchedByBun()) notifyExit();
    if (first === undefined) {
      announceClosing(internalsOf(cluster, "close"));
      if (mounted !== undefined && kind === "handled") return stop();
      const runtime = runtimeOf(cluster);
      const isCtrlC = signal === "SIGINT" && isatty(0);
      // Decided now: members that get the signal together are not restarting.
      const awaitsPeer = !isCtrlC && !savesData() && runtime !== undefined &&
        expectsRestartingPeer(runtime);
      // After pm2's SIGINT or a watcher's SIGTERM, this wait would leave no time to save the data.
      const awaitsBalancer = signal === "SIGTERM" && !savesData() && cluster.health.ready;
      first = { awaitsPeer, isCtrlC, awaitsBalancer };
      internalsOf(cluster, "close").signalled(signal);
      if (kind !== "handled") fatal = signal;
      if (kind === "handled" && runtime?.local.session) {
        endStandby = standBy(cluster, runtime, close);
      } else close();
    } else if (kind === "passedOn") {
      fatal = signal;
      close();
    } else if (signal === "SIGINT") {
      if (kind === "unhandled") fatal = signal;
      // One Ctrl-C arrives twice under `npm start`.
      if (savesData() && fatal !== undefined) notifyExit();
      force.abort();
      close();
      end();
    }
  };
  const onHangUp = () => {
    if (program.receive("SIGHUP", false) === "handled") return;
    notifyExit();
    fatal = "SIGHUP";
    end();
  };
  // A program's own `process.emit()` does not pass the signal's name.
  const listeners = new Map<NodeJS.Signals, () => void>();
  const listen = (signal: NodeJS.Signals, listener: () => void) => {
    listeners.set(signal, listener);
    addMemberListener(signal, listener);
  };
  for (const signal of SIGNALS) listen(signal, () => onSignal(signal));
  const program = new ProgramListeners([...SIGNALS, "SIGHUP"], mounted?.denoListeners);
  onStart(() => {
    // A listener would undo `nohup`, which leaves no output on a terminal.
    if (listeners.size > 0 && savesData() && (isatty(1) || isatty(2))) listen("SIGHUP", onHangUp);
  });
  return stop;
}

/**
 * Serves the program's calls until it has nothing left to do, or its time is up.
 *
 * @returns A function that cancels the call of `close`.
 */
function standBy(cluster: Closable, runtime: MemberEngine, close: () => void): () => void {
  const { process } = globalThis;
  const internals = internalsOf(cluster, "close");
  const cancelled = new AbortController();
  const end = () => cancelled.signal.aborted || close();
  awaitStandbyEnd(runtime, internals, cancelled.signal).then(end, end);
  process.on("beforeExit", close);
  internals.standBy().catch(close);
  return () => {
    cancelled.abort();
    process.removeListener("beforeExit", close);
  };
}

function runtimeOf(cluster: Closable): MemberEngine | undefined {
  let runtime: MemberEngine | undefined;
  internalsOf(cluster, "close").onStart((one) => runtime = one);
  return runtime;
}

/** Closes within `drainTimeoutMs`. The last member waits for one that has just left: otherwise a rolling restart of two members loses all data. */
export async function closeAfterSignal(
  cluster: Closable,
  limit: AbortController = new AbortController(),
  drain?: CloseOptions["drain"],
): Promise<void> {
  const { signal } = limit;
  const runtime = runtimeOf(cluster);
  if (runtime === undefined || !expectsRestartingPeer(runtime)) {
    return await cluster.close({ signal, drain });
  }
  const { clock, options: { drainTimeoutMs, logger }, local } = runtime;
  logger.warn(
    `waits up to ${
      drainTimeoutMs / 1_000
    } s for a member that takes its data; a second SIGINT ends it at once`,
  );
  runtime.shutdown.endBy(clock.now() + drainTimeoutMs);
  const cancel = clock.setTimer(drainTimeoutMs, () => limit.abort());
  await runtime.until((state) => !isLast(state, local.member), "close", signal).catch(() => {});
  await cluster.close({ signal, drain }).finally(cancel);
}

function expectsRestartingPeer(runtime: MemberEngine): boolean {
  const { state, local, options, wallMs } = runtime;
  if (state.persistence !== undefined && lastReplicaCount(runtime) === 0) return false;
  const { durable, hasConsensus: hasConsensus = true } = backendOf(options.coordination)!;
  return hasConsensus && !durable && hasData(state) && local.hasQuorum &&
    isLast(state, local.member) &&
    state.departed.some(({ reason, lastSeenMs }) =>
      reason === "left" && wallMs() - lastSeenMs < RESTART_MS
    );
}

function isLast({ members }: State, own: string): boolean {
  return members.every(({ id, session }) => id === own || session === undefined);
}
