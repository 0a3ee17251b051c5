import { Program } from "../../tests/support/program.ts";

/** A status line of a member. */
export interface Line {
  readonly atMs: number;
  readonly live: number;
  /** Whether all partitions have leaders. */
  readonly led: boolean;
  /** Whether it leads and holds its share. */
  readonly fair: boolean;
}

/** A process that prints JSON lines. */
export class Member extends Program {
  readonly #lines: readonly Line[];

  constructor(command: readonly string[]) {
    const lines: Line[] = [];
    super(command, { echoErrors: true, onLine: (line) => lines.push(JSON.parse(line)) });
    this.#lines = lines;
  }

  /** Waits for the first matching line since `fromMs`. */
  line(holds: (line: Line) => boolean, fromMs = 0): Promise<Line> {
    return this.waitFor(
      `${holds}`,
      () => this.#lines.find((one) => !(one.atMs < fromMs) && holds(one)),
    );
  }
}
