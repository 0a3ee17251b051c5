import type { Endpoint } from "../../../coordination/engine.ts";
import type { Workers } from "./workers.ts";

/** The calls from the handles of workers to their host, which may be on another thread. */
export const WORKERS: Endpoint<Pick<Workers, "run" | "close" | "release" | "holdSlots">> = {
  name: "workers",
  methods: {
    run: "essential",
    close: "notification",
    release: "notification",
    holdSlots: "notification",
  },
};
