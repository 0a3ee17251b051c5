import type { MemberRuntime } from "../../cluster/member_runtime.ts";
import type { Endpoint, Returned } from "../../coordination/engine.ts";

/** Lets the objects on the application side delay the engine's voluntary handoffs. */
interface ObjectHandoffs {
  /** Calls `prepare` before each such handoff, until the member has closed. */
  guard(prepare: (partition: number) => Returned<void>): Promise<void>;
}

export const OBJECT_HANDOFFS: Endpoint<ObjectHandoffs> = {
  name: "object handoffs",
  create: ({ leaderships, watchers }: MemberRuntime) => ({
    guard(prepare) {
      leaderships.prepareHandoff = prepare;
      return new Promise((resolve) => watchers.subscribe(() => {}, resolve));
    },
  }),
  methods: { guard: "essential" },
};
