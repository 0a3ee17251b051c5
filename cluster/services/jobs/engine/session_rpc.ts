import { hasSessionEnded, memberWithSession } from "../../../coordination/core/state.ts";
import type { DataContext } from "../../../store/partition_data.ts";
import { REQUEST } from "./codec.ts";
import type { JobsRequest, SendRequest } from "../messages.ts";
import { JOBS } from "./method.ts";

/**
 * RPC addressed by session. A request fails as soon as its session ends, without waiting for a
 * timeout.
 */
export class SessionRpc {
  readonly #context: DataContext;
  readonly #inFlight = new Map<number, Set<(response: null) => void>>();
  #sender: string | undefined;
  #lastAttempt = 0;

  constructor(context: DataContext) {
    this.#context = context;
  }

  /** Whether a session has ended for certain. One that is newer than the state here has not. */
  hasEnded(session: number): boolean {
    return hasSessionEnded(this.#context.state, session);
  }

  readonly send: SendRequest = <T>(session: number, message: JobsRequest) =>
    new Promise<T | null>((resolve) => {
      const { state, rpc } = this.#context;
      const addr = memberWithSession(state, session)?.addr;
      if (addr === undefined) return resolve(null);
      const inFlight = this.#inFlight.get(session) ?? new Set();
      this.#inFlight.set(session, inFlight.add(resolve));
      const settle = (response: unknown) => {
        inFlight.delete(resolve);
        resolve(response as T | null);
      };
      rpc.request(addr, JOBS, REQUEST.encode(this.#numbered(message))).then(
        settle,
        () => settle(null),
      );
    });

  /** Call when the cluster state has changed. */
  update(): void {
    for (const [session, inFlight] of this.#inFlight) {
      if (!this.hasEnded(session)) continue;
      this.#inFlight.delete(session);
      for (const resolve of inFlight) resolve(null);
    }
  }

  /** Only requests to leaders need it: a late offer is harmless, and the others are reads. */
  #numbered(message: JobsRequest): JobsRequest {
    if (!("epoch" in message) || message.type === "heldLocks") return message;
    this.#sender ??= this.#context.uniqueName();
    return { ...message, attempt: [this.#sender, ++this.#lastAttempt] };
  }
}
