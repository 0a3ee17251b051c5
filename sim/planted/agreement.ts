import type { PlantedBug } from "./patch.ts";

/** The bugs of SWIM that only delay agreement or waste traffic. Each names the measurement that fails. */
export const agreementBugs: readonly PlantedBug[] = Object.freeze([
  {
    name: "neighbours-not-told",
    what: "Updates go to random peers only.",
    caughtBy: ["gossip"],
    patches: [{
      file: "swim/dissemination/dissemination.ts",
      search: "of neighbours.both)",
      replace: "of [...neighbours.both].slice(2))",
    }],
  },
  {
    name: "successor-not-checked",
    what: "A node does not compare views with its successor after a change.",
    caughtBy: ["withheld"],
    patches: [{
      file: "swim/dissemination/reconciler.ts",
      search: "    this.#hasChanged = true;\n",
      replace: "",
    }],
  },
  {
    name: "probes-not-compared",
    what: "The checksum in the ack to a probe is ignored.",
    caughtBy: ["paused"],
    patches: [{
      file: "swim/detection/probe.ts",
      search: "this.#parts.acked(target, payload);",
      replace: "",
    }],
  },
  {
    name: "checksum-without-tags",
    what: "Views that differ only in tags have the same checksum.",
    caughtBy: ["withheld"],
    patches: [{
      file: "swim/members/peer_view.ts",
      search: "${encodeTags(tags)}",
      replace: "",
    }],
  },
  {
    name: "repair-without-backoff",
    what: "A difference that no push/pull can repair is retried at every sight.",
    caughtBy: ["lasting"],
    patches: [{
      file: "swim/dissemination/reconciler.ts",
      search: "const BACKOFF = 4;",
      replace: "const BACKOFF = 1;",
    }],
  },
]);
