import { type Channels, Connection } from "../../../cluster/services/bullmq/api/connection.ts";
import { Presence } from "../../../cluster/services/bullmq/api/presence.ts";
import type { FlowNode, NewJob } from "../../../cluster/services/bullmq/core/add.ts";
import type { Claim, Claimed } from "../../../cluster/services/bullmq/core/claims.ts";
import { ClusterError } from "../../../cluster/coordination/errors.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { ClusterWorld } from "../world.ts";
import type { Add, Ledger, Listening } from "./ledger.ts";

const POLL_MS = 1_000;
const STALL_CHECK_MS = 1_000;

/** A member or a client that uses BullMQ. */
export interface Host {
  readonly name: string;
  readonly channels: Channels;
  isRunning(): boolean;
  /** One of its adds was acknowledged. */
  acknowledged(): void;
}

/** One process's use of one queue. It sends the commands of BullMQ's classes, which need real time themselves. */
export class User {
  readonly #world: ClusterWorld;
  readonly #host: Host;
  readonly #ledger: Ledger;
  readonly #producer: Connection;
  #lastAdd: Add | undefined;

  constructor(world: ClusterWorld, host: Host, ledger: Ledger) {
    this.#world = world;
    this.#host = host;
    this.#ledger = ledger;
    this.#producer = new Connection(host.channels, false, () => {});
  }

  get isActive(): boolean {
    return this.#host.isRunning() && !this.#ledger.isLost;
  }

