/**
 * Tells a member that shuts down which of its peers are gone or shutting down too. The replicated
 * state cannot: it shows a crash only after a lease, and nothing without a quorum.
 *
 * @module
 */
import type { MemberContext } from "../../coordination/member_context.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { jsonMethod } from "../../../transport/rpc/method.ts";

/**
 * The work that a member's shutdown is waiting for, in order. Only a copy that keeps a final backup
 * goes on to `stopped`, in which it takes no more calls, and to `saving`.
 */
export type Progress = "working" | "handlers" | "objects" | "done" | "stopped" | "saving";

/** `gone`: it refuses connections. `running`: it is not shutting down, or does not respond. */
export type PeerStatus = Progress | "gone" | "running";

/** Only a member that is shutting down serves it. */
const PROGRESS = jsonMethod<null, Progress>("shutdown.progress", "control");

/** For peers that are not shutting down, which may be overloaded. */
const IDLE_INTERVAL_MS = 500;
const INTERVAL_MS_PER_MEMBER = 10;

/** Tracks which peers are gone or shutting down during this member's shutdown. */
export class PeerProgress {
  readonly #context: MemberContext;
  readonly #peers = new Map<string, { status?: PeerStatus; nextMs: number }>();

  constructor(context: MemberContext, own: () => Progress) {
    this.#context = context;
    context.rpc.respond(PROGRESS, own);
  }

  /** The last result for an address, which each call refreshes in the background. `undefined` at first. */
  statusOf(addr: string): PeerStatus | undefined {
    const { clock, local: { leaseMs }, state } = this.#context;
    const peer = this.#peers.get(addr) ?? { nextMs: -Infinity };
    this.#peers.set(addr, peer);
    if (clock.now() >= peer.nextMs) {
      peer.nextMs = Infinity;
      void within(clock, leaseMs, this.#request(addr)).then((status = "running") => {
        peer.status = status;
        const isStopping = status !== "running" && status !== "gone";
        peer.nextMs = clock.now() +
          Math.max(
            isStopping ? 0 : IDLE_INTERVAL_MS,
            INTERVAL_MS_PER_MEMBER * state.members.length,
          );
      });
    }
    return peer.status;
  }

  async #request(addr: string): Promise<PeerStatus> {
    try {
      return await this.#context.rpc.request(addr, PROGRESS, null);
    } catch (error) {
      return (error as { readonly refused?: boolean }).refused === true ? "gone" : "running";
    }
  }
}
