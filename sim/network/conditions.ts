import type { Prng } from "../../kit/pure/prng.ts";

/** An active network fault. The effects of several faults on one packet accumulate. */
export interface NetworkFault {
  /** The slots that this fault may make unreachable; `undefined` means all. */
  readonly touches?: ReadonlySet<number>;
  /** Selects the affected links by direction. The default is all links. */
  readonly covers?: (from: number, to: number) => boolean;
  /** Whether all traffic is dropped. */
  readonly cut?: boolean;
  /** Fraction of packets dropped. Streams are delayed by retransmissions instead. */
  readonly loss?: number;
  /** Fraction of packets duplicated. */
  readonly duplicates?: number;
  /** Extra latency of each packet and stream chunk, in microseconds. */
  readonly delayUs?: (random: Prng) => number;
  /** Fraction of packets redelivered much later. */
  readonly echoes?: number;
  /** Delay of a redelivery, in microseconds. */
  readonly echoUs?: (random: Prng) => number;
  /** Fraction of packets altered or truncated. */
  readonly corrupts?: number;
  /** Fraction of streams reset midway. */
  readonly resets?: number;
  /** Holds traffic until this time, in microseconds, then delivers it at once and in order. */
  readonly heldUntilUs?: (now: number) => number;
  /** Bandwidth between two slots. Excess traffic queues. */
  readonly bytesPerSecond?: number;
}

/** The combined effect of all active faults on one packet or stream. */
export interface LinkEffect {
  /** Whether all traffic is dropped. */
  readonly cut: boolean;
  /** Probability of loss. */
  readonly loss: number;
  /** Probability of duplication. */
  readonly duplicates: number;
  /** Extra latency in microseconds. */
  readonly delayUs: number;
  /** Minimum time until delivery, in microseconds. */
  readonly heldUs: number;
  /** Microseconds until a late duplicate arrives, or 0 for none. */
  readonly echoUs: number;
  /** Whether it is corrupted. */
  readonly corrupted: boolean;
  /** Probability of a stream reset. */
  readonly resets: number;
}

/** The effect of a healthy network. */
export const NO_EFFECT: LinkEffect = Object.freeze({
  cut: false,
  loss: 0,
  duplicates: 0,
  delayUs: 0,
  heldUs: 0,
  echoUs: 0,
  corrupted: false,
  resets: 0,
});

/** Number of held packets for one receiver that counts as a burst. */
const BURST = 3;

/** Tracks the active network faults, and when each slot was last affected by one. */
export class NetworkConditions {
  readonly #random: Prng;
  readonly #now: () => number;
  readonly #active = new Set<NetworkFault>();
  readonly #touchedAt = new Map<number, number>();
  readonly #busyUntil = new Map<NetworkFault, Map<string, number>>();
  readonly #held = new Map<number, { readonly until: number; packets: number }>();
  #allTouchedAt = -Infinity;

  constructor(random: Prng, now: () => number) {
    this.#random = random;
    this.#now = now;
  }

  get isHealthy(): boolean {
    return this.#active.size === 0;
  }

  /** Whether any link is partitioned. */
  get isPartitioned(): boolean {
    for (const { cut } of this.#active) if (cut) return true;
    return false;
  }

  /** Starts a fault and returns a function that ends it. */
  begin(fault: NetworkFault): () => void {
    this.#active.add(fault);
    return () => {
      if (!this.#active.delete(fault)) return;
      this.#busyUntil.delete(fault);
      this.touch(fault.touches, this.#now());
    };
  }

  /** Ends all faults. */
  clear(): void {
    for (const fault of [...this.#active]) {
      this.#active.delete(fault);
      this.touch(fault.touches, this.#now());
    }
    this.#busyUntil.clear();
  }

  /** Records that slots may be unreachable until a given time, possibly in the future. */
  touch(slots: ReadonlySet<number> | undefined, at: number): void {
    if (slots === undefined) this.#allTouchedAt = Math.max(this.#allTouchedAt, at);
    else {
      for (const slot of slots) {
        this.#touchedAt.set(slot, Math.max(this.#touchedAt.get(slot) ?? -Infinity, at));
      }
    }
  }

  /** Returns the last time at which a network fault may have made a slot unreachable. */
  touchedAt(slot: number): number {
    for (const { touches } of this.#active) {
      if (touches === undefined || touches.has(slot)) return this.#now();
    }
    const at = Math.max(this.#allTouchedAt, this.#touchedAt.get(slot) ?? -Infinity);
    return Math.min(at, this.#now());
  }

  /** Whether traffic in one direction is currently blocked. */
  cut(from: number, to: number): boolean {
    for (const { cut, covers } of this.#active) {
      if (cut && (covers === undefined || covers(from, to))) return true;
    }
    return false;
  }

  /** Computes the effect on one packet or stream chunk of the given size. */
  linkEffect(from: number, to: number, bytes: number): LinkEffect {
    if (this.#active.size === 0) return NO_EFFECT;
    const random = this.#random;
    const linkEffect = {
      cut: false,
      loss: 0,
      duplicates: 0,
      delayUs: 0,
      heldUs: 0,
      echoUs: 0,
      corrupted: false,
      resets: 0,
    };
    for (const fault of this.#active) {
      if (fault.covers !== undefined && !fault.covers(from, to)) continue;
      linkEffect.cut ||= fault.cut ?? false;
      linkEffect.loss = 1 - (1 - linkEffect.loss) * (1 - (fault.loss ?? 0));
      linkEffect.duplicates = Math.max(linkEffect.duplicates, fault.duplicates ?? 0);
      linkEffect.resets = Math.max(linkEffect.resets, fault.resets ?? 0);
      if (fault.delayUs !== undefined) linkEffect.delayUs += Math.floor(fault.delayUs(random));
      if (fault.heldUntilUs !== undefined) {
        linkEffect.heldUs = Math.max(linkEffect.heldUs, this.#hold(fault, to));
      }
      if (fault.echoes !== undefined && random() < fault.echoes) {
        linkEffect.echoUs = Math.floor(fault.echoUs?.(random) ?? 0);
      }
      linkEffect.corrupted ||= fault.corrupts !== undefined && random() < fault.corrupts;
      if (fault.bytesPerSecond !== undefined) {
        linkEffect.delayUs += this.#queue(fault, `${from}>${to}`, bytes);
      }
    }
    return linkEffect;
  }

  /** Called on delivery to a slot. Returns whether the packet is the first of a burst. */
  bursts(slot: number): boolean {
    const held = this.#held.get(slot);
    if (held?.until !== this.#now()) return false;
    this.#held.delete(slot);
    return held.packets >= BURST;
  }

  #hold({ heldUntilUs, touches }: NetworkFault, to: number): number {
    const now = this.#now();
    const until = heldUntilUs!(now);
    if (until <= now) return 0;
    const held = this.#held.get(to);
    if (held?.until === until) held.packets++;
    else this.#held.set(to, { until, packets: 1 });
    // The delay may outlast the fault.
    this.touch(touches, until);
    return until - now;
  }

  #queue(fault: NetworkFault, link: string, bytes: number): number {
    let links = this.#busyUntil.get(fault);
    if (links === undefined) this.#busyUntil.set(fault, links = new Map());
    const now = this.#now();
    const tookUs = Math.ceil(bytes * 1_000_000 / fault.bytesPerSecond!);
    const until = Math.max(now, links.get(link) ?? 0) + tookUs;
    links.set(link, until);
    return until - now;
  }
}
