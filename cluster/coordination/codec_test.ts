// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { ANNOUNCEMENT, COMMAND, IDENTITY, MESSAGES, STATE } from "./codec.ts";
import { randomHistory } from "./core/_harness.ts";

const PROFILE = { "hasAppData/copies": true, metadata: { copies: "1", hasAppData: "for-good" } };
const REPLICAS = [{ member: "a~1", "addedVersion/added": 1 }];
const VERSIONED = { "version/number": 2 };
const A_STATE = {
  "baseVersion/base": 1,
  version: 2,
  "rebootstrapped/anew": true,
  "deduplication/writers": [["a", 1]],
  members: [
    { ...PROFILE, session: { number: 1, "processId/start": "p" }, leaving: "permanently/for-good" },
    { "lastProcessId/lastStart": "p", leaving: "temporarily/returns" },
  ],
  partitions: [{
    ...VERSIONED,
    "inSync/synced": REPLICAS,
    "lagging/behind": REPLICAS,
    leader: { "epoch/token": 3 },
    "nextLeader/next": "a~1",
    "hasData/data": true,
    "lossVersion/lost": 4,
    "storeGeneration/stored": 5,
    "minInSync/floor": 2,
    "recovering/doubt": true,
    "recoveryVersion/chosen": 6,
    "persistedGeneration/persisted": 7,
  }],
  rebalance: VERSIONED,
  settings: [VERSIONED],
  revocations: [VERSIONED],
  restore: { hasData: true },
};
const BATCHED = [
  { type: "markInSync/copied", "replicas/copies": [[0, 1]], "expectedVersion/on": 1 },
  { type: "release", "epochs/tokens": [[0, 1]] },
  { type: "store", "epoch/token": 1 },
  { type: "storeMany", "epochs/tokens": [[0, 1]] },
];
const COMMANDS = [
  ...BATCHED,
  { type: "batch", commands: BATCHED },
  { type: "bootstrap/found", "baseVersion/base": 1 },
  { type: "join", profile: PROFILE },
  { type: "update", profile: PROFILE },
  { type: "open", "processId/start": "p", profile: PROFILE },
  { type: "set", "expectedVersion/on": 1 },
  { type: "persisted", "epochs/tokens": [[0, 1]] },
  {
    type: "assign",
    "allowsLeaders/calm": true,
    "endsRebalance/settled": true,
    changes: [{
      "expectedVersion/on": 1,
      "inSync/synced": ["a~1"],
      "lagging/behind": [],
      "nextLeader/next": null,
      lost: true,
      "recovered/chosen": true,
      "unreachable/silent": true,
      "replicaLost/gone": true,
    }],
  },
];
const TO_CONTROLLER = [
  { type: "join", profile: PROFILE },
  { type: "renew", "processId/start": "p", unreachable: [], profile: PROFILE },
  { type: "depart/bye" },
  ...COMMANDS.map((command) => ({ type: "command", command })),
];
const MEMBER = { "incarnation/life": 1, "formerCluster/only": "c.1" };
const HELLO = {
  type: "hello",
  hello: {
    ...MEMBER,
    "processId/start": "p",
    "probers/askers": [],
    "isRequesterMember/knowsYou": true,
    cluster: { "hasLeader/works": true },
  },
};

/** `a/b` is `a` in the code, and `b` in the formats of releases 0.1.0 to 0.3.0. */
const VECTORS = [
  [STATE, A_STATE],
  [IDENTITY, { ...MEMBER, state: A_STATE }],
  [ANNOUNCEMENT, { ...PROFILE, "completeReplicas/whole": "f" }],
  ...COMMANDS.map((command) => [COMMAND, command]),
  ...[
    HELLO,
    ...TO_CONTROLLER,
    ...TO_CONTROLLER.map((request) => ({ type: "controller", "request/question": request })),
    { type: "member", "request/question": { type: "replicas/copies", "epoch/reign": 1 } },
    { type: "member", "request/question": { topic: "jobs", question: { epoch: 1 } } },
  ].map((request) => [MESSAGES.request, request]),
  ...[
    [{ type: "hello" }, HELLO],
    [{ type: "state" }, A_STATE],
    [{ type: "controller" }, { type: "older", "incarnation/life": 1 }],
    [{ type: "member", request: { type: "replicas" } }, [{
      "replicaId/copy": "a~1#1",
      "hasAppData/isCarried": true,
    }]],
    [{ type: "member", request: { topic: "jobs" } }, { type: "older", incarnation: 1 }],
    [null, null],
  ].map(([request, response]) => [MESSAGES.responseTo(request), response]),
].map(([codec, both]) => {
  const side = (which) => JSON.stringify(both).replace(/(\w+)\/([\w-]+)/g, which);
  return { codec, standard: side("$1"), stored: side("$2") };
});

describe("the control plane's codec", () => {
  it("writes and reads the names of earlier releases, in the same order", () => {
    for (const { codec, standard, stored } of VECTORS) {
      assertEquals(JSON.stringify(codec.encode(JSON.parse(standard))), stored);
      assertEquals(JSON.stringify(codec.decode(JSON.parse(stored))), standard);
    }
  });

  it("round-trips the commands and states of any history, and stores no standard name", async () => {
    const standard = /"(inSync|lagging|epochs?|minInSync|recovering|\w+(Version|Generation|Id))"/;
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        for (const { command, state } of randomHistory(seed)) {
          for (const [codec, value] of [[COMMAND, command], [STATE, state]]) {
            const stored = JSON.stringify(codec.encode(value));
            assert(!standard.test(stored), stored);
            assertEquals(JSON.stringify(codec.decode(JSON.parse(stored))), JSON.stringify(value));
          }
        }
      }),
      { numRuns: 5 },
    );
  });

  it("writes back malformed input as it came, without throwing or modifying it", async () => {
    const names = VECTORS.flatMap(({ standard, stored }) => (standard + stored).match(/[\w-]+/g));
    const name = fc.oneof(
      fc.constantFrom(...new Set(names)),
      fc.constantFrom("__proto__", "constructor"),
    );
    const junk = fc.oneof(name, fc.jsonValue({ maxDepth: 2 }));
    await fc.assert(
      fc.property(
        fc.constantFrom(...VECTORS),
        fc.nat(),
        name,
        junk,
        fc.boolean(),
        ({ codec, stored }, at, key, value, adds) => {
          let skip = at % stored.split(":").length;
          const input = JSON.parse(
            stored,
            (_, part) => skip-- !== 0 ? part : adds ? { ...part, [key]: value } : value,
          );
          const text = JSON.stringify(input);
          assertEquals(JSON.stringify(codec.encode(codec.decode(input))), text);
          assertEquals(JSON.stringify(input), text);
        },
      ),
      { numRuns: 1_000 },
    );
  });

  it("does not accept a standard name in place of the stored one", () => {
    assertEquals(COMMAND.decode({ type: "store", token: 1, epoch: 2 }).epoch, 1);
  });
});
