/**
 * Completion for shells. Each script hands the words up to the cursor to `__complete`, and takes its lines as they are: a name is never expanded.
 *
 * @module
 */
import { CLEAR_TARGETS, KEYED_TYPES, POLICY_TYPES } from "../requests.ts";
import { shown } from "../../kit/pure/words.ts";
import { Failure, type Outcome } from "../failure.ts";
import { COMMANDS, OPTIONS, PROGRAM } from "../grammar.ts";
import { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { print, printable } from "../terminal.ts";

/** Bash also breaks words at colons, which names and URLs have: so the line is split here, and what bash keeps of the word is cut off. */
const BASH = `_ck_cluster() {
  local line=\${COMP_LINE:0:COMP_POINT} words word last
  read -a words <<< "$line"
  [[ $line == *' ' && $line != *'\\ ' ]] && words+=('')
  last=\${words[\${#words[@]}-1]}
  COMPREPLY=()
  while IFS= read -r word; do
    [[ $last == *:* && $COMP_WORDBREAKS == *:* ]] && word=\${word#"\${last%:*}:"}
    COMPREPLY+=("$(printf %q "$word")")
  done < <(${PROGRAM} __complete -- "\${words[@]:1}" 2>/dev/null)
}
complete -o default -F _ck_cluster ${PROGRAM}`;

const ZSH = `_ck_cluster() {
  local -a found
  found=(\${(f)"$(${PROGRAM} __complete -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
  compadd -a found || _files
}
compdef _ck_cluster ${PROGRAM}`;

const PATHS = Object.keys(OPTIONS).filter((name) => OPTIONS[name]!.value === "PATH");
const FISH = `function __ck_cluster
  set -l last (commandline -ct)
  ${PROGRAM} __complete -- (commandline -opc)[2..] "$last" 2>/dev/null
end
complete -c ${PROGRAM} -f -a '(__ck_cluster)'
complete -c ${PROGRAM} -F -n 'contains -- (commandline -opc)[-1] up --${PATHS.join(" --")}'`;

const SCRIPTS = new Map([["bash", BASH], ["zsh", ZSH], ["fish", FISH]]);

/** The arguments of the commands whose grammar names none. */
const SIGNATURES = new Map([["help", "COMMAND"], ["jobs", "VERB JOB"], ["queues", "VERB QUEUE"]]);

/** `completion SHELL`. */
export function completion({ argument }: Invocation): Outcome {
  const script = SCRIPTS.get(argument);
  if (script === undefined) {
    throw new Failure("usage", `the shell must be bash, zsh or fish, not ${shown(argument)}`);
  }
  print([script]);
  return "done";
}

/** Prints the completions of the last word. */
export async function complete(words: readonly string[]): Promise<Outcome> {
  const last = words.at(-1) ?? "";
  const all = await candidates(words.slice(0, -1), last.startsWith("-"));
  print(all.filter((word) => word.startsWith(last)).map(printable));
  return "done";
}

async function candidates(
  before: readonly string[],
  isOption: boolean,
): Promise<readonly string[]> {
  const invocation = new Invocation(["--timeout=5", ...before]);
  const [name = "help", ...rest] = invocation.words;
  const command = COMMANDS.get(name);
  if (isOption) return [...command?.options ?? ["version"], "help"].map((option) => `--${option}`);
  const previous = /^--(.+)/.exec(before.at(-1) ?? "")?.[1] ?? "";
  const signature = name === "clear"
    ? `TYPE ${rest[0]?.toUpperCase()}`
    : name === "policies"
    ? `DROP OWNER ${rest[1]?.toUpperCase()}`
    : name === "get" || name === "keys"
    ? "KEYED"
    : SIGNATURES.get(name) ?? command?.argument;
  const names = async (
    list: "jobs" | "stores" | "lists" | "sets" | "kinds" | "queues" | "bullmqQueues",
  ) => (await new Remote(invocation).status()).inventory?.[list]?.map((one) => one.name) ?? [];
  switch (OPTIONS[previous]?.value ?? signature?.split(" ")[rest.length]) {
    case "VERB":
      return name === "jobs"
        ? ["run", "show"]
        : ["pause", "resume", "tasks", "failed", "show", "retry", "remove"];
    case "JOB":
      return await names("jobs");
    case "QUEUE":
      return await names("queues");
    case "BULLMQ":
      return await names("bullmqQueues");
    case "TYPE":
      return CLEAR_TARGETS;
    case "WHICH":
      return KEYED_TYPES;
    case "KEYED":
      return [
        ...new Set((await Promise.all([names("stores"), names("lists"), names("sets")])).flat()),
      ];
    case "DROP":
      return ["drop"];
    case "OWNER":
      return POLICY_TYPES;
    case "STORE":
      return await names("stores");
    case "LISTS":
      return await names("lists");
    case "SETS":
      return await names("sets");
    case "KIND":
      return await names("kinds");
    case "COMMAND":
      return [...COMMANDS.keys()];
    case "SHELL":
      return [...SCRIPTS.keys()];
    case "NAME":
    case "MEMBER":
      return (await new Remote(invocation).status()).members.map((member) => member.name);
    default:
      return [];
  }
}
