// @ts-nocheck: test code
/**
 * Runs the workloads, and prints what is wrong with each blank instance. It needs V8's
 * `--allow-natives-syntax`. Breakpoints that never pause show it the classes, many of which are not
 * exported, and their real instances.
 */
import { Session } from "node:inspector/promises";
import process from "node:process";
import { getHeapSnapshot } from "node:v8";
import { json } from "node:stream/consumers";
import { blankOf } from "../../kit/pure/blank.ts";

/** Every key and value contains this. */
const USER_DATA = "user-data";

const haveSameShape = new Function("a", "b", "return %HaveSameMap(a, b)");
const session = new Session();
session.connect();
await session.post("Debugger.enable");

/** Calls `observe` with an expression that is evaluated at the start of each call of `target`. */
async function onCall(target, expression, observe) {
  const id = (globalThis.observed ??= []).push({ target, observe }) - 1;
  const { result } = await session.post("Runtime.evaluate", {
    expression: `observed[${id}].target`,
  });
  await session.post("Debugger.setBreakpointOnFunctionCall", {
    objectId: result.objectId,
    condition: `void observed[${id}].observe(${expression})`,
  });
}

const types = [];
await onCall(blankOf, "arguments[0]", (type) => types.push(type));
const { startHosts, WORKLOADS } = await import("./_harness_workloads.ts");
const hosts = Object.entries(await startHosts());
const calls = Object.entries(WORKLOADS).flatMap(([kind, prepare]) =>
  hosts.map(([name, host]) => prepare(host, `${kind}-${name}`))
);
const run = (round) => Promise.all(calls.map((call, i) => call(`${USER_DATA} ${round} ${i}`)));
await run(0); // some modules load at their first use

const kept = types.map(({ name }) => name).sort().join(" ");

// The controls show that each check can fail.
class Widened {
  static blank = blankOf(this);
  #timeMs = 0;
  set(timeMs) {
    return this.#timeMs = timeMs;
  }
}
class Extended {
  static blank = blankOf(this);
}
class Retaining {
  static blank = blankOf(this);
  #values = new Map();
  add(key) {
    this.#values.set(0, { key });
  }
}
calls.push((key) => {
  new Widened().set(0.5);
  new Extended().key = key;
  new Retaining();
  Retaining.blank.add(key);
});

const latest = new Map();
for (const type of types) await onCall(type, "this", (instance) => latest.set(type, instance));
for (let round = 1; round <= 2; round++) await run(round);
await session.post("Debugger.disable");

const problems = [];
for (const type of types) {
  if (!latest.has(type)) problems.push(`${type.name} is not used`);
  else if (!haveSameShape(type.blank, latest.get(type))) {
    problems.push(`${type.name} has another shape`);
  }
}
for (const name of await holdersOfUserData()) problems.push(`${name} holds user data`);
process.stdout.write(`${JSON.stringify({ kept, problems })}\n`, () => process.exit());

/** Follows the fields of each blank, private ones too, but no prototypes and no functions. */
async function holdersOfUserData() {
  const { snapshot: { meta }, nodes, edges, strings } = await json(getHeapSnapshot());
  const [nodeSize, edgeSize] = [meta.node_fields.length, meta.edge_fields.length];
  const field = (node, name) => nodes[node + meta.node_fields.indexOf(name)];
  const kindOf = (node) => meta.node_types[0][field(node, "type")];
  const nameOf = (node) => strings[field(node, "name")];
  const firstEdges = new Map();
  for (let node = 0, edge = 0; node < nodes.length; node += nodeSize) {
    firstEdges.set(node, edge);
    edge += field(node, "edge_count") * edgeSize;
  }
  const edgesOf = (node) =>
    Array.from({ length: field(node, "edge_count") }, (_, i) => {
      const at = firstEdges.get(node) + i * edgeSize;
      const isIndex = ["element", "hidden"].includes(meta.edge_types[0][edges[at]]);
      return { name: isIndex ? "" : strings[edges[at + 1]], to: edges[at + 2] };
    });
  const blanks = [...firstEdges.keys()].filter((node) => kindOf(node) === "closure")
    .flatMap(edgesOf).filter(({ name }) => name === "blank").map(({ to }) => to);
  return blanks.filter((blank) => {
    const reached = new Set([blank]);
    for (const node of reached) {
      if (kindOf(node).includes("string") && nameOf(node).includes(USER_DATA)) return true;
      for (const { name, to } of edgesOf(node)) {
        const isShared = name === "__proto__" || kindOf(to) === "closure" ||
          /^system \/ (Context|Map)/.test(nameOf(to));
        if (!isShared) reached.add(to);
      }
    }
    return false;
  }).map(nameOf);
}
