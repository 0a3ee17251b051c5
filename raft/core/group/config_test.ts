// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import {
  ConfigDecodeError,
  configProblem,
  decodeConfig,
  emptyConfig,
  encodeConfig,
  isJoint,
  membersOf,
} from "./config.ts";
import { changedConfig, ConfigHistory } from "./config_change.ts";
import type { ConfigChange, MemberChange } from "../contract.ts";
import type { ClusterConfig, NodeId } from "../entry.ts";

const names = ["a", "b", "c", "d", "e", "ü", "😀"];

/** Formats a configuration as `voters/outgoing/learners/next`, with `*` for `autoLeave`. */
function brief(config: ClusterConfig): string {
  const lists = [config.voters, config.votersOutgoing, config.learners, config.learnersNext];
  return lists.map((list) => list.join(" ")).join("/") + (config.autoLeave ? "*" : "");
}

function configOf(voters: readonly NodeId[], learners: readonly NodeId[] = []): ClusterConfig {
  return {
    ...emptyConfig,
    voters,
    learners,
    addresses: [...voters, ...learners].sort().map((id) => [id, `${id}:1`]),
  };
}

/** Parses `+a` (add voter), `~a` (add learner) and `-a` (remove). */
function parseChange(
  text: string,
  transition: "auto" | "joint" | "explicit" = "auto",
): ConfigChange {
  return {
    type: "change",
    transition,
    changes: text.split(" ").filter((part) => part !== "").map((part): MemberChange => {
      const id = part.slice(1);
      if (part[0] === "-") return { type: "remove", id };
      return { type: part[0] === "+" ? "addVoter" : "addLearner", id, address: `${id}:2` };
    }),
  };
}

function after(config: ClusterConfig, ...changes: ConfigChange[]): string {
  for (const change of changes) {
    const result = changedConfig(config, change);
    if (!result.ok) return `illegal: ${result.detail}`;
    config = result.config;
  }
  return brief(config);
}

const change = fc.record({
  text: fc.array(
    fc.tuple(fc.constantFrom("+", "~", "-"), fc.constantFrom(...names)).map((parts) =>
      parts.join("")
    ),
    { minLength: 1, maxLength: 5 },
  ).map((parts) => parts.join(" ")),
  transition: fc.constantFrom("auto" as const, "joint" as const, "explicit" as const),
}).map(({ text, transition }) => parseChange(text, transition));
const leave: ConfigChange = { type: "leaveJoint" };
const walk = fc.array(fc.oneof(change, fc.constant(leave)), { maxLength: 12 });
const initialConfigs = fc.subarray(names, { minLength: 1 }).map((list) =>
  configOf([...list].sort())
);

/** Yields each valid transition. */
function* transitions(start: ClusterConfig, changes: readonly ConfigChange[]) {
  let before = start;
  for (const change of changes) {
    const result = changedConfig(before, change);
    if (!result.ok) continue;
    yield { before, change, after: result.config };
    before = result.config;
  }
}

