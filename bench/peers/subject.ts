import { Program } from "../../tests/support/program.ts";

/** A program that answers `bench` requests over JSON lines. */
export interface Subject {
  /** Its name in the results. */
  readonly name: string;
  /** Asks for one measurement; `undefined` if the program does not do it. */
  ask(request: Readonly<Record<string, unknown>>): Promise<Measurement | undefined>;
  /** Ends the program. */
  close(): Promise<void>;
}

/** One measurement. */
export interface Measurement {
  /** Mean time of one, in nanoseconds. */
  readonly ns: number;
  /** The fastest round, in nanoseconds. */
  readonly least?: number;
  /** Bytes kept, where the program can tell. */
  readonly bytes?: number;
}

/** Starts a program and speaks the line protocol with it. */
export function start(name: string, command: readonly string[]): Subject {
  const program = new Program(command);
  return {
    name,
    async ask(request) {
      const response = await program.exchange<Measurement & { ok?: boolean }>(request);
      return response.ok === true ? response : undefined;
    },
    async close() {
      program.stdin.end();
      await program.endWithin(2_000);
    },
  };
}
