// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { firstDocument } from "./core/history.ts";
import { Suspects } from "./core/suspects.ts";
import { newestLost } from "./survey.ts";

const first = firstDocument({ partitions: 1, hash: "xxh64", wallMs: 0, draw: 0 });
const peer = { id: "peer~1", addr: "peer", session: { number: 1 } };
const stateAt = (ahead, members = [peer]) => ({
  ...first.state,
  version: first.state.version + ahead,
  members,
});

/** Surveys one peer that is five versions ahead of the database. Returns how far ahead the result is. */
async function survey(response, options = {}, requests = []) {
  const lost = await newestLost({
    known: stateAt(0),
    stored: { ...first, state: stateAt(0) },
    addrs: ["peer"],
    holder: "fresh",
    isMember: false,
    onOtherDatabase: () => Promise.reject(new Error("another database")),
    suspectIn: (evidence) => new Suspects(100).observe(evidence, 0),
    ...options,
  }, (_, request) => {
    requests.push(request);
    return Promise.resolve(response && { ...stateAt(5), hasJoined: true, ...response });
  });
  return lost && lost.version - first.state.version;
}

describe("a candidate's survey of its peers", () => {
  it("takes the state of a peer that proves its database, or is exempt", async () => {
    const requests = [];
    assertEquals(
      [
        await survey({ proof: "fresh" }, {}, requests),
        await survey({}, { isMember: true }, requests),
      ],
      [5, 5],
    );
    assertEquals([requests[0].peer, requests[2].peer], [undefined, peer.id]);
  });

  it("ends for a new process if a member uses another database, or cannot tell yet", async () => {
    await assertRejects(() => survey({ proof: "other" }), Error, "another database");
    const timedOut = { suspectIn: () => undefined };
    await assertRejects(
      () => survey({ proof: null }, timedOut),
      Error,
      "cannot reach its database",
    );
  });

  const [other, slow, same] = ["other", null, "fresh"].map((proof) => ({ ...stateAt(0), proof }));
  const silent = undefined;
  for (
    const [name, ...steps] of [
      ["does not wait for a member that never responded", [0, silent, "starts"]],
      [
        "waits for a member on another database that falls silent",
        [0, other, "refused"],
        [50, other, "refused"],
        [149, silent, "waits"],
        [150, silent, "starts"],
      ],
      [
        "waits a limited time for a member with a slow database",
        [10, slow, "waits"],
        [50, silent, "waits"],
        [109, slow, "waits"],
        [110, slow, "starts"],
        [120, slow, "starts"],
      ],
      [
        "stops waiting once the member proves its database",
        [0, other, "refused"],
        [1, same, "starts"],
        [2, silent, "starts"],
      ],
      [
        "stops waiting once another process has the address",
        [0, slow, "waits"],
        [1, {
          ...slow,
          hasJoined: false,
        }, "starts"],
        [2, { ...slow, cluster: "unrelated" }, "starts"],
      ],
    ]
  ) {
    it(name, async () => {
      const suspects = new Suspects(100);
      const outcomes = { "another database": "refused", "peer runs this cluster": "waits" };
      for (const [nowMs, response, expected] of steps) {
        const suspectIn = (evidence) => suspects.observe(evidence, nowMs);
        const outcome = await survey(response, { suspectIn })
          .then(() => "starts", ({ message }) => outcomes[message.split(",")[0]]);
        assertEquals(outcome, expected, `at ${nowMs} ms`);
      }
    });
  }

  it("lets no unproven peer hold up a member, or replace its state", async () => {
    for (const proof of ["other", "", null]) {
      assertEquals(await survey({ proof }, { isMember: true }), undefined);
      assertEquals(await survey({ proof }, { isMember: true, known: stateAt(1, []) }), 1);
    }
  });

  it("ignores a process on another database that would get no calls", async () => {
    const stored = { ...first, state: stateAt(0, [{ ...peer, session: undefined }]) };
    assertEquals(await survey({ proof: "other" }, { stored }), undefined);
    assertEquals(await survey({ proof: "other", hasJoined: false }), undefined);
  });
});