describe("changedConfig()", () => {
  const abc = configOf(["a", "b", "c"]);

  it("applies simple changes", () => {
    const table: [string, string][] = [
      ["+d", "a b c d///"],
      ["-c", "a b///"],
      ["~c", "a b//c/"],
      ["~d", "a b c//d/"],
      ["+a", "a b c///"],
      ["~d ~e", "a b c//d e/"],
      ["-d", "a b c///"],
      ["+d -d", "a b c///"],
      ["-a +a", "a b c///"],
    ];
    for (const [text, expected] of table) {
      assertEquals(after(abc, parseChange(text)), expected, text);
    }
  });

  it("enters a joint configuration when several voters change", () => {
    const table: [string, string][] = [
      ["+d -a", "b c d/a b c//*"],
      ["+d +e", "a b c d e/a b c//*"],
      ["-a -b", "c/a b c//*"],
      ["~a ~b", "c/a b c//a b*"],
      ["~a +d ~e", "b c d/a b c/e/a*"],
    ];
    for (const [text, expected] of table) {
      assertEquals(after(abc, parseChange(text)), expected, text);
    }
    assertEquals(after(abc, parseChange("+d", "joint")), "a b c d/a b c//*");
    assertEquals(after(abc, parseChange("~d", "explicit")), "a b c/a b c/d/");
  });

  it("keeps a demoted voter in learnersNext while joint", () => {
    assertEquals(after(abc, parseChange("~a +d", "explicit")), "b c d/a b c//a");
    assertEquals(after(abc, parseChange("~a +d", "explicit"), leave), "b c d//a/");
    assertEquals(after(abc, parseChange("~a +a +d", "explicit"), leave), "a b c d///");
    assertEquals(after(abc, parseChange("-a +d", "explicit"), leave), "b c d///");
  });

  it("rejects invalid changes", () => {
    const one = configOf(["a"], ["l"]);
    const table: [ClusterConfig, ConfigChange[]][] = [
      [one, [parseChange("-a")]],
      [one, [parseChange("~a")]],
      [one, [parseChange("-a", "joint")]],
      [one, [parseChange("")]],
      [one, [leave]],
      [abc, [parseChange("+d +e"), parseChange("+d")]],
      [abc, [parseChange("+d +e"), leave, leave]],
      [emptyConfig, [parseChange("+a +b")]],
      [emptyConfig, [parseChange("+a", "joint")]],
      [abc, [parseChange(`+${"x".repeat(256)}`)]],
    ];
    for (const [config, changes] of table) {
      assert(after(config, ...changes).startsWith("illegal: "), after(config, ...changes));
    }
  });

  it("keeps an outgoing voter's address while joint, and updates a member's address", () => {
    const joint = changedConfig(abc, parseChange("-a +d", "explicit"));
    assert(joint.ok);
    assertEquals(joint.config.addresses.map(([id]) => id), ["a", "b", "c", "d"]);
    const left = changedConfig(joint.config, leave);
    assert(left.ok);
    assertEquals(left.config.addresses, [["b", "b:1"], ["c", "c:1"], ["d", "d:2"]]);
    const moved = changedConfig(abc, parseChange("+a"));
    assert(moved.ok);
    assertEquals(moved.config.addresses[0], ["a", "a:2"]);
  });

  it("produces only valid configurations", async () => {
    await fc.assert(fc.property(initialConfigs, walk, (start, changes) => {
      for (const { after } of transitions(start, changes)) {
        assertEquals(configProblem(after), undefined);
      }
    }));
  });

  it("keeps the quorums of consecutive configurations overlapping", async () => {
    const majorities = (voters: readonly NodeId[]) =>
      [...Array(1 << voters.length).keys()]
        .map((bits) => voters.filter((_, i) => bits & (1 << i)))
        .filter((some) => some.length * 2 > voters.length);
    const decide = (config: ClusterConfig) => {
      const incoming = majorities(config.voters);
      if (!isJoint(config)) return incoming;
      return incoming.flatMap((half) =>
        majorities(config.votersOutgoing).map((other) => [...half, ...other])
      );
    };
    await fc.assert(
      fc.property(
        fc.subarray(names.slice(0, 4), { minLength: 1 }).map((list) => configOf([...list].sort())),
        walk,
        (start, changes) => {
          for (const { before, after } of transitions(start, changes)) {
            if (membersOf(after).length > 5) return;
            for (const a of decide(before)) {
              for (const b of decide(after)) {
                assert(a.some((id) => b.includes(id)), `${brief(before)} → ${brief(after)}`);
              }
            }
          }
        },
      ),
      { numRuns: 40 },
    );
  });

  it("reaches the same configuration with every transition mode", async () => {
    await fc.assert(fc.property(initialConfigs, change, (start, requested) => {
      if (requested.type !== "change") return;
      const outcome = (transition: "auto" | "joint" | "explicit") => {
        const entered = changedConfig(start, { ...requested, transition });
        if (!entered.ok) return undefined;
        const config = entered.config;
        if (!isJoint(config)) return config;
        const left = changedConfig(config, leave);
        return left.ok ? left.config : undefined;
      };
      assertEquals(outcome("auto"), outcome("joint"));
      assertEquals(outcome("explicit"), outcome("joint"));
    }));
  });
});