  sleep(ms: number): Promise<void> {
    return pause(this.#host.channels.link().clock, ms);
  }

  /** Runs a task, which only the end of its member may reject. */
  spawn(task: Promise<unknown>): void {
    task.catch((error) => {
      if (error?.code === "ECONNREFUSED" && !this.#host.isRunning()) return;
      this.#ledger.expect(false, this.#host.name, `failed: ${error?.stack ?? error}`);
    });
  }

  /**
   * Adds a job, or a parent with children.
   *
   * @param isRefused Whether the flow ends in a child that has two parents.
   * @returns The name of the first job.
   */
  add(children: number = 0, isRefused: boolean = false): string {
    const { queue, adds } = this.#ledger;
    const name = `job${adds.length}`;
    const names = [name, ...Array.from({ length: children }, (_, i) => `${name}.${i}`)];
    const add: Add = { names, predecessor: this.#lastAdd, outcome: "unknown", ids: [] };
    adds.push(this.#lastAdd = add);
    const jobOf = (name: string): NewJob => ({ name, body: name, timestamp: this.#nowMs });
    const nodeOf = (one: string, more: Partial<NewJob>): FlowNode => ({
      queue,
      job: { ...jobOf(one), ...more },
    });
    const under = (id: string) => ({ parent: { id, queueKey: queue } });
    const nodes = names.map((one, i) =>
      nodeOf(one, i ? under(name) : { id: name, hasChildren: true })
    );
    if (isRefused) {
      const id = `${name}.twin`;
      nodes.push(nodeOf(id, { id, ...under(name) }), nodeOf(`${id}.second`, { id, ...under(id) }));
      names.push(id, `${id}.second`);
    }
    const sent = children === 0
      ? this.#producer.call(queue, "addJobs", [jobOf(name)])
      : this.#producer.call(queue, "addFlow", nodes);
    this.spawn(sent.then((ids) => {
      this.#world.log(`  ${this.#host.name} added ${name} to ${queue}: ${JSON.stringify(ids)}`);
      this.#ledger.expect(Array.isArray(ids) !== isRefused, name, "has the wrong outcome");
      add.outcome = Array.isArray(ids) ? "acknowledged" : "refused";
      add.ids = ids as string[];
      this.#host.acknowledged();
    }, (error) => {
      if (!(error instanceof ClusterError)) throw error;
      if (error.outcome === "not-done") add.outcome = "refused";
    }));
    return name;
  }

  /** Acts as a `QueueEvents`, and adds a job without waiting until that is ready. */
  async listen(isWanted: () => boolean): Promise<void> {
    const { queue, listenings } = this.#ledger;
    const connection = this.#patient();
    const presence = new Presence(connection, queue, "events:qe");
    const listening: Listening = {
      host: this.#host.name,
      firstJob: this.add(),
      start: undefined,
      events: [],
      isRunning: () => this.isActive && !connection.isClosed,
    };
    listenings.push(listening);
    let after = listening.start = await presence.lastEventId;
    while (this.isActive && isWanted()) {
      const events = await connection.wait(queue, after, POLL_MS);
      if (!Array.isArray(events)) continue;
      listening.events.push(...events);
      after = events.at(-1)![0];
    }
    presence.leave();
    await connection.close(false);
  }

  /** Acts as a `Worker` with a concurrency of 1. */
  async work(lockMs: number, durationMs: () => number): Promise<void> {
    const { queue } = this.#ledger;
    const connection = this.#patient();
    while (this.isActive) {
      let claim = this.claimOf(lockMs), sentMs = this.#world.time.nowMs;
      let claimed: Claimed | null = await connection.call(queue, "claim", claim);
      while (claimed?.id !== undefined && this.isActive) {
        const next = this.claimOf(lockMs);
        const ended = await this.run(connection, claimed, claim, sentMs, durationMs(), next);
        [claimed, claim, sentMs] = [ended.result, next, ended.sentMs];
      }
      await connection.wait(queue, 0, POLL_MS);
    }
  }

  async recoverStalled(): Promise<void> {
    const connection = this.#patient();
    for (; this.isActive; await this.sleep(STALL_CHECK_MS)) {
      const ids = await connection.call(this.#ledger.queue, "recoverStalled", 1e9, STALL_CHECK_MS);
      if (ids.length > 0) this.#world.report(`stalled: ${ids} of ${this.#ledger.queue}`);
    }
  }

  claimOf(lockMs: number): Claim {
    return { token: this.#host.channels.link().uniqueName(), nowMs: this.#nowMs, lockMs };
  }

  /**
   * Holds a claimed job and completes it. No clock runs fast, so its lock lasts at least `lockMs`
   * from when the claim or the last confirmed renewal was sent.
   *
   * @returns The next claim's result, which is `null` if the completion was refused.
   */
  async run(
    connection: Connection,
    claimed: Claimed,
    { token, lockMs }: Claim,
    lockedMs: number,
    durationMs: number,
    next: Claim,
  ): Promise<{ readonly result: Claimed | null; readonly sentMs: number }> {
    const ledger = this.#ledger, { time } = this.#world, { queue } = ledger, id = claimed.id!;
    const name = (claimed.job ?? await connection.call(queue, "job", id, true))?.body ?? id;
    const expectExpiry = () =>
      ledger.expect(time.nowMs >= lockedMs + lockMs, name, "lost its lock before it expired");
    for (const untilMs = time.nowMs + durationMs; time.nowMs < untilMs;) {
      await this.sleep(Math.min(lockMs / 5, durationMs));
      const sentMs = time.nowMs;
      const lost = await connection.call(queue, "renewLocks", [[id, token]], lockMs);
      if (lost.length > 0) expectExpiry();
      else lockedMs = sentMs;
    }
    const sentMs = time.nowMs;
    const result = await connection.call(
      queue,
      "finish",
      { id, token, nowMs: this.#nowMs },
      { state: "completed", text: token, retention: {}, maxAttempts: 1, maxPoints: 0 },
      next,
    );
    const isRefused = typeof result === "number";
    this.#world.report(`${isRefused ? "forfeits" : "completes"} ${name} on ${this.#host.name}`);
    if (isRefused) {
      expectExpiry();
      ledger.refusedTokens.add(token);
    } else ledger.completed(name, token);
    return { result: isRefused ? null : result, sentMs };
  }

  get #nowMs(): number {
    return Math.floor(this.#host.channels.link().wallMs());
  }

  #patient(): Connection {
    return new Connection(this.#host.channels, true, () => {});
  }
}
