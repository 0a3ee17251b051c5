// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { Log } from "../../coordination/core/_harness.ts";
import type { State } from "../../coordination/core/state.ts";
import { EventFeed } from "./events.ts";
import { Views } from "../../coordination/view.ts";

/** Returns a function that gives the event types of member `a` for each next state. */
function feedOfA() {
  const [feed, views] = [new EventFeed(), new Views()];
  return (state: State) => {
    feed.history.observe(state, 0);
    return feed.next({ state, view: views.of(state, "a") }, 0).map(({ type }) => type).join();
  };
}

describe("EventFeed, when a snapshot skips states", () => {
  it("pairs each rebalanceComplete with one rebalanceStart", () => {
    const log = new Log().bootstrap(8);
    log.join("a~1");
    const next = feedOfA();
    let { version } = log.state;
    const at = (number: number, end = {}) =>
      next({
        ...log.state,
        version: ++version,
        rebalance: { version: number, moves: [], startedMs: 0, ...end },
      });
    const done = { durationMs: 1 };
    assertEquals(at(1, done), "join");
    assertEquals(at(2), "rebalanceStart");
    assertEquals(at(3, done), "rebalanceComplete,rebalanceStart,rebalanceComplete");
    assertEquals(at(3, done), "");
    assertEquals(at(3), "rebalanceStart"); // a re-bootstrap from an older state
    assertEquals(at(3, done), "rebalanceComplete");
  });

  it("reports a restart and an eviction that lay between two states", () => {
    const log = new Log().bootstrap(8);
    log.join("a~1");
    const session = log.join("b~1");
    const next = feedOfA();
    next(log.state);
    log.do({ type: "end", member: "b~1", session, atMs: 0, leads: [] });
    const second = log.join("b~2");
    assertEquals(next(log.state), "down,up");
    log.do({ type: "end", member: "b~2", session: second, atMs: 0, leads: [] });
    log.do({ type: "evict", member: "b~2", reason: "evicted", atMs: 0 });
    log.join("b~3");
    assertEquals(next(log.state), "down,leave,join");
  });
});
