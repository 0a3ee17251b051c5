import { isCache } from "../../store/outages.ts";
import { assertConsensus } from "../../coordination/coordination.ts";
import { needsMigration } from "../../coordination/core/migration.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { isRequestOrder } from "../../../kit/pure/request_order.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { declareStorePolicy } from "./declared.ts";
import type { Connection } from "../../../transport/rpc/connection.ts";
import { MemberRpc } from "../../../transport/rpc/member_rpc.ts";
import { type ClientHandlers, entriesOf, type Service, type ServiceContext } from "../service.ts";
import { Followers } from "./followers.ts";
import { OperationRelay } from "./operation_relay.ts";
import {
  CLIENT_PROTOCOL,
  type ClientRequest,
  type ClientResponse,
  EXECUTE,
  PING,
  REQUEST,
  type ServiceRequest,
  unknownRequest,
} from "./protocol.ts";

/** A stream on which no ping arrives for this long is closed. */
const IDLE_TIMEOUT_MS = 60_000;
/** It is well within the five minutes for which leaders remember a write. */
const MAX_SILENCE_MS = 2 * IDLE_TIMEOUT_MS;

/** Options of {@link ClientRelay}. */
export interface ClientRelayOptions {
  readonly clusterName: string;
  readonly hasSecret: boolean;
  readonly isClosing: () => boolean;
  /** Whether the data of the last stop may still be missing. */
  readonly isLoading?: () => boolean;
}

const MAX_REPORT_LENGTH = 500;
const DONE: ClientResponse = { type: "result", value: "" };

/** Serves the stores and services of a member to clients that have proven the secret. */
export class ClientRelay {
  readonly followers: Followers;
  readonly #context: ServiceContext;
  readonly #options: ClientRelayOptions;
  readonly #rpc: MemberRpc;
  readonly #operations = new WeakMap<Connection, OperationRelay>();
  readonly #lastHeardMs = new WeakMap<Connection, number>();
  readonly #handlers: ReadonlyMap<string, ClientHandlers[string]>;

  constructor(context: ServiceContext, services: readonly Service[], options: ClientRelayOptions) {
    const { clock, defer, logger, protocols } = this.#context = context;
    this.#options = options;
    this.#handlers = entriesOf(services, ({ serveClients }) => serveClients(context));
    this.followers = new Followers(context);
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
          new OperationRelay(context, connection, services),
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

  async #handle(request: ServiceRequest, stream: Connection): Promise<ClientResponse> {
    const { hasSecret, isClosing } = this.#options;
    // Without a secret the handshake admits everyone.
    if (!hasSecret) return { type: "refused", why: "noSecret" };
    assertConsensus(this.#context.coordination, "use stores, objects or queues");
    if (!this.#admit(stream) || (isClosing() && !this.followers.areMoving)) {
      return { type: "refused", why: "closing" };
    }
    const { local, state } = this.#context;
    // A client of release 0.9.0 that saw a lower level would send requests that no member knows.
    const isCurrent = state.partitions.length > 0 && !needsMigration(state);
    if (!local.hasQuorum || !isCurrent || this.#options.isLoading?.()) {
      return { type: "refused", why: "noMajority" };
    }
    const { order } = request;
    if (order !== undefined && !isRequestOrder(order)) {
      throw new TypeError("Cannot serve the client's request as its order is malformed");
    }
    const handler = this.#handlers.get(request.type);
    if (handler === undefined) return await this.#handleOwn(request as ClientRequest, stream);
    const response = await handler(request, stream);
    return typeof response === "string" ? { type: "result", value: response } : response;
  }

  async #handleOwn(request: ClientRequest, stream: Connection): Promise<ClientResponse> {
    switch (request.type) {
      case "ready": {
        const status = request.follow && this.followers.statusFor(stream, request.follow);
        return { type: "result", value: this.#context.state.cluster, status };
      }
      case "storePolicy":
        return { type: "result", value: String(await declareStorePolicy(this.#context, request)) };
      case "evicts":
        return { type: "result", value: String(isCache(this.#context, request.store)) };
      case "timedOut": {
        const text = `A client reports: ${String(request.message).slice(0, MAX_REPORT_LENGTH)}`;
        this.#context.monitor.raise("client timeouts", text);
        return DONE;
      }
      default:
        throw unknownRequest();
    }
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
