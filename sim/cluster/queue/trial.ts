import { policyOf } from "../../../cluster/services/queues/caller/arguments.ts";
import type {
  Claimed,
  ClaimScope,
  Report,
} from "../../../cluster/services/queues/core/commands.ts";
import { policiesOf } from "../../../cluster/services/queues/caller/policies.ts";
import { sendCommand } from "../../../cluster/services/queues/caller/send.ts";
import { SILENT } from "../../../kit/logger.ts";
import { type Queue, queue, type QueueOptions } from "../../../cluster/services/messaging.ts";
import { Attempt } from "../../../cluster/services/queues/worker/attempt.ts";
import type { StoreContext } from "../../../cluster/store/caller/member.ts";
import { keyIn, type Process, runtimeOf, sleep } from "../process.ts";

/** Options of {@link Trial}. */
export interface TrialOptions {
  readonly partition: number;
  /** Whether the faults have ended, so that progress can be checked too. */
  readonly isHealthy: boolean;
  /** The time that it leaves for faults between two steps. */
  readonly gapMs: number;
  readonly fail: (what: string) => void;
}

/**
 * One use of a control, on a queue of its own in one partition. It sends claims itself, to see exactly
 * what a leader grants. Since no worker holds them, a leader may take them back at any time.
 */
export class Trial {
  readonly process: Process;
  readonly name: string;
  readonly partition: number;
  readonly isHealthy: boolean;
  readonly context: StoreContext;
  readonly queue: Queue<string>;
  /** Nothing is guaranteed after the loss of its partition, or a re-bootstrap from an older state. */
  isVoid: boolean = false;
  readonly #options: TrialOptions;
  #minWallMs = Infinity;
  #maxWallMs = -Infinity;

  constructor(process: Process, name: string, options: TrialOptions) {
    this.process = process;
    this.name = name;
    this.partition = options.partition;
    this.isHealthy = options.isHealthy;
    this.context = runtimeOf(process)!;
    this.queue = queue(process.cluster, name);
    this.#options = options;
  }

  /** No two clocks show that more time has passed since the trial began. */
  get maxElapsedMs(): number {
    return this.#maxWallMs - this.#minWallMs;
  }

  observe(wallMs: number): void {
    this.#minWallMs = Math.min(this.#minWallMs, wallMs);
    this.#maxWallMs = Math.max(this.#maxWallMs, wallMs);
  }

  /** A key, or the id of a task without one, in the trial's partition. */
  key(prefix: string = "key"): string {
    return keyIn(this.partition, prefix);
  }

  async configure(options: QueueOptions): Promise<void> {
    await policiesOf(this.context).commit(
      "configure",
      { name: this.name, policy: policyOf(options)! },
      {},
    );
  }

  gap(ms: number = this.#options.gapMs): Promise<void> {
    return sleep(this.process, ms);
  }

  /** Claims all that the leader grants. `data` joins that of the tasks, in order. */
  async claim(
    scope?: ClaimScope,
    session: number = this.context.local.session,
  ): Promise<{ attempts: Attempt[]; data: string }> {
    const { context, partition, name } = this;
    const command = { type: "claim", queue: name, session, id: 0, limit: 100, scope } as const;
    const [head, ...lines] = (await sendCommand(context, partition, command))!.split("\n");
    return {
      attempts: (JSON.parse(head!) as Claimed)[0].map((task) =>
        new Attempt(partition, task, "", SILENT)
      ),
      data: lines.map((line) => line && JSON.parse(line)).join(" "),
    };
  }

  async report(reports: readonly Report[]): Promise<void> {
    await sendCommand(this.context, this.partition, { type: "report", queue: this.name, reports });
  }

  expect(holds: boolean, otherwise: string): void {
    if (!holds && !this.isVoid) this.#options.fail(`${this.name}: ${otherwise}`);
  }
}
