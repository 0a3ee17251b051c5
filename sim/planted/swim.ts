import type { Patch, PlantedBug } from "./patch.ts";

const IMPORT_ALIVE: Patch = {
  file: "swim/members/admission.ts",
  search: 'from "./member.ts";',
  replace: 'from "./member.ts";\nimport { ALIVE } from "./member.ts";',
};

/** The bugs of SWIM that the simulator must find. */
export const swimBugs: readonly PlantedBug[] = Object.freeze([
  {
    name: "suspicion-never-refuted",
    what: "A node does not refute suspect or dead messages about itself.",
    caughtBy: ["converges", "no-blameless-death"],
    patches: [{
      file: "swim/members/refuter.ts",
      search: "    local.incarnation = self.raiseIncarnation(accused);",
      replace:
        "    if (accused >= 0) return;\n    local.incarnation = self.raiseIncarnation(accused);",
    }],
  },
  {
    name: "retransmit-limit-ignored",
    what: "Broadcasts never reach the retransmit limit.",
    caughtBy: ["queues-drain", "bounded"],
    patches: [{
      file: "swim/dissemination/broadcast_queue.ts",
      search: "if (entry.transmits < limit)",
      replace: "if (entry.transmits < limit || limit >= 0)",
    }],
  },
  {
    name: "label-unchecked",
    what: "Packets and streams of any cluster are accepted.",
    caughtBy: ["labels-apart"],
    patches: [{
      file: "swim/wire/label.ts",
      search: "if (bytes[2 + i] !== label[i]) return false;",
      replace: "if (bytes.length === 0) return false;",
    }, {
      file: "swim/wire/stream_reader.ts",
      search: "if (label.some((byte, i) => byte !== bytes[2 + i])) return this.#refuse();",
      replace: "",
    }],
  },
  {
    name: "incarnation-not-raised-on-rejoin",
    what: "A node refutes a dead message without raising its incarnation.",
    caughtBy: ["converges", "no-blameless-death"],
    patches: [{
      file: "swim/members/self.ts",
      search: "Math.max(this.#incarnation, accused) + 1;",
      replace: "Math.max(this.#incarnation, accused, 1);",
    }],
  },
  {
    name: "incarnation-raised-by-others",
    what: "An accuser raises the suspect's incarnation.",
    caughtBy: ["incarnations-grow"],
    patches: [{
      file: "swim/detection/probe.ts",
      search: 'failures.suspect({ type: "suspect", incarnation, node',
      replace: 'failures.suspect({ type: "suspect", incarnation: incarnation + 1, node',
    }],
  },
  {
    name: "dead-news-accepted-for-self",
    what: "A node accepts a dead message about itself.",
    caughtBy: ["view-well-formed"],
    patches: [{
      file: "swim/members/failure_transitions.ts",
      search:
        "    if (known.name === self.name && !self.leaving) return refuter.refute(update.incarnation);\n    dissemination.broadcast(known.name, update, finished);",
      replace: "    dissemination.broadcast(known.name, update, finished);",
    }],
  },
  {
    name: "push-pull-not-merged",
    what: "The node states in a push/pull are not merged.",
    caughtBy: ["converges"],
    patches: [{
      file: "swim/dissemination/exchanges.ts",
      search: "mergeNodes(message.nodes, { transitions, self: self.name });",
      replace: "void [mergeNodes, transitions, self];",
    }],
  },
  {
    name: "collected-name-readmitted",
    what: "A stale alive message resurrects a reaped member.",
    caughtBy: ["no-return"],
    patches: [{
      file: "swim/members/tombstones.ts",
      search: "if (tombstone === undefined || update.generation === undefined)",
      replace: "if (tombstone === undefined || update.generation !== undefined)",
    }],
  },
  {
    name: "stale-incarnation-accepted",
    what: "An alive message with an older incarnation is accepted.",
    caughtBy: ["views-grow", "no-return"],
    patches: [{
      file: "swim/members/admission.ts",
      search: "} else if (update.incarnation <= known.incarnation && !evicts) return;",
      replace: "}",
    }, {
      file: "swim/members/admission.ts",
      search: "return update.incarnation <= known.incarnation && known.port",
      replace:
        "return update.incarnation === known.incarnation && known.state === ALIVE && known.port",
    }, IMPORT_ALIVE],
  },
  {
    name: "alive-overrides-dead",
    what: "An alive message revives a dead member at the same incarnation.",
    caughtBy: ["no-return", "converges"],
    patches: [{
      file: "swim/members/admission.ts",
      search: "} else if (update.incarnation <= known.incarnation && !evicts) return;",
      replace: "} else if (update.incarnation < known.incarnation && !evicts) return;",
    }, {
      file: "swim/members/admission.ts",
      search: "return update.incarnation <= known.incarnation && known.port",
      replace:
        "return (update.incarnation < known.incarnation || known.state === ALIVE) && update.incarnation <= known.incarnation && known.port",
    }, IMPORT_ALIVE],
  },
  {
    name: "stale-generation-accepted",
    what: "An update about an earlier generation is applied to the current one.",
    caughtBy: ["views-grow", "no-return", "converges"],
    patches: [{
      file: "swim/members/admission.ts",
      search: "if (comparable && generation < current) {",
      replace: "if (comparable && generation < current && current < 0) {",
    }],
  },
  {
    name: "own-stall-held-against-others",
    what: "Timeouts during a process pause count against the probed peers.",
    caughtBy: ["no-blameless-death"],
    patches: [{
      file: "swim/core.ts",
      search: "if (late > this.#settings.lagThresholdMs) this.#stalled(late);",
      replace: "if (late < 0) this.#stalled(late);",
    }],
  },
  {
    name: "suspicion-without-end",
    what: "A suspicion never times out.",
    caughtBy: ["converges"],
    patches: [{
      file: "swim/members/failure_transitions.ts",
      search: "      this.declareDead(member);\n",
      replace: "",
    }],
  },
  {
    name: "refuted-suspicion-still-kills",
    what: "A refutation does not cancel the suspicion timer.",
    caughtBy: ["suspected-first"],
    patches: [{
      file: "swim/members/alive_transitions.ts",
      search: "    clearSuspicion(member, turn);\n    const port = portOf(update);",
      replace: "    const port = portOf(update);",
    }],
  },
  {
    name: "ping-for-another-name-acknowledged",
    what: "A node acknowledges pings meant for the previous owner of its address.",
    caughtBy: ["converges", "no-return", "suspected-first"],
    patches: [{
      file: "swim/detection/probe_responses.ts",
      search: 'if (ping.node !== "" && ping.node !== self.name) {',
      replace: 'if (ping.node === "" && self.name === "") {',
    }],
  },
  {
    name: "checksum-unchecked",
    what: "A packet whose checksum is wrong is read.",
    caughtBy: ["labels-apart", "incarnations-grow", "converges", "views-grow"],
    patches: [{
      file: "swim/wire/packet.ts",
      search: "if (actual !== expected) {",
      replace: "if (actual < 0) {",
    }],
  },
  {
    name: "broken-packet-throws",
    what: "A packet that cannot be decoded ends the process.",
    caughtBy: ["core-never-throws"],
    patches: [{
      file: "swim/wire/packet.ts",
      search: "if (!(error instanceof DecodeError)) throw error;",
      replace: "if (error instanceof Error) throw error;",
    }],
  },
  {
    name: "older-broadcast-not-replaced",
    what: "A new broadcast does not replace the queued one about the same member.",
    caughtBy: ["bounded", "queues-drain", "views-grow", "no-return", "incarnations-grow"],
    patches: [{
      file: "swim/dissemination/broadcast_queue.ts",
      search: "    this.drop(broadcast.name);\n",
      replace: "    this.#byName.delete(broadcast.name);\n",
    }],
  },
  {
    name: "declaration-out-of-order",
    what: "An older declaration of a node's state replaces a newer one.",
    caughtBy: ["converges", "queues-drain"],
    patches: [{
      file: "swim/members/peer_states.ts",
      search: "known === undefined || supersedes(message, known) ? message : known;",
      replace: "known === undefined || message.time !== known.time ? message : known;",
    }, {
      file: "swim/members/peer_states.ts",
      search: "if (time < known.time) return undefined;",
      replace: "if (time < 0n) return undefined;",
    }],
  },
  {
    name: "view-by-order-of-arrival",
    what: "New peers are listed last, not in the order of their names.",
    caughtBy: ["view-well-formed"],
    patches: [{
      file: "swim/members/peer_view.ts",
      search: "this.#sorted.splice(at, replaces ? 1 : 0, ",
      replace: "this.#sorted.splice(replaces ? at : this.#sorted.length, replaces ? 1 : 0, ",
    }],
  },
  {
    name: "join-forgets-who-failed",
    what: "A join never completes if an address does not respond.",
    caughtBy: ["operations-end", "converges"],
    patches: [{
      file: "swim/dissemination/exchanges.ts",
      search: "    outbound.join.ended(outbound.to, reason);",
      replace:
        "    if (reason !== undefined) return;\n    outbound.join.ended(outbound.to, reason);",
    }],
  },
  {
    name: "moved-node-not-followed",
    what: "A newer generation keeps the older one's address.",
    caughtBy: ["converges", "no-blameless-death"],
    patches: [{
      file: "swim/members/alive_transitions.ts",
      search: "    member.address = address;\n    const updated",
      replace: "    if (member.address === '') member.address = address;\n    const updated",
    }],
  },
]);
