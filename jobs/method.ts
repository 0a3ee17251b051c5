import { jsonMethod, type Method } from "../transport/rpc/method.ts";

/** Every member serves it, and loads the rest of this module with the first request. */
export const JOBS: Method<unknown, unknown> = jsonMethod("jobs", "control");
