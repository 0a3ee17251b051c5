import type { PlantedBug } from "./patch.ts";

/** The bugs of Scuttlebutt that the simulator must find. */
export const scuttlebuttBugs: readonly PlantedBug[] = Object.freeze([
  {
    name: "gap-accepted",
    what: "A delta that leaves a version gap is applied.",
    caughtBy: ["prefix"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "} else if (block.from > record.version) {",
      replace: "} else if (block.from < 0) {",
    }, {
      file: "scuttlebutt/state/table.ts",
      search: "if (block.from > 0) return this.#refuseGap(block, 0);",
      replace: "",
    }],
  },
  {
    name: "old-entry-applied",
    what: "An entry older than the stored version is applied again.",
    caughtBy: ["prefix", "versions-grow", "events-replay"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "if (entry.version <= record.version) continue;",
      replace: "if (entry.version === record.version) continue;",
    }],
  },
  {
    name: "marker-ignored",
    what: "The marker of a compaction removes nothing.",
    caughtBy: ["prefix"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "record.removeUpTo(Number(entry.value))",
      replace: "record.removeUpTo(-1)",
    }],
  },
  {
    name: "compaction-drops-the-last",
    what: "A compaction forgets the key that was written last.",
    caughtBy: ["own-keys", "prefix", "maps-agree"],
    patches: [{
      file: "scuttlebutt/state/self.ts",
      search: "for (const { key, value, internal } of kept) this.#put(",
      replace: "for (const { key, value, internal } of kept.slice(0, -1)) this.#put(",
    }],
  },
  {
    name: "entry-too-large-skipped",
    what: "An entry that does not fit is skipped, and later ones are sent.",
    caughtBy: ["prefix"],
    patches: [{
      file: "scuttlebutt/exchange/delta.ts",
      search: "      if (bytes > (this.#entries.length === 0 ? max : share)) break;\n",
      replace:
        "      if (bytes > (this.#entries.length === 0 ? max : share)) {\n        const after = record.next(next.entry.version);\n        if (after === undefined) break;\n        next = after;\n        continue;\n      }\n",
    }],
  },
  {
    name: "more-ignored",
    what: "Entries too large for packets are not fetched by stream.",
    caughtBy: ["maps-agree", "converges"],
    patches: [{
      file: "scuttlebutt/exchange/packets.ts",
      search: "if (applyDelta(this.#parts, delta)) this.#parts.more(source.addr);",
      replace: "applyDelta(this.#parts, delta);",
    }],
  },
  {
    name: "ghosts-welcome",
    what: "A removed generation is readmitted without a newer heartbeat.",
    caughtBy: ["no-ghosts", "falls-silent", "maps-agree", "converges"],
    patches: [{
      file: "scuttlebutt/state/tombstones.ts",
      search: "return evidence.heartbeat <= tombstone.heartbeat;",
      replace: "return evidence.heartbeat < 0;",
    }, {
      file: "scuttlebutt/state/table.ts",
      search:
        "return !record.down || this.#turn.clock < record.expiry! - this.#settings.downExpiryMs / 2;",
      replace: "return record.version >= 0;",
    }, {
      file: "scuttlebutt/state/table.ts",
      search: "    return !record.left && !record.down;\n  }\n\n  /** Whether peers recently",
      replace: "    return !record.left;\n  }\n\n  /** Whether peers recently",
    }],
  },
  {
    name: "own-name-never-defended",
    what: "A node does not raise its generation above a later one of its name.",
    caughtBy: ["converges", "maps-agree"],
    patches: [{
      file: "scuttlebutt/state/self.ts",
      search: "record.generation = generation + 1;",
      replace: "record.generation = Math.max(record.generation, 1);",
    }],
  },
  {
    name: "own-stall-held-against-others",
    what: "A process pause counts towards every peer's failure detection.",
    caughtBy: ["no-blameless-death"],
    patches: [{
      file: "scuttlebutt/turn.ts",
      search: "Math.min(Math.max(0, now - this.now), this.#maxStepMs)",
      replace: "Math.max(0, now - this.now)",
    }],
  },
  {
    name: "relayed-heartbeats-ignored",
    what: "Heartbeats relayed in digests are ignored.",
    caughtBy: ["no-blameless-death", "converges"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "    this.#recordHeartbeat(record, heartbeat);\n    if (entry.left)",
      replace: "    if (entry.left)",
    }],
  },
  {
    name: "down-for-ever",
    what: "A down node is not marked up when its heartbeats resume.",
    caughtBy: ["converges"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "if (record.down ? !record.heartbeatSinceDown :",
      replace: "if (record.down ? record.heartbeatSinceDown || !record.heartbeatSinceDown :",
    }],
  },
  {
    name: "recompaction-told-to-watchers",
    what: "A new version of an unchanged value emits an upsert event.",
    caughtBy: ["events-replay"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "} else if (!live || old.value !== value) {",
      replace: "} else {",
    }],
  },
  {
    name: "tombstone-told-twice",
    what: "A tombstone for an absent key emits a delete event.",
    caughtBy: ["events-replay"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "if (live) this.#turn.event(",
      replace: "this.#turn.event(",
    }],
  },
  {
    name: "empty-value-lost-after-delete",
    what: "A key set to the empty string after its deletion stays deleted, as in piko.",
    caughtBy: ["own-keys"],
    patches: [{
      file: "scuttlebutt/state/self.ts",
      search: "return entry === undefined || entry.deleted ? undefined : entry;",
      replace: "return entry;",
    }],
  },
  {
    name: "goodbye-not-remembered",
    what: "A leave is emitted but not recorded.",
    caughtBy: ["events-replay", "converges"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search: "    record.left = true;\n    record.down = false;",
      replace: "    record.down = false;",
    }],
  },
  {
    name: "old-life-kept",
    what: "A new generation inherits the keys of the old one.",
    caughtBy: ["events-replay", "prefix", "versions-grow"],
    patches: [{
      file: "scuttlebutt/state/table.ts",
      search:
        "if (record !== undefined) this.#remove(record);\n      record = this.#create(block);",
      replace:
        "if (record !== undefined) record.generation = block.generation;\n      else record = this.#create(block);",
    }],
  },
  {
    name: "label-unchecked",
    what: "Packets of any cluster are accepted.",
    caughtBy: ["labels-apart", "versions-grow"],
    patches: [{
      file: "scuttlebutt/wire/frame.ts",
      search: "if (readU32(frame, 4) !== tag) return",
      replace: "if (tag < 0) return",
    }],
  },
  {
    name: "packet-over-the-limit",
    what: "A response's digest is sized without accounting for its delta.",
    caughtBy: ["canonical"],
    patches: [{
      file: "scuttlebutt/exchange/packets.ts",
      search: "const digest = this.#digest(freeBytes - delta.bytes, wants);",
      replace: "const digest = this.#digest(freeBytes, wants);",
    }],
  },
  {
    name: "checksum-unchecked",
    what: "A packet whose checksum is wrong is read.",
    caughtBy: [
      "versions-grow",
      "prefix",
      "labels-apart",
      "events-replay",
      "converges",
      "maps-agree",
      "core-never-throws",
    ],
    patches: [{
      file: "scuttlebutt/wire/frame.ts",
      search: "if (readU32(frame, 8) !== checksum(frame)) return fail",
      replace: "if (frame.length < 0) return fail",
    }],
  },
]);
