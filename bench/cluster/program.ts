/** What a member says. */
export interface Line {
  readonly atMs: number;
  readonly live?: number;
  /** Whether all partitions have leaders. */
  readonly led?: boolean;
  /** Whether it leads and holds its share. */
  readonly fair?: boolean;
  readonly millions?: number;
}

/** A process that prints lines of JSON. */
export class Program {
  readonly #child: Deno.ChildProcess;
  readonly lines: Line[] = [];
  readonly #waiting = new Set<() => void>();

  constructor(binary: string, args: string[]) {
    this.#child = new Deno.Command(binary, { args, stdout: "piped" }).spawn();
    void this.#read();
  }

  /** Processor time so far. */
  get cpuMs(): number {
    const fields = Deno.readTextFileSync(`/proc/${this.#child.pid}/stat`).split(") ")[1]!.split(
      " ",
    );
    return (Number(fields[11]) + Number(fields[12])) * 10;
  }

  get residentMb(): number {
    const status = Deno.readTextFileSync(`/proc/${this.#child.pid}/status`);
    return Number(/VmRSS:\s+(\d+) kB/.exec(status)![1]) * 1_024 / 1e6;
  }

  async #read(): Promise<void> {
    let rest = "";
    for await (const text of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      this.lines.push(...lines.map((line) => JSON.parse(line)));
      for (const wake of this.#waiting) wake();
    }
  }

  /** The first line, from an instant on, of which something holds. */
  async line(holds: (line: Line) => boolean, fromMs = 0): Promise<Line> {
    const { promise, resolve, reject } = Promise.withResolvers<Line>();
    const timer = setTimeout(
      () =>
        reject(
          new Error(`It did not happen within a minute: ${JSON.stringify(this.lines.at(-1))}`),
        ),
      60_000,
    );
    const look = () => {
      const line = this.lines.find((one) => !(one.atMs < fromMs) && holds(one));
      if (line !== undefined) resolve(line);
    };
    this.#waiting.add(look);
    look();
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      this.#waiting.delete(look);
    }
  }

  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    try {
      this.#child.kill(signal);
    } catch {
      // it has ended
    }
    await this.#child.status;
  }
}
