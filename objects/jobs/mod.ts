/**
 * Work that must happen once in a cluster: scheduled jobs, locks and singleton tasks.
 *
 * @module
 */
export { coordinator, type RunCoordinator } from "./coordinator.ts";
export type { JobStats } from "../../jobs/core/runs.ts";
export { elect } from "./elect.ts";
export { exclusive, type ExclusiveOptions } from "./exclusive.ts";
export { type Job, type JobRun, once, type OnceOptions } from "./once.ts";
