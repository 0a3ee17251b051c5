// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Log } from "../_harness.ts";
import { ControllerTerm } from "../controller_term.ts";
import { memberNamed } from "../state.ts";
import { Quarantines } from "./quarantines.ts";

const LEASE_MS = 1_000;

/** A controller whose members renew every quarter of a lease. */
function controllerOf(members) {
  const log = new Log().bootstrap();
  for (const [name, profile] of Object.entries(members)) {
    log.join(`${name}~1`, { protocols: [1, 2], ...profile });
  }
  const term = new ControllerTerm(log.state, { leaseMs: LEASE_MS, evictAfterMs: 60_000 }, 0);
  let nowMs = 0;
  /** @param reports The peers that each member cannot reach; `null`: it does not renew. */
  const run = (ms, reports = {}) => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += LEASE_MS / 4) {
      for (const { id, name, session, protocols, onProbation } of log.state.members) {
        if (reports[name] === null || session === undefined) continue;
        const unreachable = [...reports[name] ?? ""].map((peer) => `${peer}~1`);
        const request = {
          member: id,
          processId: session.processId,
          profile: { protocols, onProbation },
          unreachable,
        };
        term.renewed(log.state, request, nowMs);
      }
      for (let command, count = 0; (command = term.next(log.state, nowMs, nowMs, Infinity));) {
        assert(++count < 1_000, `endless commands for ${JSON.stringify(reports)}`);
        assert(log.do(command).done, JSON.stringify(command));
      }
    }
    return log.state.members.filter(({ quarantine }) => quarantine).map(({ name }) => name).join(
      "",
    );
  };
  run(LEASE_MS);
  return { log, run };
}

const three = { a: {}, b: {}, c: {} };

describe("quarantines for broken links", () => {
  it("hit the unreachable member, unless the other has no partitions to give up", () => {
    assertEquals(controllerOf(three).run(1_000, { b: "c" }), "c");
    assertEquals(controllerOf({ ...three, d: { weight: 0 } }).run(1_000, { d: "c" }), "d");
  });

  it("hit members on probation in place of an established one, if that cures its links", () => {
    const fresh = { onProbation: true }, release = { x: fresh, y: fresh, z: fresh };
    const quarantined = (old, reports) => controllerOf({ ...old, ...release }).run(5_000, reports);
    assertEquals(quarantined(three, { x: "a" }), "x");
    assertEquals(quarantined(three, { a: "xyz" }), "xyz");
    assertEquals(quarantined(three, { a: "xb" }), "a");
    assertEquals(quarantined(three, { x: "y" }), "y");
    assertEquals(quarantined({ a: {} }, { a: "xyz" }), "a");
  });

  it("hit a member that accuses all others", () => {
    assertEquals(controllerOf({ ...three, d: {} }).run(5_000, { d: "abc" }), "d");
  });

  it("move to the other end when its second link breaks", () => {
    const { run } = controllerOf(three);
    assertEquals(run(1_000, { c: "a" }), "a");
    assertEquals(run(1_000, { c: "ab" }), "c");
  });

  it("skip the backoff of a healed link when another link breaks", () => {
    const { run } = controllerOf(three);
    assertEquals(run(1_000, { b: "c" }), "c");
    assertEquals(run(1_000, { a: "b" }), "b");
  });

  it("stay when a move would put another broken link in service", () => {
    const { run } = controllerOf(three);
    assertEquals(run(1_000, { b: "c" }), "c");
    assertEquals(run(5_000, { a: "bc", b: "c" }), "c");
  });

  it("stay on a member that could not take over any data", () => {
    const { run } = controllerOf({ a: {}, b: {}, c: { weight: 0 } });
    assertEquals(run(1_000, { c: "b" }), "c");
    assertEquals(run(5_000, { a: "b", c: "b" }), "c");
  });

  it("settle for every set of broken links among four members, whichever breaks first", () => {
    const all = ["ab", "ac", "ad", "bc", "bd", "cd"];
    const reportsOf = (links) =>
      links.reduce((sum, [from, to]) => ({ ...sum, [from]: (sum[from] ?? "") + to }), {});
    const members = Object.fromEntries([..."abcd"].map((name) => [name, { minReplicas: 3 }]));
    for (let set = 1; set < 2 ** all.length; set++) {
      const links = all.filter((_, i) => set & 1 << i);
      const common = [..."abcd"].filter((name) => links.every((link) => link.includes(name)));
      for (const first of links) {
        const { run } = controllerOf(members);
        run(1_000, reportsOf([first]));
        const quarantined = run(1_000, reportsOf(links));
        const context = `${first}, then ${links}: ${quarantined}`;
        assert(common.length === 0 || common.includes(quarantined), context);
        assertEquals(run(3_000, reportsOf(links)), quarantined, context);
      }
    }
  });

  it("spare a member that has not renewed since it was reported", () => {
    assertEquals(controllerOf(three).run(750, { b: "c", c: null }), "");
  });

  it("ignore reports about the sender or about strangers", () => {
    assertEquals(controllerOf(three).run(2_000, { b: "bz" }), "");
  });

  it("end at once when the member is needed for minReplicas", () => {
    const { log, run } = controllerOf(three);
    assertEquals(run(1_000, { b: "c" }), "c");
    assertEquals(run(1_250, { a: null, b: "c" }), "");
    assertEquals(memberNamed(log.state, "a").session, undefined);
  });

  it("respect the largest minReplicas, and count only members with weight", () => {
    assertEquals(controllerOf({ ...three, a: { minReplicas: 3 } }).run(2_000, { b: "c" }), "");
    const workers = { d: { weight: 0 }, e: { weight: 0 } };
    assertEquals(controllerOf({ ...three, ...workers }).run(2_000, { b: "c" }), "c");
  });

  it("leave half of the members in service", () => {
    const members = Object.fromEntries([..."abcdef"].map((name) => [name, { minReplicas: 1 }]));
    const reports = { b: "cdef", c: "bdef", d: "bcef", e: "bcdf", f: "bcde" };
    assertEquals(controllerOf(members).run(5_000, reports).length, 3);
  });

  it("last twice as long each time the link breaks again", () => {
    const { run } = controllerOf(three);
    for (const holdMs of [2_000, 4_000, 8_000]) {
      assertEquals(run(1_000, { b: "c" }), "c");
      assertEquals([run(holdMs - 250), run(500)], ["c", ""]);
    }
  });
});

describe("quarantines for crash loops", () => {
  /** The backoff of c after each crash, given how long it had been up. */
  function backoffsMs(uptimesMs, members = three) {
    const { state } = controllerOf(members).log;
    const quarantines = new Quarantines(LEASE_MS, 20_000);
    let nowMs = 0;
    return uptimesMs.map((uptimeMs) => {
      quarantines.expired("c", nowMs += uptimeMs);
      return quarantines.admit(state, "c~1", nowMs)?.forMs ?? 0;
    });
  }

  it("start with the third crash, and double up to the limit", () => {
    assertEquals(backoffsMs([1, 1, 1, 1, 1, 1]), [0, 0, 4_000, 8_000, 16_000, 20_000]);
  });

  it("forget crashes after 12 leases of service, which exclude the backoff", () => {
    assertEquals(backoffsMs([1, 1, 11_999, 15_999]), [0, 0, 4_000, 8_000]);
    assertEquals(backoffsMs([1, 1, 12_000, 1, 1, 16_000]), [0, 0, 0, 0, 4_000, 0]);
  });

  it("spare a member that is needed for minReplicas", () => {
    assertEquals(backoffsMs([1, 1, 1], { ...three, a: { minReplicas: 3 } }), [0, 0, 0]);
  });
});
