/**
 * Members as processes.
 *
 * @module
 */
import { Program, thisRuntime } from "./support/program.ts";

/** What a member said last. */
export interface Seen {
  readonly live: readonly string[];
  readonly members: readonly string[];
  readonly led: number;
  readonly own: number;
}

/** One member. */
export class MemberProcess extends Program {
  readonly port: number;
  seen: Seen | undefined;

  /**
   * @param command How to run a program. Default: the runtime that runs the test.
   * @param program Which one. Default: one that says what it sees.
   */
  constructor(
    port: number,
    args: readonly string[],
    command: readonly string[] = thisRuntime(),
    program: URL = new URL("./testdata/member_main.ts", import.meta.url),
  ) {
    super([...command, program, String(port), ...args], {
      onLine: (line) => this.seen = JSON.parse(line),
    });
    this.port = port;
  }

  /** Waits until it sees something. @throws {Error} When it ends, or after a minute. */
  async until(what: string, holds: (seen: Seen) => boolean): Promise<void> {
    await this.waitFor(what, () => this.seen && holds(this.seen));
  }
}
