/**
 * Stateful objects, scheduled jobs, locks and singletons, each on one member at a time.
 *
 * @module
 */
export { websocket } from "../../../transport/websocket/bun.ts";
export { upgrade } from "../../../transport/websocket/node.ts";
export * from "../jobs/mod.ts";
export { objects } from "./objects.ts";
export type {
  EntriesOptions,
  Handlers,
  Objects,
  ObjectSocket,
  ObjectsOptions,
  ObjectStorage,
  Remote,
  Self,
} from "./types.ts";
