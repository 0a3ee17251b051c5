/**
 * A parsed command line.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { shown } from "../kit/pure/words.ts";
import { Failure } from "./failure.ts";
import { type CommandName, COMMANDS, OPTIONS, PROGRAM } from "./grammar.ts";

/** Words and options as they were typed. Making one never throws, so that half a line can be completed. */
export class Invocation {
  /** The command and its arguments. */
  readonly words: readonly string[];
  readonly #options: readonly { readonly name: string; readonly value: string | undefined }[];

  constructor(args: readonly string[]) {
    const known = Object.entries(OPTIONS)
      .map(([name, { value }]) => [name, { type: value === undefined ? "boolean" : "string" }]);
    const { positionals, tokens } = parseArgs({
      args: [...args],
      options: { ...Object.fromEntries(known), help: { type: "boolean", short: "h" } },
      strict: false,
      tokens: true,
    });
    this.words = positionals;
    this.#options = tokens.filter((token) => token.kind === "option");
  }

  /** The argument of a command that has one. */
  get argument(): string {
    return this.words[1]!;
  }

  /** Validates the command line and returns its command. @throws {Failure} On a usage error. */
  command(): CommandName {
    const [name = "", ...rest] = this.words;
    if (this.has("secret")) {
      throw usage("others can read arguments: put the secret in CK_SECRET or --secret-file");
    }
    const command = COMMANDS.get(name);
    if (command === undefined) {
      throw usage(
        `there is no command ${shown(name)}: known are ${[...COMMANDS.keys()].join(", ")}`,
      );
    }
    for (const { name: option, value } of this.#options) {
      if (!command.options.includes(option)) {
        throw usage(`${name} has no option ${shown(option)}: see ${PROGRAM} ${name} --help`);
      }
      const wanted = OPTIONS[option]!.value;
      if (wanted === undefined && value !== undefined) throw usage(`--${option} takes no value`);
      if (wanted !== undefined && (!value || value.startsWith("--"))) {
        throw usage(`--${option} needs a value: ${wanted}`);
      }
    }
    const names = command.argument?.split(" ") ?? [];
    if (command.rest === undefined && rest.length !== names.length) {
      const wanted = names.map((one) => `one ${one}`).join(" and ") || "no argument";
      throw usage(`${name} takes ${wanted}: see ${PROGRAM} ${name} --help`);
    }
    return name as CommandName;
  }

  /** Whether an option was given. */
  has(option: string): boolean {
    return this.#options.some(({ name }) => name === option);
  }

  /** All values of an option. */
  all(option: string): readonly string[] {
    return this.#options.flatMap(({ name, value }) => name === option ? value ?? [] : []);
  }

  /** Its last value. */
  text(option: string): string | undefined {
    return this.all(option).at(-1);
  }

  /** Its last value as a number. @throws {Failure} When it is none, or out of range. */
  integer(option: string, min: number, max: number): number | undefined {
    const text = this.text(option);
    if (text === undefined) return undefined;
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw usage(`--${option} must be a whole number from ${min} to ${max}, not ${shown(text)}`);
  }

  /** What `--timeout` says, or the default of a command. */
  timeoutMs(defaultSeconds: number): number {
    return 1_000 * (this.integer("timeout", 1, 1_000_000) ?? defaultSeconds);
  }
}

function usage(message: string): Failure {
  return new Failure("usage", message);
}