describe("the configuration encoding", () => {
  it("matches the test vector", () => {
    const config = changedConfig(configOf(["a", "b"]), parseChange("+c ~a"));
    assert(config.ok);
    assertEquals(
      [...encodeConfig(config.config)],
      [
        [1, 1, 3, 0],
        [1, 97, 3, 0, 97, 58, 50, 2 + 8],
        [1, 98, 3, 0, 98, 58, 49, 1 + 2],
        [1, 99, 3, 0, 99, 58, 50, 1],
      ].flat(),
    );
    assertEquals([...encodeConfig(emptyConfig)], [1, 0, 0, 0]);
  });

  it("round-trips", async () => {
    await fc.assert(fc.property(initialConfigs, walk, (start, changes) => {
      for (const { after } of transitions(start, changes)) {
        assertEquals(decodeConfig(encodeConfig(after)), after);
      }
    }));
  });

  it("accepts only canonical bytes", async () => {
    const valid = changedConfig(configOf(["a", "b", "c"]), parseChange("+d ~a ~e"));
    assert(valid.ok);
    const bytes = encodeConfig(valid.config);
    let decoded = 0;
    const check = (mutant: Uint8Array) => {
      let config: ClusterConfig;
      try {
        config = decodeConfig(mutant);
      } catch (error) {
        assert(error instanceof ConfigDecodeError, `${error}`);
        return;
      }
      decoded++;
      assertEquals(encodeConfig(config), mutant);
    };
    for (let at = 0; at < bytes.length; at++) {
      for (let bit = 0; bit < 8; bit++) {
        const mutant = bytes.slice();
        mutant[at]! ^= 1 << bit;
        check(mutant);
      }
      assertThrows(() => decodeConfig(bytes.subarray(0, at)), ConfigDecodeError);
    }
    assertThrows(() => decodeConfig(new Uint8Array([...bytes, 0])), ConfigDecodeError, "trail");
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 40 }), check));
    assert(decoded > 0);
  });

  it("rejects invalid configurations", () => {
    const table: Partial<ClusterConfig>[] = [
      { voters: ["b", "a"] },
      { voters: ["a", "a"] },
      { voters: [""] },
      { voters: ["\ud800"] },
      { learners: ["a"] },
      { learnersNext: ["a"] },
      { autoLeave: true },
      { addresses: [] },
      { addresses: [["b", "x"]] },
    ];
    for (const part of table) {
      assertThrows(() => encodeConfig({ ...configOf(["a"]), ...part }), TypeError);
    }
  });
});

describe("ConfigHistory", () => {
  const configs = ["a", "b", "c", "d"].map((id) => configOf([id]));

  it("returns the configuration at each index, and rolls back on truncation", () => {
    const history = new ConfigHistory({ index: 1, config: configs[0]! });
    history.push({ index: 5, config: configs[1]! });
    history.push({ index: 8, config: configs[2]! });
    const at = (index: number) => history.at(index).config.voters[0];
    assertEquals([1, 4, 5, 7, 8, 99].map(at), ["a", "a", "b", "b", "c", "c"]);
    history.truncate(8);
    assertEquals(history.latest.index, 5);
    history.compact(6);
    assertEquals(at(1), "b");
    history.truncate(1);
    assertEquals(history.latest.config.voters, ["b"], "the base configuration remains");
    history.reset({ index: 20, config: configs[3]! });
    assertEquals(at(30), "d");
  });
});
