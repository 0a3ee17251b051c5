// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { readFile } from "node:fs/promises";
import { describe, it } from "node:test";
import type { ScuttlebuttCore } from "../../gossip/scuttlebutt/core.ts";
import type { Entry, NodeState, ScuttlebuttEvent } from "../../gossip/scuttlebutt/state/model.ts";
import { scuttlebuttSettings } from "../../gossip/scuttlebutt/options.ts";
import { encodeFrame } from "../../gossip/scuttlebutt/wire/codec.ts";
import { clusterTag } from "../../gossip/scuttlebutt/wire/frame.ts";
import type { GossipStrategy } from "../../gossip/strategy.ts";
import { needs } from "../../tests/_needs.ts";
import { fakeFacts, type FakeProcess, fakeProcess } from "../_harness.ts";
import { campaign, drawn, EXIT } from "../campaign/campaign.ts";
import type { Cluster } from "../cluster.ts";
import { describePlan, type Plan } from "../campaign/plan.ts";
import { runPlan } from "../campaign/run.ts";
import { patched } from "../planted/patch.ts";
import { scuttlebuttBugs } from "../planted/scuttlebutt.ts";
import { draw } from "../campaign/swarm.ts";
import regression from "../testdata/regression_scuttlebutt.json" with { type: "json" };
import { ViolationError } from "../violation.ts";
import { scuttlebutt } from "./scuttlebutt.ts";
import { agreement } from "./scuttlebutt/agreement.ts";
import { memory } from "./scuttlebutt/memory.ts";
import { ownKeys } from "./scuttlebutt/own_keys.ts";
import { Owners } from "./scuttlebutt/owners.ts";
import { Replicas } from "./scuttlebutt/replicas.ts";
import { Wiretap } from "./scuttlebutt/wiretap.ts";

const LONG = { timeout: 120_000 };

describe("scuttlebutt in the simulator", () => {
  it("generates every fault, and both small and large clusters", () => {
    const names = new Set<string>();
    let max = 0;
    for (let seed = 0; seed < 600; seed++) {
      const plan = draw(scuttlebutt, { seed });
      for (const { fault } of plan.actions) names.add(fault);
      assert(plan.nodes >= 3 && plan.nodes <= 150);
      max = Math.max(max, plan.nodes);
      scuttlebutt.strategy(plan.settings);
    }
    assertEquals(names.size, scuttlebutt.faults.length);
    assert(max >= 100, `${max}`);
  });

  it("holds every invariant for twelve seeds and reaches many situations", LONG, () => {
    const lines: string[] = [];
    const { exitCode, situations } = campaign({
      protocol: scuttlebutt,
      plans: drawn(scuttlebutt, { from: 1, count: 12, nodes: 5 }),
      log: (line) => void lines.push(line),
      twiceEvery: 6,
    });
    assertEquals([exitCode, lines], [EXIT.ok, []]);
    assert(situations.size >= 25, `${[...situations.keys()]}`);
  });

  for (const { name, fixed, plan } of regression) {
    it(`passes the regression case: ${name}`, {
      skip: fixed ? false : "open",
      ...LONG,
    }, () => {
      const { violation } = runPlan(scuttlebutt, plan as unknown as Plan);
      assertEquals(violation, undefined, describePlan(plan as unknown as Plan));
    });
  }

  it("applies otherPacketBytes to every second node", () => {
    const lengths: unknown[] = [];
    const strategy = scuttlebutt.made!((settings) => ({
      name: "scuttlebutt",
      create: () => void lengths.push(settings["maxPacketBytes"]),
    } as unknown as GossipStrategy))({ maxPacketBytes: 512, otherPacketBytes: 1400 });
    const context = { address: "", clusterName: "", generation: 1, random: () => 0, now: 0 };
    for (const name of ["n0", "n1"]) strategy.create({ ...context, name });
    assertEquals(lengths, [512, 1400]);
  });
});

describe("planted bugs of scuttlebutt", needs("read"), () => {
  it("apply to the source and have unique names", async () => {
    const root = new URL("../../gossip/", import.meta.url);
    for (const { patches, caughtBy } of scuttlebuttBugs) {
      assert(patches.length > 0 && caughtBy.length > 0);
      const sources = new Map<string, string>();
      for (const patch of patches) {
        const source = sources.get(patch.file) ??
          await readFile(new URL(patch.file, root), "utf8");
        sources.set(patch.file, patched(source, patch));
        assertNotEquals(sources.get(patch.file), source);
      }
    }
    assertEquals(new Set(scuttlebuttBugs.map(({ name }) => name)).size, scuttlebuttBugs.length);
    assert(scuttlebuttBugs.length >= 10);
  });
});

const settings = scuttlebuttSettings();
const key = (version: number, name: string, value: string): Entry => ({
  key: name,
  value,
  version,
  internal: false,
  deleted: false,
});

