import type { MemberContext } from "../coordination/member_context.ts";
import type { Strategy } from "../coordination/strategy.ts";
import type { ResolvedOptions } from "./resolved_options.ts";

/** What the components of the facade may use of a running member. */
export interface RuntimeContext extends MemberContext {
  readonly strategy: Strategy;
  /** The options as they were at startup. */
  readonly options: ResolvedOptions;
}
