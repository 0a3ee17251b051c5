/**
 * Passes the requests of client workers on to the leaders. Their claims do not depend on this
 * member, so a client may change to another at any time.
 *
 * @module
 */
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import { isQueuePolicy } from "../../../coordination/core/reducer/queues.ts";
import type { QueuePolicy } from "../../../coordination/core/state.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import { count } from "../../../../kit/pure/shapes.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { restoring } from "../../../store/caller/failures.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import type { CallSettings } from "../../../store/caller/call.ts";
import { operation } from "../../../store/core/operation.ts";
import { Timeouts } from "../../../../kit/scheduling/timeouts.ts";
import { assertName } from "../caller/arguments.ts";
import { decodeCommand } from "../core/commands.ts";
import { queueCountersOf } from "../caller/counters.ts";
import { MAX_BATCHED_WATCHES, type Watch } from "../caller/method.ts";
import { policiesOf } from "../caller/policies.ts";
import { sendCommand } from "../caller/send.ts";
import { MAX_WATCH_MS } from "./watches.ts";
import { leadersOf, sendWatch } from "./session_link.ts";

const ACTION = "serve a client's worker";
/** A silent leader must not keep a watch beyond the timeout of the client's stream. */
const WATCH_TIMEOUT_MS = MAX_WATCH_MS + 1_000;
/** A worker counts in this member's metrics for this long after its heartbeat. */
const PRESENCE_MS = 5_000;
/**
 * A relayed command is abandoned after this long, when its client has given up. Nothing else would
 * end a late command: leaders refuse it as if they did not lead, so this member would keep
 * retrying.
 */
const COMMAND_TIMEOUT_MS = 10_000;
const MAX_PRESENT = 65_536;

/**
 * Identifies a client's worker. Its `session` is a random number that no member's session reaches.
 */
export interface WorkerIdentity {
  readonly queue: string;
  readonly session: number;
}

/** A request of a client worker. */
export type RelayRequest =
  /** The response is the JSON of `LeaderLink.leaders`. */
  | WorkerIdentity & { readonly kind: "heartbeat" | "leave" }
  | { readonly kind: "heartbeats"; readonly workers: readonly WorkerIdentity[] }
  | Watch & { readonly kind: "watch" }
  | RelayedCommand;

/** A worker's command for one partition. The response is the leader's result, or empty. */
export interface RelayedCommand {
  readonly kind: "command";
  readonly partition: number;
  /** An encoded `WorkerCommand`. */
  readonly text: string;
  /**
   * The lowest sequence number for which the client still waits in this partition. It comes with
   * the request's order, and lets the leader forget the results of lower numbers.
   */
  readonly oldest?: number;
  /** With a claim: the policy that the client has declared, which this member restores if it must. */
  readonly declared?: readonly [policy: QueuePolicy, version: number] | undefined;
}

/** Forwards the requests of clients' workers to the partitions' leaders. */
export class WorkerRelay {
  readonly #context: StoreContext;
  readonly #timeouts: Timeouts;
  readonly #commandTimeouts: Timeouts;
  /** For the session of each counted worker, the function that removes it from the metrics. */
  readonly #present = new Map<number, () => void>();

  constructor(context: StoreContext) {
    this.#context = context;
    this.#timeouts = new Timeouts(context.clock);
    this.#commandTimeouts = new Timeouts(context.clock);
    context.watchers.subscribe(() => {}, () => {
      this.#timeouts.close();
      this.#commandTimeouts.close();
    });
  }

  /** @throws {TypeError | ClusterError} When the request is malformed; as a call to a store does. */
  async handle(request: RelayRequest, order?: RequestOrder): Promise<string> {
    const context = this.#context;
    if (context.state.restore !== undefined) throw restoring(ACTION);
    if (request.kind === "command") return await this.#command(request, order) ?? "";
    if (request.kind === "watch") return await this.#watch(request);
    if (!["heartbeat", "heartbeats", "leave"].includes(request.kind)) throw malformed();
    const workers = request.kind === "heartbeats" ? request.workers : [request];
    if (!Array.isArray(workers)) throw malformed();
    for (const worker of workers) assertQueue(worker?.queue, worker?.session);
    for (const { queue, session } of workers) {
      this.#present.get(session)?.();
      if (request.kind !== "leave") this.#count(queue, session);
    }
    return JSON.stringify(leadersOf(context.state));
  }

