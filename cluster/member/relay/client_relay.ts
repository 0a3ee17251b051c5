import { BULLMQ_CALLS } from "../../services/bullmq/engine/endpoint.ts";
import { addTask } from "../../services/queues/compat/relay.ts";
import { OlderStoreCalls } from "../compat/client_stores.ts";
import { assertConsensus } from "../../coordination/coordination.ts";
import type { Engine } from "../../coordination/engine.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { isRequestOrder } from "../../../kit/pure/request_order.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { ChannelRelay } from "../../services/channels/engine/relay.ts";
import { WorkerRelay } from "../../services/queues/engine/worker_relay.ts";
import { checkName, checkPolicy, type StorePolicyOptions } from "../../store/caller/arguments.ts";
import type { StoreContext, StoreHost } from "../../store/caller/member.ts";
import { declarePolicy, forgetPolicy } from "../../store/caller/policy.ts";
import type { Connection } from "../../../transport/rpc/connection.ts";
import { MemberRpc } from "../../../transport/rpc/member_rpc.ts";
import { Followers } from "./followers.ts";
import { relayLock } from "../../services/jobs/relay.ts";
import { OperationRelay } from "./operation_relay.ts";
import {
  CLIENT_PROTOCOL,
  type ClientRequest,
  type ClientResponse,
  EXECUTE,
  type ObjectRequest,
  PING,
  REQUEST,
} from "./protocol.ts";
import { callQueue } from "../../services/queues/relay.ts";

/** A stream on which no ping arrives for this long is closed. */
const IDLE_TIMEOUT_MS = 60_000;
/** It is well within the five minutes for which leaders remember a write. */
const MAX_SILENCE_MS = 2 * IDLE_TIMEOUT_MS;

/** Options of {@link ClientRelay}. */
export interface ClientRelayOptions extends Pick<StoreHost, "partition"> {
  readonly clusterName: string;
  readonly hasSecret: boolean;
  readonly isClosing: () => boolean;
}

const MAX_REPORT_LENGTH = 500;
const DONE: ClientResponse = { type: "result", value: "" };

/** Serves the stores, objects, queues, channels and locks of a member to clients that have proven the secret. */
export class ClientRelay {
  /** Set by the objects module, if this member uses it. */
  callObject: ((request: ObjectRequest, partition: number) => Promise<ClientResponse>) | undefined;
  readonly followers: Followers;
  readonly #context: StoreContext & Engine;
  readonly #options: ClientRelayOptions;
  readonly #host: StoreHost;
  readonly #rpc: MemberRpc;
  readonly #olderStores: OlderStoreCalls;
  readonly #operations = new WeakMap<Connection, OperationRelay>();
  readonly #lastHeardMs = new WeakMap<Connection, number>();
  #channels: ChannelRelay | undefined;
  #relay: WorkerRelay | undefined;

