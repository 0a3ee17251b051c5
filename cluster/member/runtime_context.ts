import type { MemberContext } from "../coordination/member_context.ts";
import type { Strategy } from "../coordination/strategy.ts";
import type { ResolvedOptions } from "./resolved_options.ts";
import type { Engine } from "../coordination/engine.ts";
import type { RateLimiter } from "./handoff/rate_limiter.ts";
import type { ClusterHealth } from "./monitoring/health.ts";

/** What the components of the facade may use of a running member. */
export interface RuntimeContext extends MemberContext {
  readonly strategy: Strategy;
  /** The options as they were at startup. */
  readonly options: ResolvedOptions;
  /** Why this member has failed, if it has. */
  readonly failure: string | undefined;
  /** Runs code that only monitors the member, so that its error does not stop it. */
  observe(act: () => void): void;
}

/** An {@link Engine} with what the facade needs of it. */
export interface MemberEngine extends Engine {
  /** An unnamed member's name can change until it has joined. */
  readonly name: string;
  /** The options as they were at startup. */
  readonly options: ResolvedOptions;
  readonly health: ClusterHealth;
  readonly sender: { readonly rateLimiter: RateLimiter };
}