function state(id: string, fields: Partial<NodeState> = {}): NodeState {
  const version = fields.entries?.at(-1)?.version ?? 0;
  return {
    id,
    generation: 1000,
    addr: "10.0.0.1:80",
    version,
    heartbeat: 5,
    left: false,
    down: false,
    expiry: undefined,
    state: "viewer",
    entries: [],
    ...fields,
  };
}

/** A fake process whose state the test controls. */
class Holder {
  readonly proc: FakeProcess;
  held: NodeState[];

  constructor(name: string, slot: number, ...held: NodeState[]) {
    this.held = [state(name), ...held];
    const core = {
      nodes: () => [...this.held].sort((a, b) => a.id < b.id ? -1 : 1),
      node: (id: string) => this.held.find((one) => one.id === id),
      deadline: 1,
      scuttlebuttStats: { graves: 0, digestBytes: 10, rounds: 1 },
    };
    Object.defineProperties(core, {
      localNode: { get: () => this.held[0] },
      peers: {
        get: () =>
          core.nodes().filter(({ left, down }) => !left && !down).map(({ id }) => ({ name: id })),
      },
    });
    this.proc = Object.assign(fakeProcess({ name, slot }), {
      core: core as unknown as ScuttlebuttCore,
    });
  }
}

/** Sets up the owner `a` and its replica on `b`. */
function scene(...truth: Entry[]): {
  readonly owner: Holder;
  readonly viewer: Holder;
  readonly emit: (event: Record<string, unknown>) => void;
  readonly hold: (fields: Partial<NodeState>) => void;
} {
  const owner = new Holder("a", 0);
  owner.held[0] = state("a", { entries: truth });
  const viewer = new Holder("b", 1);
  const facts = fakeFacts([owner.proc, viewer.proc]);
  const owners = new Owners();
  for (const { proc } of [owner, viewer]) owners.started(proc);
  const replicas = new Replicas({ facts, owners, settings });
  const emit = (event: Record<string, unknown>): void =>
    replicas.effect(viewer.proc, {
      type: "event",
      event: { id: "a", generation: 1000, ...event } as unknown as ScuttlebuttEvent,
    });
  const hold = (fields: Partial<NodeState>): void => {
    viewer.held[1] = state("a", fields);
    replicas.stepped(viewer.proc);
  };
  return { owner, viewer, emit, hold };
}

function breaks(invariant: string, run: () => void): void {
  const error = assertThrows(run, ViolationError);
  assertEquals(error.invariant, invariant);
}

