/**
 * The definitions of all commands and options, from which parsing, help and completion are derived.
 *
 * @module
 */

/** The name of the package's `bin`. */
export const PROGRAM = "ck-cluster";

/** `value` names what follows the option; without it the option is a switch. */
export interface Option {
  readonly value?: string;
  readonly help: string;
}

/** By name. */
export const OPTIONS: Readonly<Record<string, Option>> = {
  url: { value: "URL", help: "a member's api(), or its host:port; several with commas" },
  json: { help: "JSON for programs, one line for each result" },
  timeout: { value: "SECONDS", help: "give up after this time" },
  dir: { value: "PATH", help: "where up keeps secret and ports (default .cluster)" },
  ca: { value: "PATH", help: "the authority that signed the members' certificates" },
  cert: { value: "PATH", help: "your certificate, where members ask for one" },
  key: { value: "PATH", help: "its private key" },
  "secret-file": {
    value: "PATH",
    help: "holds the secret (default CK_SECRET, or that of up)",
  },
  encryption: { value: "MODE", help: "required, preferred or off (default CK_ENCRYPTION)" },
  members: { value: "N", help: "how many, 1 to 26 (default 3)" },
  port: { value: "N", help: "of the first, the others follow; 0: free ones (default 7946)" },
  "app-port": { value: "N", help: "the PORT of the first copy (default: free ones from 3000)" },
  wait: { help: "wait until the cluster is healthy" },
  count: { value: "N", help: "exit after N updates" },
  drain: { value: "NAME", help: "as if this member were drained; may be repeated" },
  add: { value: "NAME[@ZONE]", help: "as if this member joined; may be repeated" },
  prefix: { value: "TEXT", help: "only names or keys that begin with this" },
  only: { value: "KEY", help: "only this key" },
  type: { value: "WHICH", help: "store, lists or sets, if several have the name" },
  limit: { value: "N", help: "at most this many" },
  all: { help: "every failed task of the queue" },
  partial: { help: "use what precedes the damage in a damaged file" },
  yes: { help: "do not ask" },
  help: { help: "show this" },
};

/** One command. */
export interface Command {
  readonly help: string;
  /** Names the arguments that it needs, separated by spaces. */
  readonly argument?: string;
  /** Describes arguments that it takes in any number. */
  readonly rest?: string;
  readonly options: readonly string[];
}

const REMOTE_OPTIONS = ["secret-file", "url", "json", "timeout", "dir", "ca", "cert", "key"];
const SECRET_OPTIONS = ["encryption", ...REMOTE_OPTIONS];

