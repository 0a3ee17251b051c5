/**
 * Drains the listeners of `listen()` while a signal closes the members of this process.
 *
 * @module
 */
import { systemClock } from "../../../kit/clock.ts";
import { processWide } from "../../../kit/process_wide.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { openListeners, type SharedRequests } from "../../../transport/server/requests.ts";
import type { CloseOptions, DrainContext } from "./request_drain.ts";

/** A load balancer gets this long after the signal to notice that the member is not ready. */
const LINGER_MS = 2_000;
/** A listener without a request for this long is quiet. */
const QUIET_MS = 250;
const POLL_MS = 20;

interface ClosingMember {
  /** Set once it has handed off. */
  context: DrainContext | undefined;
  isClosed: boolean;
  readonly isMounted: boolean;
}

/** The members of this process that a signal is closing. */
const closing = /* @__PURE__ */ processWide("closing-members", () => new Set<ClosingMember>());

/** Options of {@link closeWithListeners}. */
export interface ListenerDrainOptions {
  readonly isMounted: boolean;
  /** Whether a load balancer may still send requests. */
  readonly lingers: boolean;
  /** Whether it gets all its time even if the listeners are quiet, as they are in light traffic. */
  readonly isBalanced: () => boolean;
  readonly drainTimeoutMs: number;
}

/**
 * Closes a member. The listeners accept until every member has handed off, and this one serves calls
 * until their requests have ended.
 */
export async function closeWithListeners(
  close: (drain: CloseOptions["drain"]) => Promise<void>,
  { isMounted, lingers, isBalanced, drainTimeoutMs }: ListenerDrainOptions,
): Promise<void> {
  if (openListeners.size === 0) return await close(undefined);
  const clock = systemClock();
  const startMs = clock.now();
  const leftMs = () => Math.max(0, startMs + drainTimeoutMs - clock.now());
  const wait = async (holds: () => boolean): Promise<void> => {
    while (leftMs() > 0 && holds()) await pause(clock, POLL_MS);
  };
  const own: ClosingMember = { context: undefined, isClosed: false, isMounted };
  const some = (holds: (member: ClosingMember) => boolean) => closing.values().some(holds);

  const linger = async (requests: SharedRequests): Promise<void> => {
    const untilMs = startMs + Math.min(LINGER_MS, drainTimeoutMs / 4);
    const isUsed = openListeners.values().some(({ count }) => count > 0);
    for (let count = 0; clock.now() < untilMs;) {
      if (count === requests.count && !(isUsed && isBalanced())) return;
      count = requests.count;
      await pause(clock, QUIET_MS);
    }
  };
  const drain = async (context: DrainContext): Promise<void> => {
    own.context = context;
    await wait(() => some(({ context, isClosed }) => context === undefined && !isClosed));
    await Promise.all([...openListeners].map(async ([listener, requests]) => {
      if (lingers) await linger(requests);
      if (requests.servesPeers && some(({ isMounted }) => isMounted)) {
        // Locks and objects work best while peers reach the member.
        const drainWhile = (holds: () => boolean) =>
          wait(() => (requests.drain(performance.now()), holds()));
        const running = [...requests.running];
        await drainWhile(() => running.some((request) => requests.running.has(request)));
        if (some(({ isMounted, context }) => isMounted && context?.needsServer === true)) {
          requests.refuses = true;
          return await drainWhile(() => requests.isBusy);
        }
      }
      await listener.shutdown({ timeoutMs: leftMs() });
    }));
  };

  for (const requests of openListeners.values()) requests.closesConnections = true;
  closing.add(own);
  try {
    await close(drain);
  } finally {
    own.isClosed = true;
    await wait(() => some(({ isClosed }) => !isClosed));
    await Promise.all(
      [...openListeners.keys()].map((one) => one.shutdown({ timeoutMs: leftMs() })),
    );
    closing.delete(own);
  }
}
