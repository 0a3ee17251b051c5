import type { MemberContext } from "../../../coordination/member_context.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { NotServedError } from "../../../../transport/protocols/negotiation.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";

/**
 * A leader asks the process at a claim's address whether it may have claimed under this session.
 */
export const HAS_CLAIMED: Method<number, boolean> = jsonMethod("queue.hasClaimed", "control");

const PROBE_INTERVAL_MS = 500;
const MAX_SESSIONS = 1_024;

/**
 * Detects that a silent member has exited without an announcement, as in a crash. Its claims are
 * then abandoned at once, instead of at the end of their leases.
 */
export class SilentMembers {
  readonly #context: MemberContext;
  readonly #nextProbeMs = new Map<number, number>();

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Records an exit if the port of an ended session is closed, or belongs to another process. */
  async probe(session: number, addr: string): Promise<void> {
    const { clock, monitor, rpc } = this.#context;
    if (clock.now() < (this.#nextProbeMs.get(session) ?? 0)) return;
    trimOldest(this.#nextProbeMs.set(session, Infinity), MAX_SESSIONS);
    const mayExist = await rpc.request(addr, HAS_CLAIMED, session)
      .catch((error) => !(error?.refused === true || error instanceof NotServedError));
    this.#nextProbeMs.set(session, clock.now() + PROBE_INTERVAL_MS);
    if (!mayExist) monitor.exits.add(session);
  }
}
