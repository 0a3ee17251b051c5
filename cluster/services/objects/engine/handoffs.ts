import type { Endpoint, Returned } from "../../../coordination/engine.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";

type Step = (partition: number) => Returned<void>;

/** Lets the objects on the application side delay the engine's voluntary handoffs. */
export interface ObjectHandoffs {
  /** Calls `prepare` before each such handoff, and `cancel` if it is withdrawn meanwhile, until the member has closed. */
  guard(prepare: Step, cancel: Step): Promise<void>;
}

export const OBJECT_HANDOFFS: Endpoint<ObjectHandoffs> = {
  name: "object handoffs",
  methods: { guard: "essential" },
};

export function objectHandoffsOf({ leaderships, watchers }: MemberContext): ObjectHandoffs {
  return {
    guard(prepare, cancel) {
      leaderships.prepareHandoff = prepare;
      leaderships.cancelHandoff = cancel;
      return new Promise((resolve) => watchers.subscribe(() => {}, resolve));
    },
  };
}
