/**
 * Work that must happen once in a cluster: scheduled jobs, locks and singletons.
 *
 * @module
 */
export { acquire } from "./api/acquire.ts";
export type { AcquiredLock } from "./lock_handle.ts";
export type { HeldLock } from "../../coordination/leaderships.ts";
export { coordinator, type RunCoordinator } from "./api/coordinator.ts";
export type { JobStats } from "./core/stats.ts";
export { elect } from "./api/elect.ts";
export { exclusive, type ExclusiveOptions } from "./api/exclusive.ts";
export { type Job, type JobRun, once, type OnceOptions } from "./api/once.ts";
