import type { CallOptions } from "../../../../kit/calls.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import type { QueuePolicy } from "../../../coordination/core/state.ts";
import { isOutage } from "../../../coordination/errors.ts";
import type { ServiceClient } from "../../../member/client_service.ts";
import type { TaskOutcome } from "../core/commands.ts";
import { parseTaskName } from "../core/records.ts";
import type { QueueEndpoint } from "../caller/local_endpoint.ts";
import { QueueOperations } from "../caller/operations.ts";
import { clientPoliciesOf } from "./policies.ts";
import type { TaskAddress } from "../caller/results.ts";
import type { SafeRequest } from "../../../member/relay/requests.ts";
import type { QueueCallRequest, QueueClientRequest } from "../protocol.ts";

const RETRY_MS = 250;

/**
 * A client's endpoint for queues. It sends adds and queries as operations of the store, and lets a
 * member execute the calls that need the control plane or a long poll.
 */
export class ClientQueues extends QueueOperations {
  readonly #caller: ServiceClient<QueueClientRequest>;

  constructor(caller: ServiceClient<QueueClientRequest>) {
    super(caller);
    this.#caller = caller;
  }

  declare(queue: string, policy: QueuePolicy): void {
    clientPoliciesOf(this.#caller).declare(queue, policy);
  }

  forget(queue: string): void {
    this.afterAdds();
    clientPoliciesOf(this.#caller).all.delete(queue);
  }

  async outcome(
    { queue, name }: Omit<TaskAddress, "partition">,
    _maxWaitMs: undefined,
    options: CallOptions,
  ): Promise<TaskOutcome> {
    const { clock, timeoutMs } = this.#caller;
    const waitMs = timeoutMs / 4;
    const call = { method: "result", ...parseTaskName(name), waitMs } as const;
    for (;;) {
      const outcome = await this.#call<TaskOutcome>({ type: "queue", queue, call }, options).catch(
        (error) => {
          if (!isOutage(error)) throw error;
        },
      );
      if (!outcome) await pause(clock, RETRY_MS, options.signal);
      else if (outcome[0] !== "pending") return outcome;
    }
  }

  configure(
    ...[, { name, paused }, options]: Parameters<QueueEndpoint["configure"]>
  ): Promise<number> {
    const call = { method: paused ? "pause" : "resume" } as const;
    return this.#call(
      { type: "queue", queue: name, call, order: this.#caller.order.next() },
      options,
    );
  }

  isPaused(queue: string, options: CallOptions): Promise<boolean> {
    return this.#call({ type: "queue", queue, call: { method: "isPaused" } }, options);
  }

  /** Makes a request after the queue's earlier adds and its policy, and decodes the result. */
  async #call<Value>(
    request: SafeRequest<QueueCallRequest>,
    { signal }: CallOptions,
  ): Promise<Value> {
    this.afterAdds();
    const send = () => this.#caller.session.request(request, { signal });
    const { value } = await clientPoliciesOf(this.#caller).whenInForce(
      request.queue,
      { signal },
      send,
    );
    return value === "" ? undefined as Value : JSON.parse(value);
  }
}