/** By name, in the order of the help. */
const DEFINITIONS = {
  up: {
    help: "start three members, or three copies of your program, with the dashboard",
    rest: "[FILE [-- ARGUMENTS]]",
    options: ["members", "port", "app-port", "dir", "json"],
  },
  status: {
    help: "show health, members, moves and the last events",
    options: ["wait", ...REMOTE_OPTIONS],
  },
  top: {
    help: "show the same live, until you press q",
    options: ["count", ...REMOTE_OPTIONS],
  },
  where: {
    help: "show a key's leader and replicas",
    argument: "KEY",
    options: REMOTE_OPTIONS,
  },
  jobs: {
    help: "list jobs; show NAME lists its last runs, run NAME starts one now",
    rest: "[show|run NAME]",
    options: ["prefix", ...SECRET_OPTIONS],
  },
  queues: {
    help: "list queues; verbs: pause, resume, tasks, failed, show, retry, remove",
    rest: "[VERB QUEUE [ID [KEY]]]",
    options: ["prefix", "limit", "all", ...SECRET_OPTIONS],
  },
  locks: {
    help: "show who holds and awaits locks and singletons",
    options: ["prefix", ...SECRET_OPTIONS],
  },
  stores: {
    help: "show stores, lists, sets, object kinds and each member's memory",
    options: ["prefix", ...SECRET_OPTIONS],
  },
  policies: {
    help: "list the policies of stores and queues, or drop an unused one",
    rest: "[drop TYPE NAME]",
    options: ["prefix", ...SECRET_OPTIONS],
  },
  get: {
    help: "print a value, or the items of a list or set",
    argument: "STORE KEY",
    options: ["type", "limit", ...SECRET_OPTIONS],
  },
  keys: {
    help: "list the keys of a store, or of the lists or sets of a name",
    argument: "STORE",
    options: ["type", "prefix", "limit", ...SECRET_OPTIONS],
  },
  objects: {
    help: "list the objects of a kind that are live or stored",
    argument: "KIND",
    options: ["prefix", "limit", ...SECRET_OPTIONS],
  },
  clear: {
    help: "delete the data under a name; types: store, lists, sets, queue, bullmq, kind",
    argument: "TYPE NAME",
    options: ["only", "prefix", "yes", ...SECRET_OPTIONS],
  },
  plan: {
    help: "show what would move, and move nothing",
    options: ["drain", "add", ...REMOTE_OPTIONS],
  },
  drain: {
    help: "move everything off a member, so that it can be stopped",
    argument: "NAME",
    options: [...SECRET_OPTIONS],
  },
  remove: {
    help: "give up a member that is down or evicted; asks if data would be lost",
    argument: "MEMBER",
    options: ["yes", ...SECRET_OPTIONS],
  },
  backup: {
    help: "save stores, settings, objects, jobs and queues; - is standard output",
    argument: "FILE",
    options: [...SECRET_OPTIONS],
  },
  restore: {
    help: "load a backup into a cluster without data; - is standard input",
    argument: "FILE",
    options: [...SECRET_OPTIONS],
  },
  "cancel-restore": {
    help: "end an unfinished restore, and delete what it has loaded",
    options: [...SECRET_OPTIONS],
  },
  salvage: {
    help: "make a backup from members' directories or set-aside data, offline",
    rest: "FILE FOLDER...",
    options: ["partial", "json"],
  },
  recover: {
    help: "continue without members that are permanently lost",
    options: ["yes", ...SECRET_OPTIONS],
  },
  token: {
    help: "print the read-only token for the dashboard, the status and the metrics",
    options: ["secret-file", "url", "dir", "json"],
  },
  completion: {
    help: "print the completion script for bash, zsh or fish",
    argument: "SHELL",
    options: [],
  },
} as const;

export type CommandName = keyof typeof DEFINITIONS;

export const COMMANDS: ReadonlyMap<string, Command> = new Map(Object.entries<Command>(DEFINITIONS));

/** The help of a command, or of all. */
export function helpOf(name = ""): readonly string[] {
  const command = COMMANDS.get(name);
  const line = (word: string, value = "", help: string) =>
    `  ${`${word} ${value}`.padEnd(22)}${help}`;
  if (command !== undefined) {
    const { argument = command.rest, help, options } = command;
    return [
      `Usage: ${PROGRAM} ${name}${argument === undefined ? "" : ` ${argument}`} [options]`,
      "",
      `${help[0]!.toUpperCase()}${help.slice(1)}.`,
      "",
      ...[...options, "help"].map((one) =>
        line(`--${one}`, OPTIONS[one]!.value, OPTIONS[one]!.help)
      ),
    ];
  }
  return [
    `Usage: ${PROGRAM} COMMAND [options]`,
    "",
    ...[...COMMANDS].map(([word, { argument, rest, help }]) =>
      line(word, argument ?? rest?.replace(/ \[.*\]\]$/, "]"), help)
    ),
    "",
    "Commands ask --url, else CLUSTER_URL, else the members of up, else 127.0.0.1:7946.",
    "The secret is in --secret-file, CK_SECRET, CLUSTER_SECRET, or that of local copies or up.",
    "The secret itself is sent only to loopback or over TLS. Reads send its read-only token.",
    "up reads CK_CLUSTER_NAME and CK_DIR.",
    "NO_COLOR or TERM=dumb disables colour, and FORCE_COLOR forces it.",
    "Exit codes: 0 done, 1 failed, 2 usage, 3 unreachable, 4 degraded, 5 critical, 6 denied.",
    `More: ${PROGRAM} COMMAND --help, ${PROGRAM} --version`,
  ];
}
