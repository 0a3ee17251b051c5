/**
 * Clusters in virtual time, for tests: a seeded world of nodes that run the real protocol cores over a simulated network. See
 * `docs/modules/simulator.md`.
 *
 * @module
 */
export { World, world } from "./world.ts";
export type { RestartOptions, WorldOptions } from "./world.ts";
export type { WorldNode } from "./world_node.ts";
export { ViolationError } from "./violation.ts";
export type { ViolationKind } from "./violation.ts";