describe("invariants of scuttlebutt", () => {
  const [x, y] = [key(1, "x", "1"), key(2, "y", "2")];

  it("accepts a replica that is a prefix of the owner's writes", () => {
    const { emit, hold } = scene(x, y);
    emit({ type: "join" });
    emit({ type: "upsertKey", key: "x", value: "1" });
    hold({ entries: [x] });
    emit({ type: "upsertKey", key: "y", value: "2" });
    hold({ entries: [x, y] });
  });

  it("prefix: detects a gap, a stale value and a leftover key", () => {
    const hole = scene(x, y);
    hole.emit({ type: "join" });
    hole.emit({ type: "upsertKey", key: "y", value: "2" });
    breaks("prefix", () => hole.hold({ entries: [y] }));

    const stale = scene(key(3, "x", "3"), key(4, "y", "4"));
    stale.emit({ type: "join" });
    stale.emit({ type: "upsertKey", key: "x", value: "1" });
    stale.emit({ type: "upsertKey", key: "y", value: "4" });
    breaks("prefix", () => stale.hold({ entries: [x, key(4, "y", "4")] }));

    const gone = scene(y);
    gone.emit({ type: "join" });
    gone.emit({ type: "upsertKey", key: "x", value: "1" });
    gone.emit({ type: "upsertKey", key: "y", value: "2" });
    breaks("prefix", () => gone.hold({ entries: [x, y] }));
  });

  it("versions-grow: detects a decrease, a version ahead of the owner and an unknown generation", () => {
    const { emit, hold } = scene(x, y);
    emit({ type: "join" });
    emit({ type: "upsertKey", key: "x", value: "1" });
    hold({ entries: [x], heartbeat: 4 });
    breaks("versions-grow", () => hold({ entries: [x], heartbeat: 3 }));
    breaks("versions-grow", () => hold({ version: 0, heartbeat: 4 }));
    breaks("versions-grow", () => hold({ version: 3, heartbeat: 4 }));
    breaks("versions-grow", () => hold({ entries: [x], heartbeat: 6 }));
    const other = scene(x);
    other.emit({ type: "join", generation: 7 });
    breaks("versions-grow", () => other.hold({ generation: 7, version: 1 }));
  });

  it("events-rerun: detects invalid event sequences and missing events", () => {
    for (const type of ["leave", "down", "up", "expired", "upsertKey", "deleteKey"]) {
      breaks("events-replay", () => scene().emit({ type, key: "x", value: "1" }));
    }
    const forbidden: readonly (readonly string[])[] = [
      ["join", "join"],
      ["join", "leave", "leave"],
      ["join", "down", "down"],
      ["join", "up"],
      ["join", "leave", "down"],
      ["join", "expired", "down"],
      ["join", "upsertKey", "upsertKey"],
      ["join", "deleteKey"],
    ];
    for (const types of forbidden) {
      const { emit } = scene();
      for (const type of types.slice(0, -1)) emit({ type, key: "x", value: "1" });
      breaks("events-replay", () => emit({ type: types.at(-1), key: "x", value: "1" }));
    }
    breaks("events-replay", () => scene().emit({ type: "join", id: "b" }));
    breaks("events-replay", () => scene(x).hold({}));
    const unreported = scene(x);
    unreported.emit({ type: "join" });
    breaks("events-replay", () => unreported.hold({ entries: [x] }));
    const down = scene(x);
    down.emit({ type: "join" });
    breaks("events-replay", () => down.hold({ down: true }));
    const removed = scene();
    removed.emit({ type: "join" });
    removed.hold({});
    breaks("events-replay", () => {
      removed.viewer.held = removed.viewer.held.slice(0, 1);
      removed.emit({ type: "down" });
      removed.emit({ type: "up" });
      removed.hold({ id: "c" });
    });
  });

  it("no-ghosts: detects a return without a new heartbeat or after a leave", () => {
    const { emit, hold, viewer } = scene();
    emit({ type: "join" });
    hold({ heartbeat: 4 });
    emit({ type: "down" });
    emit({ type: "expired" });
    viewer.held[1] = state("a", { heartbeat: 4 });
    breaks("no-ghosts", () => emit({ type: "join" }));
    viewer.held[1] = state("a", { heartbeat: 5 });
    emit({ type: "join" });
    emit({ type: "leave" });
    emit({ type: "expired" });
    viewer.held[1] = state("a", { heartbeat: 50 });
    breaks("no-ghosts", () => emit({ type: "join" }));
  });

  it("own-keys: detects keys that the application did not write", () => {
    const { proc, held } = new Holder("a", 0);
    const watcher = ownKeys();
    watcher.stepped!(proc);
    held[0] = state("a", { entries: [x] });
    breaks("own-keys", () => watcher.stepped!(proc));
  });

  it("memory and deadline: detect exceeded bounds and a missing deadline", () => {
    const look = (stats: object, fields: Partial<FakeProcess> = {}, deadline = 1): void => {
      const { proc } = new Holder("a", 0);
      const watcher = memory(settings);
      watcher.started!(proc);
      Object.assign(proc, fields);
      Object.assign((proc as unknown as { core: object }).core, {
        deadline,
        scuttlebuttStats: { graves: 0, digestBytes: 10, rounds: 1, ...stats },
      });
      for (let step = 0; step < 64; step++) watcher.stepped!(proc);
    };
    look({});
    breaks("memory", () => look({ graves: 4097 }));
    breaks("memory", () => look({ digestBytes: 1000 }));
    breaks("memory", () => look({ rounds: 9 }));
    breaks("memory", () => look({}, { stats: { ...fakeProcess({ name: "a" }).stats, dead: 1 } }));
    breaks("deadline", () => look({}, {}, Infinity));
  });

  it("maps-agree and falls-silent: report unfinished replication", () => {
    const { owner, viewer } = scene(x);
    const processes = [owner.proc, viewer.proc];
    const cluster = { now: 60_000_000, alive: () => processes } as unknown as Cluster;
    const tap = new Wiretap(fakeFacts(processes), () => 1400, []);
    const { unsettled } = agreement(cluster, tap, 500);
    assertEquals(unsettled!()?.invariant, "maps-agree");
    viewer.held[1] = state("a", { entries: [x] });
    owner.held[1] = state("b");
    assertEquals(unsettled!(), undefined);
    tap.lastBlockAt = 57_000_000;
    assertEquals(unsettled!()?.invariant, "falls-silent");
  });

  it("canonical: detects oversized and undecodable packets", () => {
    const { proc } = new Holder("a", 0);
    const tap = new Wiretap(fakeFacts([proc]), () => 40, []);
    const source = { id: "a", generation: 1, addr: "10.0.0.1:80" };
    const syn = { type: "syn" as const, source, known: 1, exchange: 1, digest: [] };
    const bytes = encodeFrame(syn, clusterTag("sim"));
    const decoded = { from: proc, to: "10.0.0.2:80", tampered: false };
    tap.sent({ ...decoded, bytes });
    breaks("canonical", () => tap.sent({ ...decoded, bytes: new Uint8Array(41) }));
    breaks("canonical", () => tap.sent({ ...decoded, bytes: bytes.slice(0, 20) }));
    tap.sent({ ...decoded, bytes: bytes.slice(0, 20), tampered: true });
  });
});
