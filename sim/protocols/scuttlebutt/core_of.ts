import type { ScuttlebuttCore } from "../../../gossip/scuttlebutt/core.ts";
import type { MemberProcess } from "../../process/member_process.ts";
import type { Life } from "../../observation.ts";

/** Returns the core of a process that runs Scuttlebutt. */
export function coreOf(life: Life): ScuttlebuttCore {
  return (life as MemberProcess).core as ScuttlebuttCore;
}