  constructor(context: StoreContext & Engine, options: ClientRelayOptions) {
    const { clock, defer, logger, protocols } = this.#context = context;
    this.#options = options;
    this.#host = {
      running: () => context,
      onStart: (listener) => listener(context),
      partition: options.partition,
      waiting: (promise) => promise,
    };
    this.followers = new Followers(context);
    this.#olderStores = new OlderStoreCalls(context, this.#host);
    this.#rpc = new MemberRpc({
      transport: protocols.transport(CLIENT_PROTOCOL),
      addr: "", // it never dials
      clock,
      defer,
      timeoutMs: IDLE_TIMEOUT_MS,
      faults: context,
      onError: (error, peer) => logger.warn("a client's message was malformed", { peer, error }),
    });
    this.#rpc.serve(PING, (_, reply) => {
      if (this.#admit(reply.connection)) reply.resolve(options.clusterName);
      else reply.connection.close();
    });
    this.#rpc.serve(EXECUTE, (request, reply) => {
      const { connection } = reply;
      if (!options.hasSecret || !this.#admit(connection)) return connection.close();
      if (!this.#operations.has(connection)) {
        this.#operations.set(
          connection,
          new OperationRelay(context, connection, options.partition),
        );
      }
      this.#operations.get(connection)!.handle(request, reply);
    });
    this.#rpc.serve(REQUEST, (request, reply) => {
      this.#handle(request, reply.connection).catch(responseTo)
        .then((response) => reply.resolve(response)).catch((error) => reply.reject(error));
    });
  }

  close(): void {
    this.#rpc.close();
  }

  /**
   * Notes a request. It returns false from the time that a stream's requests may have waited out a freeze
   * of this member: their client has repeated them elsewhere, and leaders may have forgotten that.
   */
  #admit(stream: Connection): boolean {
    // The monotonic clock stands still while a machine sleeps.
    const nowMs = this.#context.wallMs();
    if (nowMs - (this.#lastHeardMs.get(stream) ?? nowMs) > MAX_SILENCE_MS) return false;
    this.#lastHeardMs.set(stream, nowMs);
    return true;
  }

  async #handle(request: ClientRequest, stream: Connection): Promise<ClientResponse> {
    const { hasSecret, isClosing } = this.#options;
    // Without a secret the handshake admits everyone.
    if (!hasSecret) return { type: "refused", why: "noSecret" };
    assertConsensus(this.#context.coordination, "use stores, objects or queues");
    if (!this.#admit(stream) || (isClosing() && !this.followers.areMoving)) {
      return { type: "refused", why: "closing" };
    }
    const { local, state } = this.#context;
    if (!local.hasQuorum || state.partitions.length === 0) {
      return { type: "refused", why: "noMajority" };
    }
    const { order } = request;
    if (order !== undefined && !isRequestOrder(order)) {
      throw new TypeError("Cannot serve the client's request as its order is malformed");
    }
    switch (request.type) {
      case "ready": {
        const status = request.follow && this.followers.statusFor(stream, request.follow);
        return { type: "result", value: state.cluster, status };
      }
      case "storePolicy":
        await this.#declarePolicy(request);
        return DONE;
      case "timedOut": {
        const text = `A client reports: ${String(request.message).slice(0, MAX_REPORT_LENGTH)}`;
        this.#context.monitor.raise("client timeouts", text);
        return DONE;
      }
      case "store":
      case "swap":
      case "scan":
      case "clear":
        return await this.#olderStores.handle(request, stream);
      case "addTask":
        await addTask(this.#host, request.queue, request.args);
        return DONE;
      case "queue": {
        const result = await callQueue(this.#host, request);
        return { type: "result", value: JSON.stringify(result) ?? "" };
      }
      case "object":
        return await this.callObject?.(request, this.#host.partition(request.key)) ??
          { type: "refused", why: "noObjects" };
      case "bullmq": {
        const calls = this.#context.connect(BULLMQ_CALLS);
        return { type: "result", value: await calls.relay(request.partition, request.request) };
      }
      case "channel": {
        this.#channels ??= new ChannelRelay(this.#context);
        const result = await this.#channels.handle(request.request, stream, order);
        return { type: "result", value: JSON.stringify(result) ?? "" };
      }
      case "lock": {
        const response = await relayLock(this.#host, request.request, request.timeoutMs, order);
        return { type: "result", value: JSON.stringify(response) };
      }
      case "worker":
        this.#relay ??= new WorkerRelay(this.#context);
        return { type: "result", value: await this.#relay.handle(request.request, order) };
      default:
        throw new TypeError("Cannot serve the client's request as it is unknown: upgrade members");
    }
  }

  async #declarePolicy(
    { store, policy, ifAbsent, isFirst = false, order }: ClientRequest & {
      readonly type: "storePolicy";
    },
  ): Promise<void> {
    const context = this.#context;
    checkName("its name", store);
    checkPolicy(policy as StorePolicyOptions);
    if (ifAbsent && context.state.stores?.some(({ name }) => name === store)) return;
    forgetPolicy(context, store);
    await context.calls.run(
      "configure a store",
      {},
      async () => await declarePolicy(context, store, policy, order && { order, isFirst }),
    );
  }
}

/** A store's errors need no more than their summary. */
function responseTo(thrown: unknown): ClientResponse {
  if (thrown instanceof StoppedError) return { type: "interrupted" };
  const { name, message } = thrown as Error;
  return thrown instanceof ClusterError
    ? { type: "threw", error: [name, message, thrown.reason], details: "", outcome: thrown.outcome }
    : { type: "threw", error: [name, message], details: "" };
}