  async #watch({ queue, session, version, others }: Watch): Promise<string> {
    assertQueue(queue, session);
    if (!Number.isSafeInteger(version)) throw malformed();
    if (others !== undefined) {
      if (!Array.isArray(others) || others.length >= MAX_BATCHED_WATCHES) throw malformed();
      for (const other of others) assertQueue(other?.[0], other?.[1]);
    }
    const ready = sendWatch(this.#context, { queue, session, version, others });
    const response = await within(this.#context.clock, WATCH_TIMEOUT_MS, ready);
    return JSON.stringify(response === undefined ? { version, partitions: [] } : response);
  }

  /** Leaders deduplicate an ordered command under the client's id, whichever member relays it. */
  async #command(command: RelayedCommand, order: RequestOrder | undefined): Promise<string | null> {
    if (order === undefined) return await this.#send(command, {});
    const { oldest } = command, [sender, sequence] = order;
    if (!count(oldest) || oldest! > sequence) throw malformed();
    const timeout = new AbortController();
    const cancel = this.#commandTimeouts.add(COMMAND_TIMEOUT_MS, () => {
      const message =
        `Cannot ${ACTION} as partition ${command.partition} did not respond: see cluster.health`;
      timeout.abort(new ClusterError("timeout", message, { outcome: "unknown" }));
    });
    const request = [sender, sequence, oldest!] as const;
    return await this.#send(command, { request, signal: timeout.signal }).finally(cancel);
  }

  async #send(
    { partition, text, declared }: RelayedCommand,
    settings: CallSettings,
  ): Promise<string | null> {
    const context = this.#context;
    const command = typeof text === "string" ? decodeCommand(text) : undefined;
    if (!Number.isInteger(partition) || !context.state.partitions[partition]) throw malformed();
    switch (command?.type) {
      case "claim":
      case "cancel":
        // A lease with an address would make leaders dial it.
        if (command.type === "claim" && command.lease?.length !== 1) throw malformed();
        if (command.session < MIN_CLIENT_SESSION) throw malformed();
        if (command.type === "claim") {
          const claim = { ...settings, ...this.#policyOf(command.queue, declared) };
          return await sendCommand(context, partition, command, claim);
        }
        // A cancel has the sequence number of its claim. Once that number is in the log, the claim
        // has either run or never will, so no late copy can follow the cancel.
        if (settings.request !== undefined) {
          await context.requests.run(partition, operation("acknowledge", ""), settings, () => {});
        }
        return await sendCommand(context, partition, command);
      case "renew":
        return await sendCommand(context, partition, command);
      case "report": {
        await sendCommand(context, partition, command, settings);
        const { attempts } = queueCountersOf(context).of(command.queue);
        for (const { 2: outcome } of command.reports) attempts[outcome]++;
        return null;
      }
      default:
        throw malformed();
    }
  }

  #policyOf(queue: string, declared: RelayedCommand["declared"]): CallSettings {
    if (declared === undefined) return {};
    const { 0: policy, 1: version } = Object(declared);
    if (!isQueuePolicy(policy) || !count(version)) throw malformed();
    return { policy: policiesOf(this.#context).relayed(queue, policy, version) };
  }

  #count(queue: string, session: number): void {
    if (this.#present.size >= MAX_PRESENT) return;
    const counters = queueCountersOf(this.#context).of(queue);
    const remove = () => {
      cancel();
      this.#present.delete(session);
      counters.workers--;
    };
    const cancel = this.#timeouts.add(PRESENCE_MS, remove);
    this.#present.set(session, remove);
    counters.workers++;
  }
}

/** Checks a queue's name, and the session or version that goes with it. */
function assertQueue(queue: string, integer: number): void {
  assertName(ACTION, "the queue's name", queue);
  if (!Number.isSafeInteger(integer)) throw malformed();
}

function malformed(): TypeError {
  return new TypeError(`Cannot ${ACTION} as its request is malformed or unknown: upgrade members`);
}
