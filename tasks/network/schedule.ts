/** The syntax of schedules, which README.md describes. @module */
import { parseArgs } from "node:util";

/** The host of etcd or PostgreSQL. */
export const DATABASE = "y";
/** The host of the client. */
export const CLIENT = "z";
/** Members are named in the order in which they are added. */
export const MEMBER_NAMES = "abcdefghij";
/** The leader, then the followers. */
export const ROLES = "LFGHI";

/** The options of one schedule, for `parseArgs`. */
export const SCHEDULE_FLAGS = {
  kind: { type: "string", default: "cluster" },
  members: { type: "string", default: "node,bun,deno" },
  coordination: { type: "string", default: "raft" },
  client: { type: "string" },
  dir: { type: "boolean" },
  persist: { type: "boolean" },
  tls: { type: "boolean" },
  thread: { type: "boolean" },
  "stale-reads": { type: "boolean" },
  lease: { type: "string" },
  preset: { type: "string" },
  delay: { type: "string", default: "0" },
  rate: { type: "string", default: "15" },
} as const;

/** The parsed options of a schedule. */
export type Setup = ReturnType<typeof parseArgs<{ options: typeof SCHEDULE_FLAGS }>>["values"];

const NUMBER = String.raw`\d+(\.\d+)?`;
const RUNTIME = String.raw`(node|bun|deno)\+?`;
const HOSTS = String.raw`(\*|[${MEMBER_NAMES}${ROLES}${DATABASE}${CLIENT}]+)`;

const FLAG_SYNTAX = {
  kind: "cluster|raft|node",
  members: `${RUNTIME}(,${RUNTIME}){0,9}`,
  coordination: "raft|etcd|postgres",
  client: "node|bun|deno",
  lease: NUMBER,
  delay: NUMBER,
  rate: String.raw`[1-9]\d*`,
};

const STEP_SYNTAX = {
  cut: "HOSTS [HOSTS]",
  drop: "HOSTS HOSTS",
  nodial: "HOSTS HOSTS",
  block: "HOSTS HOSTS",
  loss: "HOSTS NUMBER",
  mtu: "HOSTS NUMBER",
  forget: "HOSTS [NUMBER]",
  reset: "HOSTS",
  heal: "",
  stop: "HOSTS",
  cont: "HOSTS",
  term: "HOSTS",
  kill: "HOSTS",
  off: "HOSTS",
  move: "HOSTS",
  start: "[HOSTS]",
  add: "RUNTIME",
  wait: "NUMBER",
  quiet: "NUMBER",
  large: "NUMBER",
  settle: "[NUMBER] [NUMBER]",
  avoid: "HOSTS NUMBER unready|named",
  fill: "HOSTS NUMBER NUMBER [NUMBER]",
  tcp: "HOSTS HOSTS NUMBER",
  transferred: "NUMBER",
  sockets: "HOSTS",
};

/** The name of a step. */
export type Verb = keyof typeof STEP_SYNTAX;

/** A setup and its steps. */
export interface Schedule {
  readonly setup: Setup;
  readonly steps: readonly (readonly [Verb, ...string[]])[];
}

/** Parses `[OPTIONS] STEP; STEP; …`. @throws {TypeError} If it is malformed. */
export function parseSchedule(text: string): Schedule {
  const { values: setup, positionals } = parseArgs({
    args: text.trim().split(/\s+/),
    options: SCHEDULE_FLAGS,
    allowPositionals: true,
  });
  for (const [flag, syntax] of Object.entries(FLAG_SYNTAX)) {
    const value = setup[flag as keyof typeof FLAG_SYNTAX];
    if (value === undefined || new RegExp(`^(${syntax})$`).test(value)) continue;
    throw new TypeError(`--${flag} must match ${syntax}: current value is ${value}`);
  }
  if (setup.tls && (setup.kind !== "cluster" || setup.members.includes("+"))) {
    throw new TypeError("--tls needs members of a Cluster that are not mounted");
  }
  const steps = positionals.join(" ").split(";").map((step) => step.trim()).filter(Boolean);
  return { setup, steps: steps.map(parseStep) };
}

function parseStep(step: string): [Verb, ...string[]] {
  const [verb, ...args] = step.split(" ") as [Verb, ...string[]];
  if (!Object.hasOwn(STEP_SYNTAX, verb)) {
    throw new TypeError(`'${verb}' is no step or named schedule`);
  }
  const patterns: Record<string, string> = { HOSTS, NUMBER, RUNTIME };
  const syntax = STEP_SYNTAX[verb].replace(
    /(\[?)([\w|]+)\]? ?/g,
    (_, optional, word) => `( (${patterns[word] ?? word}))${optional && "?"}`,
  );
  if (new RegExp(`^${verb}${syntax}$`).test(step)) return [verb, ...args];
  throw new TypeError(`'${step}' must have the form '${verb} ${STEP_SYNTAX[verb]}'`);
}
