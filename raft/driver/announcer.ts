/**
 * Reports a node's events to listeners, watchers and the log.
 *
 * @module
 */
import { microtask } from "../../kit/scheduling/microtask.ts";
import { guardListeners } from "../../kit/guard.ts";
import { TypedEventTarget } from "../../kit/typed_event_target.ts";
import { lastResort, type LogFields, LogThrottle } from "../../kit/logger.ts";
import { Tally } from "../../kit/pure/tally.ts";
import { messageOf } from "../../kit/pure/words.ts";
import { Watchers } from "../../kit/watch.ts";
import { UnreachableError } from "../../transport/transport.ts";
import type { NodeId } from "../core/entry.ts";
import type { RaftNodeEventMap } from "../node/node_events.ts";
import type { ResolvedRaftNodeOptions } from "../node/node_options.ts";
import { SecretError } from "../../transport/rpc/secret.ts";

/** Each reason is logged at most once per period. */
const LOG_PERIOD_MS = 10_000;

type AnnouncerOptions = Pick<
  ResolvedRaftNodeOptions<never>,
  "id" | "clock" | "logger" | "usesConsole"
>;

export class Announcer {
  readonly events: TypedEventTarget<RaftNodeEventMap> = new TypedEventTarget();
  readonly watchers: Watchers = new Watchers();
  /** Rejections, by reason. */
  readonly refusals: Tally = new Tally();
  readonly #options: AnnouncerOptions;
  readonly #throttle = new LogThrottle(LOG_PERIOD_MS);
  #ended = false;

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    guardListeners(this.events, (error, event) => {
      const { clock, logger, id, usesConsole } = options;
      const held = this.#throttle.pass(`listener ${event}`, clock.now());
      if (held === undefined) return;
      const fields = { id, event, error, held };
      logger.error("an event listener failed", fields);
      if (usesConsole) lastResort("error", "an event listener failed", fields);
    });
  }

  /** Dispatches an event and notifies watchers. */
  emit<Type extends keyof RaftNodeEventMap>(type: Type, detail: RaftNodeEventMap[Type]): void {
    this.events.dispatchEvent(new CustomEvent(type, { detail }));
    this.watchers.changedSoon();
  }

  /** Reports a rejected input. */
  refuse(reason: string, detail: string): void {
    this.refusals.add(reason);
    this.#warn("refused", reason, { reason, detail }, reason === "backlog");
    this.events.dispatchEvent(new CustomEvent("refused", { detail: { reason, detail } }));
  }

  /** Reports a non-fatal failure. */
  failed(summary: string, error: unknown, needsOperator: boolean = false): void {
    this.#warn(summary, summary, { error }, needsOperator);
    this.refusals.add("snapshot");
    const detail = `${summary}: ${messageOf(error)}`;
    this.events.dispatchEvent(
      new CustomEvent("refused", { detail: { reason: "snapshot", detail } }),
    );
  }

  /** Warns that the result codec failed. */
  unencodable(error: unknown): void {
    const message =
      "a result cannot be encoded, so a retry of its command fails with resultLost: give the state machine a 'results' codec that handles it";
    this.#warn(message, "result", { error }, true);
  }

  /** Logs a failed dial. Closed streams are routine, and rejections are reported separately. */
  unreachable(member: NodeId, error: unknown): void {
    if (!(error instanceof UnreachableError)) return;
    const subject = `unreachable ${member} ${error instanceof SecretError || error.status}`;
    const fields = { member, error: error.message };
    // 503 ends when the peer has started. Any other status needs a change to its server.
    const needsOperator = error instanceof SecretError ||
      error.status !== undefined && error.status !== 503;
    if (needsOperator) this.watchers.changedSoon();
    this.#warn("a member cannot be reached", subject, fields, needsOperator);
  }

  /** Warns that a method of the user's transport failed, which nothing awaits. */
  transportFailed(method: string, error: unknown): void {
    const message = `the transport's ${method}() failed`;
    this.#warn(message, message, { error }, true);
  }

  /** Warns about a weak set-up, or a peer without the secret. */
  security(message: string, fields: LogFields = {}): void {
    this.#warn(message, message, fields, true);
  }

  /** Throttled, because a failure may recur on every heartbeat. */
  #warn(message: string, subject: string, fields: LogFields, needsOperator = false): void {
    const { clock, logger, id, usesConsole } = this.#options;
    const held = this.#throttle.pass(subject, clock.now());
    if (held === undefined) return;
    logger.warn(message, { id, ...fields, held });
    if (needsOperator && usesConsole) lastResort("warn", message, { id, ...fields });
  }

  /** Ends all watchers after delivering the final status. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    microtask(() => {
      this.watchers.changed();
      this.watchers.end();
    });
  }
}
