import { Program } from "../../tests/support/program.ts";

/** A row of a member's table. */
export interface Row {
  readonly status: "up" | "down" | "left";
  readonly keys: Readonly<Record<string, string>>;
}

/** What a member prints when its watcher tells it something. */
export interface Told {
  readonly type: string;
  readonly id: string;
  readonly generation?: number;
  readonly key?: string;
  readonly value?: string;
  readonly joined?: readonly string[];
}

/** What is needed to start a member. */
export interface RegistryOptions {
  /** Its name in the cluster. */
  readonly name: string;
  /** The executable with its arguments. */
  readonly command: readonly string[];
  /** Where it listens. */
  readonly port: number;
  /** Whom it joins. */
  readonly seeds: readonly string[];
  /** What it publishes as its version. */
  readonly version: string;
  /** Called with every event, and when the process ended. */
  readonly onChange: () => void;
}

/** `examples/service-registry.ts` as a process. */
export class RegistryProcess extends Program {
  readonly name: string;
  readonly port: number;
  /** All that its watcher told, oldest first. */
  readonly told: Told[] = [];

  constructor({ name, command, port, seeds, version, onChange }: RegistryOptions) {
    super(command, {
      env: {
        NAME: name,
        PORT: String(port),
        SEEDS: seeds.join(","),
        VERSION: version,
        INTERVAL_MS: "200",
        NO_COLOR: "1",
      },
      echoErrors: true,
      onLine: (line) => {
        if (line.startsWith("{")) this.told.push(JSON.parse(line));
        onChange();
      },
    });
    this.name = name;
    this.port = port;
    void this.ended.then(onChange);
  }

  /** The table that the member's watcher keeps. */
  async registry(): Promise<Readonly<Record<string, Row>>> {
    return await (await this.#ask("/registry")).json();
  }

  /** What the member holds of every node: id → version. */
  async versions(): Promise<ReadonlyMap<string, number>> {
    const nodes: { id: string; version: number }[] = await (await this.#ask("/nodes")).json();
    return new Map(nodes.map(({ id, version }) => [id, version]));
  }

  /** Lets the member write a key, or with `undefined` delete it. */
  async write(key: string, value: string | undefined): Promise<void> {
    const init = value === undefined ? { method: "DELETE" } : { method: "PUT", body: value };
    await (await this.#ask(`/keys/${key}`, init)).body?.cancel();
  }

  /** What the member answers to a write that breaks a rule. */
  async refusal(key: string, value: string): Promise<string> {
    const url = `http://127.0.0.1:${this.port}/keys/${key}`;
    const response = await fetch(url, { method: "PUT", body: value });
    return `${response.status} ${await response.text()}`;
  }

  async #ask(path: string, init?: RequestInit): Promise<Response> {
    const response = await fetch(`http://127.0.0.1:${this.port}${path}`, init);
    if (!response.ok) throw new Error(`${this.name} answered ${response.status} to ${path}`);
    return response;
  }
}
