import type { Logger } from "../../kit/logger.ts";
import { assertName, policyOf } from "../../messaging/queue/engine/arguments.ts";
import type { QueueOptions } from "../../messaging/queue/engine/types.ts";
import { settingsOf } from "../../messaging/queue/api/handle.ts";
import type { TaskHandler } from "../../messaging/queue/api/types.ts";
import type { DeclaredPolicies } from "./policies.ts";
import { queueCalls } from "./queue_calls.ts";
import type { Session } from "./session.ts";
import type { ClientQueue } from "./types.ts";
import type { ClientWorkers } from "./workers.ts";

/** What the queues of one client share. */
export interface QueuesContext {
  readonly session: Session;
  readonly workers: ClientWorkers;
  readonly policies: DeclaredPolicies;
  readonly logger: Logger;
}

/** See `client.queue()`. */
export function clientQueue<T, R>(
  { session, workers, policies, logger }: QueuesContext,
  queue: string,
  options: QueueOptions | undefined,
): ClientQueue<T, R> {
  assertName("use a queue", "its name", queue);
  const policy = policyOf(options);
  if (policy !== undefined) policies.declare(queue, policy);
  return Object.freeze<ClientQueue<T, R>>({
    ...queueCalls<T, R>(session, policies, queue, logger),
    work: (handler, options = {}) =>
      workers.start(settingsOf(queue, handler as TaskHandler<unknown>, options)),
  });
}
