// @ts-nocheck: test code
/**
 * Fixtures for nodes with keys.
 *
 * @module
 */
import { assert } from "@std/assert";
import { scuttlebutt } from "../../gossip/scuttlebutt/mod.ts";
import type { ScuttlebuttOptions } from "../../gossip/scuttlebutt/mod.ts";
import type { World } from "./_harness_world.ts";
import type { NodeEventMap } from "../view/events.ts";
import type { Node } from "../node.ts";
import type { NodeOptions } from "../options.ts";

/** A few gossip rounds, in virtual time. */
export const SPREAD_MS = 10_000;
/** Twenty heartbeat intervals plus a failure detection round. */
export const DETECTION_MS = 30_000;

/** Options of a node with keys. */
export const keyed = (options: ScuttlebuttOptions = {}): Partial<NodeOptions> => ({
  gossip: scuttlebutt(options),
});

const types = [
  "join",
  "leave",
  "up",
  "down",
  "upsertKey",
  "deleteKey",
  "expired",
] as const satisfies readonly (keyof NodeEventMap)[];

/** Records a node's events as `type id [key[=value]]`. */
export function watched(node: Node): string[] {
  const reported: string[] = [];
  for (const type of types) {
    node.addEventListener(type, ({ detail }) => {
      const { id } = detail;
      assert(Object.isFrozen(detail) && detail.type === type);
      const key = "key" in detail ? ` ${detail.key}` : "";
      reported.push(`${type} ${id}${key}${"value" in detail ? `=${detail.value}` : ""}`);
    });
  }
  return reported;
}

/** Creates, starts and joins nodes with keys. */
export async function cluster(w: World, count: number, options = keyed()): Promise<Node[]> {
  return await w.cluster(count, options);
}
