import type { State } from "../../coordination/core/state.ts";
import type { Frame } from "./format.ts";

/** The frames with which a backup begins: policies and settings. */
export function stateFrames({ stores = [], queues = [], settings }: State): readonly Frame[] {
  return [
    { type: "policies", content: stores },
    ...queues.length > 0 ? [{ type: "queues", content: queues } as const] : [],
    ...settings.map(({ name, text }): Frame => ({ type: "setting", content: [name, text] })),
  ];
}
