/**
 * Deterministic cluster simulation for tests. Nodes run the real protocol cores over a simulated
 * network in virtual time. See `docs/modules/simulator.md`.
 *
 * @module
 */
export { World, world } from "./world.ts";
export type { RestartOptions, WorldOptions } from "./world.ts";
export type { WorldNode } from "./world_node.ts";
export { ViolationError } from "./violation.ts";
export type { ViolationKind } from "./violation.ts";
