import { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import { type BackendFactory, type KeysMap, QueueKeys, type WorkerOptions } from "bullmq";
import type { ArgumentsOf, ResultOf } from "../core/commands.ts";
import type { Wakeup } from "../engine/method.ts";
import { type Channels, type Commands, Connection } from "./connection.ts";
import { Presence } from "./presence.ts";
import { RunningJobs } from "./running_jobs.ts";

/** A delayed job is due by the wall clock, which may jump while a worker waits. */
const CLOCK_CHECK_MS = 2_500;

/** What a backend is made for. */
export interface BackendOptions {
  readonly name: string;
  /** Those of the `Queue`, `Worker`, `QueueEvents` or `FlowProducer`. A worker changes them later. */
  readonly opts: Partial<WorkerOptions>;
  readonly role: Parameters<BackendFactory>[2];
}

/** The identity and the life cycle of a backend, and its waits. */
export class BackendBase extends EventEmitter {
  readonly qualifiedName: string;
  readonly minimumBlockTimeout: number = 0.001;
  closing: Promise<void> | undefined;
  protected readonly opts: Partial<WorkerOptions>;
  protected readonly prefix: string;
  protected readonly connection: Connection;
  protected readonly running: RunningJobs;
  /** A waiting worker is told of a delayed job only if that is due before this time. */
  protected knownDueMs: number = Number.MAX_VALUE;
  /** Whether the last claim has just missed a job, so that the next need not wait. */
  protected hasMissedJob: boolean = false;
  readonly #name: string;
  readonly #ownsConnection: boolean;
  #presence: Presence | undefined;
  #interruptions = 0;

  /** @param source A connection is that of a flow's producer, which closes it. */
  constructor(source: Channels | Connection, { name, opts, role }: BackendOptions) {
    super();
    this.opts = opts;
    this.prefix = opts.prefix ?? "bull";
    this.qualifiedName = `${this.prefix}:${this.#name = name}`;
    this.#ownsConnection = !(source instanceof Connection);
    const isListener = Boolean(role?.blocking || role?.withBlockingConnection);
    this.connection = source instanceof Connection
      ? source
      : new Connection(source, isListener, (error) => this.#emitError(error));
    this.running = new RunningJobs(source.link);
    if (!role?.withBlockingConnection) return;
    const suffix = opts.name ? `:w:${opts.name}` : "";
    this.#presence = new Presence(this.connection, this.qualifiedName, this.clientName(suffix));
  }

  get keys(): KeysMap {
    return new QueueKeys(this.prefix).getKeys(this.#name);
  }

  toKey(type: string): string {
    return `${this.qualifiedName}:${type}`;
  }

  parseNodeKey(key: string): { prefix: string; queueName: string; id: string } {
    const parts = key.split(":");
    const [queueName = "", id = ""] = parts.splice(-2);
    return { prefix: parts.join(":"), queueName, id };
  }

  clientName(suffix: string = ""): string {
    return `${this.prefix}:${Buffer.from(this.#name).toString("base64")}${suffix}`;
  }

  /** Commands wait for the cluster themselves, so only a listener has something to wait for. */
  async waitUntilReady(): Promise<void> {
    if (!this.connection.isClosed) await this.#presence?.lastEventId;
  }

  /** `QueueEvents` calls it when it starts to listen, which fixes its first event. */
  async setName(name: string): Promise<void> {
    this.#presence?.leave();
    this.#presence = new Presence(this.connection, this.qualifiedName, name);
    await this.#presence.lastEventId.catch(() => {}); // it has been closed
  }

  close(force: boolean = false): Promise<void> {
    if (!this.#ownsConnection) return Promise.resolve();
    return this.closing ??= this.#close(force).then(() => void this.emit("close"));
  }

  async disconnect(): Promise<void> {
    if (this.#ownsConnection) await this.#close(false);
  }

  disconnectBlocking(): Promise<void> {
    this.#interruptions++;
    this.running.isStopping = true;
    return Promise.resolve(this.connection.interrupt());
  }

  reconnectBlocking(): Promise<void> {
    this.running.isStopping = false;
    return Promise.resolve();
  }

  async waitForJob(blockTimeout: number): Promise<{ member: string; score: number } | null> {
    const { connection, qualifiedName, knownDueMs } = this;
    if (this.hasMissedJob) return { member: "0", score: 0 };
    let dueMs: Wakeup | undefined = null;
    const interruptions = this.#interruptions;
    for (
      let leftMs = blockTimeout * 1_000;
      leftMs > 0 && dueMs === null;
      leftMs -= CLOCK_CHECK_MS
    ) {
      dueMs = await connection.wait(qualifiedName, knownDueMs, Math.min(leftMs, CLOCK_CHECK_MS));
      if (this.#interruptions !== interruptions) dueMs = undefined;
      if (dueMs === null && Date.now() >= knownDueMs) break;
    }
    // After `null`, a worker that is closing would still claim a job.
    if (dueMs === undefined) return { member: "1", score: Infinity };
    if (typeof dueMs !== "number") return null;
    if (dueMs !== 0) this.knownDueMs = dueMs;
    return { member: dueMs === 0 ? "0" : "1", score: dueMs };
  }

  async readEvents(id: string, blockTimeout: number): Promise<[string, [string, string[]][]][]> {
    if (id === "$" && this.#presence === undefined) await this.setName(this.clientName(":qe"));
    const after = id === "$" ? await this.#presence!.lastEventId : String(id);
    const timeoutMs = blockTimeout > 0 ? blockTimeout : Infinity;
    const events = await this.connection.wait(this.qualifiedName, after, timeoutMs);
    return (Array.isArray(events) ? [[this.toKey("events"), events]] : null) as never;
  }

  async getClientList(): Promise<string[]> {
    const listeners = await this.call("listeners");
    const field = (text: string) => text.replace(/\s/g, "_");
    return [
      listeners.map(({ name, host, ageMs }) =>
        `addr=${field(host)} name=${field(name)} age=${Math.floor(ageMs / 1_000)}`
      ).join("\n"),
    ];
  }

  /** Until a listener's first announcement has a response. */
  protected get announcing(): Promise<unknown> | undefined {
    return this.#presence?.isAnnounced === false ? this.#presence.lastEventId : undefined;
  }

  protected call<Name extends keyof Commands>(
    name: Name,
    ...args: ArgumentsOf<Commands[Name]>
  ): Promise<ResultOf<Commands[Name]>> {
    return this.connection.call(this.qualifiedName, name, ...args);
  }

  #close(isForced: boolean): Promise<void> {
    if (!this.connection.isClosed) this.#presence?.leave();
    this.running.close();
    return this.connection.close(isForced);
  }

  #emitError(error: unknown): void {
    try {
      this.emit("error", error);
    } catch {
      // BullMQ reports what a listener throws, and the channel must go on.
    }
  }
}
