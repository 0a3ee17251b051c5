import type { SwimSettings } from "../../../gossip/swim/options.ts";
import type { Facts } from "../../observation.ts";
import type { Wiretap } from "./wiretap.ts";

/** The inputs of an invariant that inspects SWIM messages. */
export interface Tapped {
  /** The actual state of the simulation. */
  readonly facts: Facts;
  readonly tap: Wiretap;
  readonly settings: SwimSettings;
}
