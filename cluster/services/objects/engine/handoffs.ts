import type { MemberRuntime } from "../../../member/member_runtime.ts";
import type { Endpoint, Returned } from "../../../coordination/engine.ts";

type Step = (partition: number) => Returned<void>;

/** Lets the objects on the application side delay the engine's voluntary handoffs. */
interface ObjectHandoffs {
  /** Calls `prepare` before each such handoff, and `cancel` if it is withdrawn meanwhile, until the member has closed. */
  guard(prepare: Step, cancel: Step): Promise<void>;
}

export const OBJECT_HANDOFFS: Endpoint<ObjectHandoffs> = {
  name: "object handoffs",
  create: ({ leaderships, watchers }: MemberRuntime) => ({
    guard(prepare, cancel) {
      leaderships.prepareHandoff = prepare;
      leaderships.cancelHandoff = cancel;
      return new Promise((resolve) => watchers.subscribe(() => {}, resolve));
    },
  }),
  methods: { guard: "essential" },
};
