/**
 * Passes each attempt of a client's operation to its leader, once and undecoded. The client numbers,
 * orders and retries its calls itself, so it loses nothing by changing to another member.
 *
 * @module
 */
import { needsMigration } from "../../coordination/core/migration.ts";
import { Queue } from "../../../kit/pure/queue.ts";
import { warnOnce } from "../../store/caller/arguments.ts";
import { refusalAfter } from "../../store/caller/failures.ts";
import { STORES } from "../../store/caller/endpoint.ts";
import type { StoreEndpoint } from "../../store/caller/local_endpoint.ts";
import {
  AWAIT_COMMIT,
  isRead,
  type Operation,
  operation,
  REFUSED,
  type Result,
} from "../../store/core/operation.ts";
import type { CallStats } from "../../store/stats.ts";
import type { Connection, Reply } from "../../../transport/rpc/connection.ts";
import type { Service, ServiceContext } from "../service.ts";
import { type ProcedureCheck, type Subject, subjectOf } from "./operation_checks.ts";
import { ANY_REPLICA, type OperationRequest } from "./protocol.ts";

/** Both are above what a client's send windows admit. Beyond them, it is told to try again. */
const MAX_CALLS = 16_384;
const MAX_BYTES = 32 * 1024 * 1024;
/** A client cannot know the size of a result, so its reads wait here while this much is unsent. */
const MAX_UNWRITTEN_BYTES = 1024 * 1024;
const DRAIN_POLL_MS = 1;

/** Serves the operations of one client's connection. */
export class OperationRelay {
  readonly #context: ServiceContext;
  readonly #connection: Connection;
  readonly #checks: readonly ProcedureCheck[];
  readonly #heldReads = new Queue<() => void>();
  /** These two count the operations that leaders have not answered yet. */
  #calls = 0;
  #bytes = 0;

  constructor(
    context: ServiceContext,
    connection: Connection,
    services: readonly Service[],
  ) {
    this.#context = context;
    this.#connection = connection;
    this.#checks = services.flatMap(({ checkProcedureCall }) => checkProcedureCall ?? []);
  }

  handle({ partition, operation }: OperationRequest, reply: Reply<Result>): void {
    const { state, clock } = this.#context;
    // This member's state may lag behind the one that the client has seen.
    if (needsMigration(state)) return reply.resolve(REFUSED.notLeader);
    if (operation === undefined) return reply.resolve(REFUSED.unsupported);
    const subject = subjectOf(operation, partition, this.#context.host.partition, this.#checks);
    if (subject === undefined || partition >= state.partitions.length) {
      const message = "a client's operation was malformed, or was meant for an earlier cluster";
      warnOnce(this.#context, message);
      return reply.reject(new TypeError(message));
    }
    if (this.#calls + this.#heldReads.size >= MAX_CALLS || this.#bytes >= MAX_BYTES) {
      return reply.resolve(REFUSED.busy);
    }
    if (!isRead(operation.type) || (this.#heldReads.size === 0 && this.#hasRoom)) {
      return this.#execute(partition, operation, subject, reply);
    }
    if (this.#heldReads.size === 0) clock.setTimer(DRAIN_POLL_MS, this.#releaseReads);
    this.#heldReads.push(() => this.#execute(partition, operation, subject, reply));
  }

  get #hasRoom(): boolean {
    return this.#connection.unwrittenBytes < MAX_UNWRITTEN_BYTES;
  }

  readonly #releaseReads = (): void => {
    if (this.#connection.isClosed) return;
    while (this.#heldReads.size > 0 && this.#hasRoom) this.#heldReads.shift()();
    if (this.#heldReads.size > 0) this.#context.clock.setTimer(DRAIN_POLL_MS, this.#releaseReads);
  };

  #execute(partition: number, sent: Operation, subject: Subject, reply: Reply<Result>): void {
    const { state, clock } = this.#context;
    if (state.restore !== undefined) return reply.resolve(REFUSED.restoring);
    if (sent.type !== "get" || !(sent.argument & ANY_REPLICA)) {
      return this.#forward(partition, sent, subject, reply);
    }
    const argument = sent.argument & AWAIT_COMMIT;
    const stores = this.#context.connect(STORES) as StoreEndpoint;
    const settings = { awaitsPendingWrites: argument === AWAIT_COMMIT };
    const value = stores.readLocally(subject.name, partition, sent.key, settings, clock.now());
    if (value !== undefined) reply.resolve(value);
    else this.#forward(partition, operation("get", sent.key, null, argument), subject, reply);
  }

  #forward(partition: number, sent: Operation, subject: Subject, reply: Reply<Result>): void {
    const { clock, data } = this.#context;
    const bytes = sent.key.length + (sent.text?.length ?? 0);
    const startedMs = clock.now();
    const finish = (result: Result | undefined): void => {
      this.#calls--;
      this.#bytes -= bytes;
      if (result === undefined) return reply.reject(undefined);
      // The leader may not know yet that a restore has ended.
      if (result === REFUSED.restoring) return reply.resolve(REFUSED.busy);
      if (isRead(sent.type) && this.#connection.isBacklogged) return reply.resolve(REFUSED.busy);
      this.#count(subject, result, startedMs);
      reply.resolve(result);
    };
    this.#calls++;
    this.#bytes += bytes;
    data.route(partition, sent, {
      resolve: finish,
      reject: (error) => finish(refusalAfter(error)),
    });
  }

  /** An attempt that the client will repeat does not count. */
  #count({ kind, name, count, statsOf }: Subject, result: Result, startedMs: number): void {
    if (kind === "other" || (result.type === "refused" && result !== REFUSED.full)) return;
    const { clock, data } = this.#context;
    const stats: CallStats = kind === "procedure"
      ? statsOf!(this.#context, name)
      : data.stats.of(name)[kind];
    stats.count += count;
    const weight = stats.sample(startedMs, count);
    if (weight > 0) stats.latency.add(clock.now() - startedMs, weight);
    if (result === REFUSED.full) stats.addReason("full", count);
    if (kind === "reads" && result.type === "value" && result.text !== null) {
      data.stats.of(name).hits++;
    }
  }
}
