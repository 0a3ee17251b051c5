import type {
  ClientPolicies,
  ClientSession,
  ServiceEnvironment,
} from "../../../member/client_service.ts";
import { Isolation } from "../core/isolation.ts";
import { detached } from "../../../../kit/context.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { assertWorkerLimit, awaitClosed, WORK } from "../api/handle.ts";
import type { QueueWorker } from "../api/types.ts";
import type { QueueClientRequest } from "../protocol.ts";
import type { WorkerSettings } from "../worker/worker.ts";
import { encodeCommand } from "../core/commands.ts";
import { CommandOrder } from "./command_order.ts";
import { ClientWorker, type WorkerEnvironment } from "./worker.ts";

/** The workers of one client. */
export class ClientWorkers {
  readonly #environment: WorkerEnvironment;
  readonly #workers = new Set<ClientWorker>();
  readonly #stopped = new AbortController();
  #isStopping = false;

  constructor(
    session: ClientSession<QueueClientRequest>,
    environment: ServiceEnvironment,
    policies: ClientPolicies,
    clientId: string,
  ) {
    const commands = new CommandOrder(clientId);
    this.#environment = {
      ...environment,
      isolation: new Isolation(),
      request: async (request, timeoutMs) => {
        const send = () => session.request({ type: "worker", request }, { timeoutMs });
        // A worker claims nothing before its first heartbeat.
        const sent = request.kind === "heartbeat"
          ? policies.whenInForce(request.queue, {}, send)
          : send();
        return (await sent).value;
      },
      command: (partition, command, timeoutMs) =>
        commands.run(partition, command, async (order, oldest) => {
          const request = {
            kind: "command",
            partition,
            text: encodeCommand(command),
            oldest,
          } as const;
          // Members of release 0.7.0 and earlier would execute each copy of a claim.
          const options = { timeoutMs, isSentOnce: command.type === "claim" };
          return (await session.request({ type: "worker", request, order }, options)).value;
        }),
    };
  }

  start(settings: WorkerSettings): QueueWorker {
    if (this.#isStopping) throw new StoppedError(WORK);
    assertWorkerLimit("client", this.#workers.size);
    const worker = detached(() =>
      new ClientWorker(this.#environment, settings, this.#stopped.signal)
    );
    this.#workers.add(worker);
    const close: QueueWorker["close"] = ({ signal } = {}) =>
      awaitClosed(worker, worker.close().then(() => void this.#workers.delete(worker)), signal);
    return Object.freeze({ close, [Symbol.asyncDispose]: () => close() });
  }

  /** Returns the running tasks to their queues. `undefined`: there is nothing to wait for. */
  stop(): Promise<void> | undefined {
    this.#isStopping = true;
    if (this.#workers.size === 0) return void this.#stopped.abort();
    return Promise.all([...this.#workers].map((worker) => worker.stop()))
      .then(() => this.#stopped.abort());
  }
}
