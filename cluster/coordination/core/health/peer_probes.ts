import type { MemberId, MemberRecord } from "../state.ts";
import { intervalOf } from "../timing.ts";

/**
 * A new session has at least this long for its first response, however short the lease. After a
 * reboot, the transport takes that long to replace the dead connections to the previous process.
 */
const FIRST_RESPONSE_MS = 2_500;

/** A probe to send. */
export interface Probe {
  readonly member: MemberId;
  readonly session: number;
  readonly addr: string;
  /** Whether it must fill whole packets in both directions, since a link may lose only those. */
  readonly isLarge: boolean;
}

interface Peer {
  readonly session: number;
  /** Running time until the next probe. */
  dueInMs: number;
  /** Running time since the first probe without a response. */
  waitedMs: number | undefined;
  isInFlight: boolean;
  hasResponded: boolean;
  /** From the start of its session, and after a failure, until a large probe gets a response. */
  isSuspect: boolean;
}

/** Probes each live peer once per lease, and four times as often while it does not respond. */
export class PeerProbes {
  readonly #leaseMs: number;
  #peers = new Map<MemberId, Peer>();

  constructor(leaseMs: number) {
    this.#leaseMs = leaseMs;
  }

  /**
   * Advances the timers.
   *
   * @param live The other members that have a session.
   * @param elapsedMs The time for which this process has run, so that its pause counts against no peer.
   */
  tick(live: readonly MemberRecord[], elapsedMs: number): readonly Probe[] {
    const before = this.#peers;
    this.#peers = new Map();
    const probes: Probe[] = [];
    for (const { id, addr, session } of live) {
      const known = before.get(id);
      const peer = known?.session === session!.number ? known : {
        session: session!.number,
        dueInMs: 0,
        waitedMs: undefined,
        isInFlight: false,
        hasResponded: false,
        isSuspect: true,
      };
      this.#peers.set(id, peer);
      peer.dueInMs -= elapsedMs;
      if (peer.waitedMs !== undefined) peer.waitedMs += elapsedMs;
      if (peer.dueInMs > 0 || peer.isInFlight) continue;
      peer.isInFlight = true;
      peer.waitedMs ??= 0;
      probes.push({ member: id, session: peer.session, addr, isLarge: peer.isSuspect });
    }
    return probes;
  }

  /** Records that a connection to a peer has failed while it was in use. */
  suspect(member: MemberId): void {
    const peer = this.#peers.get(member);
    if (peer === undefined || peer.isSuspect) return;
    peer.isSuspect = true;
    peer.dueInMs = 0;
  }

  /** Records the outcome of a probe. */
  settled({ member, session, isLarge }: Probe, hasResponded: boolean): void {
    const peer = this.#peers.get(member);
    if (peer?.session !== session) return;
    peer.isInFlight = false;
    peer.isSuspect = !hasResponded || (peer.isSuspect && !isLarge);
    peer.dueInMs = peer.isSuspect ? intervalOf(this.#leaseMs, "renewalMs") : this.#leaseMs;
    peer.hasResponded ||= hasResponded;
    if (hasResponded) peer.waitedMs = undefined;
  }

  /** The peers that have not responded for this long. */
  unreachable(forMs: number = this.#leaseMs): readonly MemberId[] {
    const ids: MemberId[] = [];
    for (const [id, { waitedMs = 0, hasResponded }] of this.#peers) {
      if (!hasResponded && waitedMs < FIRST_RESPONSE_MS) continue;
      if (waitedMs >= forMs) ids.push(id);
    }
    return ids;
  }
}
