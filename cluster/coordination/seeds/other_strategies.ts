/**
 * Finds the seeds that run another coordination strategy. Each strategy serves a protocol of its own,
 * so a dial tells them apart.
 *
 * @module
 */
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { isNotServed } from "../../../transport/protocols/negotiation.ts";
import type { Protocols } from "../../../transport/protocols/protocols.ts";
import type { Transport } from "../../../transport/transport.ts";
import { ClusterError } from "../errors.ts";
import type { StrategyOptions } from "../strategy.ts";

const PROTOCOLS = {
  raft: "cluster",
  gossip: "topics",
  etcd: "etcd",
  postgres: "postgres",
} as const;
const MAX_ADDRESSES = 64;
const DIAL_TIMEOUT_MS = 2_000;
/** A finding is checked again after this long. */
const RECHECK_MS = 4_000;
/** Health shows a finding for longer than the interval between two attempts to reach a seed. */
const PROBLEM_MS = 15_000;

/** Options of {@link OtherStrategies}. */
export interface OtherStrategiesOptions
  extends Pick<StrategyOptions, "clock" | "logger" | "raise"> {
  readonly own: keyof typeof PROTOCOLS;
  readonly protocols: Protocols;
  /** Whether this member runs as a cluster of one. */
  readonly isAlone: () => boolean;
}

/** The addresses at which a member of another strategy responds. */
export class OtherStrategies {
  readonly #options: OtherStrategiesOptions;
  readonly #transports: readonly (readonly [strategy: string, transport: Transport])[];
  readonly #found = new Map<string, { readonly cause: string; readonly atMs: number }>();

  constructor(options: OtherStrategiesOptions) {
    this.#options = options;
    this.#transports = Object.entries(PROTOCOLS).filter(([strategy]) => strategy !== options.own)
      .map(([strategy, protocol]) => [strategy, options.protocols.transport(protocol)]);
  }

  /** The error for a new member that reaches no peer of its own strategy, if there is a finding. */
  get refusal(): ClusterError | undefined {
    const [first] = this.#found.values();
    return first && new ClusterError("otherSettings", `Cannot join as ${first.cause}`);
  }

  /** Examines a failed dial. It resolves with cause and remedy if the strategies differ, and never rejects. */
  async examine(addr: string, error: unknown): Promise<string | undefined> {
    const { own, clock, logger, raise, isAlone } = this.#options;
    const known = this.#found.get(addr);
    if (isNotServed(error) && known && clock.now() - known.atMs < RECHECK_MS) return known.cause;
    const other = isNotServed(error) ? await this.#strategyAt(addr) : undefined;
    if (other === undefined) return void this.#found.delete(addr);
    const cause = `${addr} runs ${other}(), and this member runs ${own}(): ` +
      "give all members the same 'coordination', or correct the seeds";
    if (isAlone()) raise?.("strategy", cause, PROBLEM_MS);
    else if (!this.#found.has(addr)) logger.warn(cause);
    trimOldest(this.#found.set(addr, { cause, atMs: clock.now() }), MAX_ADDRESSES);
    return cause;
  }

  #strategyAt(addr: string): Promise<string | undefined> {
    return Promise.any(this.#transports.map(async ([strategy, transport]) => {
      (await transport.dial(addr, { timeoutMs: DIAL_TIMEOUT_MS })).abort();
      return strategy;
    })).catch(() => undefined);
  }
}
