import type { QueueEvent } from "../../../cluster/services/bullmq/core/event_stream.ts";
import type { JobText } from "../../../cluster/services/bullmq/core/reads.ts";
import type { ClusterWorld } from "../world.ts";

/** One call that adds a job or a flow. Each job has a unique name, which is also its body. */
export interface Add {
  readonly names: readonly string[];
  /** The previous add of the same process. */
  readonly predecessor: Add | undefined;
  outcome: "unknown" | "refused" | "acknowledged";
  ids: readonly string[];
}

/** What one listener received. */
export interface Listening {
  readonly host: string;
  /** A job that its process added right after the listener's start. */
  readonly firstJob: string;
  /** The id of the last event before its start. */
  start: string | undefined;
  readonly events: QueueEvent[];
  isRunning(): boolean;
}

/** What the processes were told about one queue, and its comparison with the queue's final contents. */
export class Ledger {
  readonly tag: string;
  readonly queue: string;
  readonly adds: Add[] = [];
  readonly listenings: Listening[] = [];
  /** The tokens whose completions were refused. */
  readonly refusedTokens: Set<string> = new Set();
  /** Nothing more is guaranteed once its partition has lost all replicas. */
  isLost: boolean = false;
  readonly #world: ClusterWorld;
  /** The token of each acknowledged completion, by job name. */
  readonly #completions = new Map<string, string>();
  /** The first violation of each kind. They are reported together, so that none hides another. */
  readonly #violations = new Map<string, string>();

  constructor(world: ClusterWorld, tag: string) {
    this.#world = world;
    this.tag = tag;
    this.queue = `{${tag}}:jobs`;
  }

  get violations(): string[] {
    return [...this.#violations.values()];
  }

  /** After a loss, only the adds count that had been refused or completed. */
  get checkedCount(): number {
    return this.adds.filter(({ names, outcome }) =>
      !this.isLost || outcome === "refused" || this.#completions.has(names[0]!)
    ).length;
  }

  expect(holds: boolean, subject: string, otherwise: string): void {
    if (holds || this.isLost || this.#violations.has(otherwise)) return;
    this.#violations.set(otherwise, `${subject} ${otherwise}`);
    this.#world.log(`VIOLATION in ${this.queue}: ${subject} ${otherwise}`);
  }

  completed(name: string, token: string): void {
    this.expect(!this.#completions.has(name), name, "was completed twice");
    this.#completions.set(name, token);
  }

  /** @param jobs All stored jobs by id, after the workers have finished. */
  checkJobs(jobs: ReadonlyMap<string, JobText>): void {
    const idsByName = Map.groupBy(jobs.keys(), (id) => jobs.get(id)!.body!);
    for (const { names, ids, outcome, predecessor } of this.adds) {
      const stored = names.filter((name) => idsByName.has(name)).length;
      this.expect(stored === 0 || stored === names.length, names[0]!, "exists in part");
      this.expect(stored === 0 || outcome !== "refused", names[0]!, "was refused, and exists");
      if (outcome !== "acknowledged") continue;
      names.forEach((name, i) => this.expect(jobs.get(ids[i]!)?.body === name, name, "was lost"));
      if (predecessor?.outcome !== "acknowledged") continue;
      const isInOrder = Number(predecessor.ids.at(-1)) < Number(ids.at(-1));
      this.expect(isInOrder, names[0]!, "overtook an earlier add of its process");
    }
    for (const [name, ids] of idsByName) {
      const { state, fields: { returnvalue } } = jobs.get(ids[0]!)!;
      const token = this.#completions.get(name) ?? returnvalue;
      this.expect(ids.length === 1, name, "was added twice");
      this.expect(state === "completed", name, "never completes");
      this.expect(token === returnvalue, name, "lacks its acknowledged result");
      this.expect(!this.refusedTokens.has(returnvalue!), name, "has a result that was refused");
    }
  }

  /** @param stream All stored events, of which none was trimmed. */
  checkEvents(jobs: ReadonlyMap<string, JobText>, stream: readonly QueueEvent[]): void {
    const counts = Map.groupBy(stream, ([, [, event, , id]]) => `${event} ${id}`);
    for (const [id, { body, state }] of jobs) {
      for (const event of state === "completed" ? ["added", state] : ["added"]) {
        this.expect(counts.get(`${event} ${id}`)?.length === 1, body!, `has not one '${event}'`);
      }
    }
    const positions = new Map(stream.map((event, i) => [JSON.stringify(event), i]));
    for (const { host, firstJob, start, events, isRunning } of this.listenings) {
      if (start === undefined) continue;
      const subject = `a listener of ${host}`;
      let next = stream.findIndex(([id]) => id === start) + 1;
      const added = stream.findIndex(([, fields]) => fields.includes(firstJob));
      this.expect(added < 0 || added >= next, subject, "began after a later call of its process");
      for (const event of events) {
        const position = positions.get(JSON.stringify(event));
        this.expect(position !== undefined, subject, "got an event that was not committed");
        if (position === undefined) continue;
        this.expect(position <= next, subject, "missed an event");
        this.expect(position >= next, subject, "got an event again");
        next = position + 1;
      }
      this.expect(!isRunning() || next === stream.length, subject, "missed the last events");
      this.#world.count("events", events.length);
    }
  }
}
