/**
 * Custom lint rules.
 *
 * `purity/core` forbids clocks, randomness, timers, `await`, logging, `node:*` and imports of I/O
 * modules in `shard/`, `gossip/`, `placement/`, `kit/pure/` and every folder named `core`. Tests
 * and harnesses are exempt.
 *
 * `purity/quiet` requires published files to use the logger instead of the console.
 *
 * `purity/assert` requires them to assert with `kit/pure/assert.ts`, whose failures the simulator
 * and a member's health see.
 *
 * `purity/timing` forbids them to multiply or divide a member's lease outside `timing.ts`.
 *
 * `purity/property` requires tests to await `fc.assert()`, or they would end before it fails.
 */

const TEST = "(?!.*(_test|_bench|_harness\\w*|_conformance)\\.ts$)[^]*\\.ts$";
const PURE = new RegExp(`(^|/)(shard|(?<!coordination/)gossip|placement|core|kit/pure)/${TEST}`);
const PUBLISHED = new RegExp(
  `(^|/)(kit|shard|gossip|raft|cluster|membership|transport|memconn|advertise|discovery|metrics|client|migrate|objects|dashboard|adapters)/${TEST}`,
);
const CLI = new RegExp(`(^|/)cli/${TEST}`);
const ASSERTION_MODULES = /^(jsr:)?@std\/assert|^(node:)?assert(\/|$)/;
const EDGES =
  /(^|\/)(membership|transport|memconn|advertise|discovery|metrics|cluster(?!\/store\/core\/)|etcd|postgres|store(?!\/core\/)|jobs|client|migrate|cli|dashboard(?!\/core\/)|objects|driver|engine|api|caller|worker|member)\/|(^|\/)kit\/(?!pure\/)/;
const GLOBALS = new Set([
  "Date",
  "performance",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "console",
  "crypto",
  "fetch",
  "process",
  "Deno",
  "Bun",
  // Would give access to all of the above.
  "globalThis",
  "global",
  "window",
]);

const LEASE = /(lease|granted|configured|extended)_?ms$/i;
/** A client's lock has a lease of its own. */
const SCALES_LEASES = /\/(coordination\/core\/timing|jobs\/client\/leased_lock)\.ts$/;

const NOT_SHIPPED = /\/(links|tasks|interop|bench|testdata)\//;

/** Paths are matched relative to the project, so that its parent folders' names do not matter. */
const root = decodeURIComponent(new URL("..", import.meta.url).pathname);

function pathOf({ filename }: Deno.lint.RuleContext): string {
  return filename.startsWith(root) ? filename.slice(root.length - 1) : filename;
}

function isPure(context: Deno.lint.RuleContext): boolean {
  return PURE.test(pathOf(context)) && !NOT_SHIPPED.test(pathOf(context));
}

const plugin: Deno.lint.Plugin = {
  name: "purity",
  rules: {
    core: {
      create(context) {
        if (!isPure(context)) return {};
        const source = (node: { source: { value?: unknown } | null }) => {
          if (node.source === null) return;
          const from = node.source.value;
          if (typeof from !== "string") {
            context.report({
              node: node as never,
              message: "A core cannot import what it computes",
            });
            return;
          }
          if (from.startsWith("node:")) {
            context.report({ node: node as never, message: `A core cannot import ${from}` });
          }
          if (EDGES.test(from)) {
            context.report({
              node: node as never,
              message: `A core cannot import the edge ${from}`,
            });
          }
        };
        return {
          ImportDeclaration: source as never,
          ExportNamedDeclaration: source as never,
          ExportAllDeclaration: source as never,
          ImportExpression: source as never,
          "ForOfStatement[await=true]"(node: Deno.lint.Node) {
            context.report({ node, message: "A core cannot await" });
          },
          AwaitExpression(node) {
            context.report({ node, message: "A core cannot await" });
          },
          "Identifier[name='Math']"(node: Deno.lint.Identifier) {
            const { parent } = node;
            const named = parent.type === "MemberExpression" && parent.object === node &&
              !parent.computed && parent.property.type === "Identifier" &&
              parent.property.name !== "random";
            const property = parent.type === "MemberExpression" && parent.property === node;
            const key = "key" in parent && parent.key === node;
            if (named || property || key) return;
            context.report({ node, message: "A core takes its randomness as a parameter" });
          },
          Identifier(node) {
            if (!GLOBALS.has(node.name)) return;
            const parent = node.parent as {
              type: string;
              property?: unknown;
              computed?: boolean;
              key?: unknown;
            };
            if (
              parent.type === "MemberExpression" && parent.property === node && !parent.computed
            ) return;
            if ("key" in parent && parent.key === node) return;
            context.report({ node, message: `A core cannot use the global ${node.name}` });
          },
          "FunctionDeclaration[async=true], FunctionExpression[async=true], ArrowFunctionExpression[async=true]"(
            node: Deno.lint.Node,
          ) {
            context.report({ node, message: "A core cannot be async" });
          },
        };
      },
    },
    quiet: {
      create(context) {
        if (!PUBLISHED.test(pathOf(context)) || NOT_SHIPPED.test(pathOf(context))) return {};
        return {
          "MemberExpression[object.name='console']"(node) {
            context.report({ node, message: "A library does not write to the console" });
          },
        };
      },
    },
    timing: {
      create(context) {
        const path = pathOf(context);
        const isShipped = (PUBLISHED.test(path) || CLI.test(path)) && !NOT_SHIPPED.test(path);
        if (!isShipped || SCALES_LEASES.test(path) || /\/sim\//.test(path)) return {};
        const check = (node: Deno.lint.BinaryExpression | Deno.lint.AssignmentExpression) => {
          if (!/^[*/]=?$/.test(node.operator)) return;
          const names = context.sourceCode.getText(node).split(/\W+/);
          if (!names.some((name) => LEASE.test(name))) return;
          context.report({
            node,
            message: "Name this interval in cluster/coordination/core/timing.ts",
          });
        };
        return { BinaryExpression: check, AssignmentExpression: check };
      },
    },
    property: {
      create(context) {
        return {
          "CallExpression[callee.object.name='fc'][callee.property.name='assert']"(
            node: Deno.lint.CallExpression,
          ) {
            if (node.parent.type === "AwaitExpression") return;
            context.report({ node, message: "Await the result of fc.assert()" });
          },
        };
      },
    },
    assert: {
      create(context) {
        const path = pathOf(context);
        const isShipped = (PUBLISHED.test(path) || CLI.test(path)) && !NOT_SHIPPED.test(path);
        if (!isShipped || path.endsWith("/kit/pure/assert.ts")) return {};
        const source = (node: { source: { value?: unknown } | null }) => {
          if (!ASSERTION_MODULES.test(String(node.source?.value))) return;
          context.report({ node: node as never, message: "Use assert from kit/pure/assert.ts" });
        };
        return {
          ImportDeclaration: source as never,
          ExportNamedDeclaration: source as never,
          ExportAllDeclaration: source as never,
          ImportExpression: source as never,
        };
      },
    },
  },
};

export default plugin;
