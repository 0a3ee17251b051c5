import { generationOf } from "../../../gossip/swim/members/generation.ts";
import type { Tapped } from "./tapped.ts";
import type { ProcessInfo, Watcher } from "../../observation.ts";
import { lost } from "../../view_change.ts";
import { perProcessMap } from "./per_process_map.ts";
import { ViolationError } from "../../violation.ts";

interface Entry {
  generation: number;
  /** The highest incarnation seen of that generation. */
  incarnation: number;
}

const UNKNOWN = -1;

/**
 * Resets a dead node's entry. Its record may be collected and then recreated from an older update
 * after direct contact; see `no_return.ts`.
 */
function forget(entry: Entry): void {
  entry.generation = UNKNOWN;
  entry.incarnation = 0;
}

/** A member record's generation never decreases, nor does its incarnation within a generation. */
export function viewsGrow({ tap, settings }: Tapped): Watcher {
  const viewOf = perProcessMap<Entry>();
  const hold = (
    proc: ProcessInfo,
    name: string,
    update: { readonly meta: Uint8Array | undefined; readonly incarnation: number },
  ): Entry | undefined => {
    const { incarnation } = update;
    const generation = generationOf(update.meta);
    if (generation === undefined || incarnation === 0) return undefined;
    const view = viewOf(proc);
    const known = view.get(name);
    if (known === undefined) {
      const entry = { generation, incarnation };
      view.set(name, entry);
      return entry;
    }
    const back = generation === known.generation && incarnation < known.incarnation;
    if (generation < known.generation || back) {
      throw new ViolationError(
        "views-grow",
        `${proc.name} holds ${name} at ${generation}/${incarnation} after ` +
          `${known.generation}/${known.incarnation}`,
      );
    }
    known.generation = generation;
    known.incarnation = incarnation;
    return known;
  };
  if (!settings.announceGeneration) return {};
  return {
    viewed(proc, change) {
      for (const { name } of lost(change)) {
        const entry = viewOf(proc).get(name);
        if (entry !== undefined) forget(entry);
      }
    },
    sent(packet) {
      const { from } = packet;
      for (const message of tap.packet(packet)) {
        // Skip the sender, whose initial announcement and refutation may be queued together.
        if (message.type === "alive" && message.node !== from.name) {
          hold(from, message.node, message);
        }
      }
    },
    written(written) {
      const message = tap.message(written);
      if (message.type !== "pushPull") return;
      for (const node of message.nodes) {
        const known = hold(written.from, node.name, node);
        if (known !== undefined && node.state >= 2) forget(known);
      }
    },
  };
}
