import type { ScuttlebuttCore } from "../../../gossip/scuttlebutt/core.ts";
import type { MemberProcess } from "../../process/member_process.ts";
import type { ProcessInfo } from "../../observation.ts";

/** Returns the core of a process that runs Scuttlebutt. */
export function coreOf(proc: ProcessInfo): ScuttlebuttCore {
  return (proc as MemberProcess).core as ScuttlebuttCore;
}
