import { BULLMQ_CALLS } from "../../adapters/bullmq/engine/endpoint.ts";
import { assertConsensus } from "../../coordination/coordination.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import { ChannelRelay, type ClientStream } from "../../messaging/channel/engine/relay.ts";
import { WorkerRelay } from "../../messaging/queue/engine/relay.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import {
  AWAIT_PENDING_WRITES,
  checkKey,
  checkName,
  invalid,
} from "../../store/client/arguments.ts";
import { restoring } from "../../store/client/failures.ts";
import type { StoreContext, StoreHost } from "../../store/client/member.ts";
import { forgetPolicy } from "../../store/client/policy.ts";
import { startClearing, startListing } from "../../store/client/prefix_calls.ts";
import { storeNamespace } from "../../store/core/keys.ts";
import { type Done, operation } from "../../store/core/operation.ts";
import { storeOf } from "../../store/store.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import { MemberRpc } from "../../transport/rpc/member_rpc.ts";
import {
  CLIENT_PROTOCOL,
  type ClientPage,
  type ClientRequest,
  type ClientResponse,
  type ObjectRequest,
  pack,
  PING,
  REQUEST,
  STORE_METHODS,
  unpack,
} from "./protocol.ts";
import type { Engine } from "../../coordination/engine.ts";
import { relayLock } from "./lock_calls.ts";
import { addTask, callQueue } from "./queue_calls.ts";

/** A stream on which no ping arrives for this long is closed. */
const IDLE_TIMEOUT_MS = 60_000;

/** Options of {@link ClientService}. */
export interface ClientServiceOptions extends Pick<StoreHost, "partition"> {
  readonly clusterName: string;
  readonly hasSecret: boolean;
  readonly isClosing: () => boolean;
}

const MAX_DECLARED_POLICIES = 1_024;

type RequestOf<Type> = ClientRequest & { readonly type: Type };

/** Serves the stores, objects, queues, channels and locks of a member to clients that have proven the secret. */
export class ClientService {
  /** Set by the objects module, if this member uses it. */
  callObject: ((request: ObjectRequest, partition: number) => Promise<ClientResponse>) | undefined;
  readonly #context: StoreContext & Engine;
  readonly #options: ClientServiceOptions;
  readonly #host: StoreHost;
  readonly #rpc: MemberRpc;
  readonly #declaredPolicies = new WeakMap<ClientStream, Set<string>>();
  #channels: ChannelRelay | undefined;
  #relay: WorkerRelay | undefined;

  constructor(context: StoreContext & Engine, options: ClientServiceOptions) {
    const { clock, defer, logger, protocols } = this.#context = context;
    this.#options = options;
    this.#host = {
      running: () => context,
      onStart: (listener) => listener(context),
      partition: options.partition,
      waiting: (promise) => promise,
    };
    this.#rpc = new MemberRpc({
      transport: protocols.transport(CLIENT_PROTOCOL),
      addr: "", // it never dials
      clock,
      defer,
      timeoutMs: IDLE_TIMEOUT_MS,
      faults: context,
      onError: (error, peer) => logger.warn("a client's message was malformed", { peer, error }),
    });
    this.#rpc.respond(PING, () => options.clusterName);
    this.#rpc.serve(REQUEST, (request, reply) => {
      this.#handle(request, reply.connection).catch(responseTo)
        .then((response) => reply.resolve(response)).catch((error) => reply.reject(error));
    });
  }

  close(): void {
    this.#rpc.close();
  }

  async #handle(request: ClientRequest, stream: ClientStream): Promise<ClientResponse> {
    const { hasSecret, isClosing } = this.#options;
    // Without a secret the handshake admits everyone.
    if (!hasSecret) return { type: "refused", why: "noSecret" };
    assertConsensus(this.#context.coordination, "use stores, objects or queues");
    if (isClosing()) return { type: "refused", why: "closing" };
    const { local, state } = this.#context;
    if (!local.hasQuorum || state.partitions.length === 0) {
      return { type: "refused", why: "noMajority" };
    }
    switch (request.type) {
      case "ready":
        return { type: "result", value: state.cluster };
      case "store":
        this.#declarePolicy(request, stream);
        return { type: "result", value: pack(await this.#callStore(request)) };
      case "swap":
        return await this.#swap(request);
      case "scan":
      case "clear":
        return { type: "result", value: JSON.stringify(await this.#page(request)) };
      case "addTask":
      case "queue":
        return { type: "result", value: JSON.stringify(await this.#callQueue(request)) ?? "" };
      case "object":
        return await this.callObject?.(request, this.#host.partition(request.key)) ??
          { type: "refused", why: "noObjects" };
      case "bullmq": {
        const calls = this.#context.connect(BULLMQ_CALLS);
        return { type: "result", value: await calls.relay(request.partition, request.request) };
      }
      case "channel": {
        this.#channels ??= new ChannelRelay(this.#context);
        const result = await this.#channels.handle(request.request, stream);
        return { type: "result", value: JSON.stringify(result) ?? "" };
      }
      case "lock": {
        const response = await relayLock(this.#host, request.request, request.timeoutMs);
        return { type: "result", value: JSON.stringify(response) };
      }
      case "worker":
        this.#relay ??= new WorkerRelay(this.#context);
        return { type: "result", value: await this.#relay.handle(request.request) };
      default:
        throw new TypeError("Cannot serve the client's request as it is unknown: upgrade members");
    }
  }

  /** Once for each stream, or the clients of two releases would overwrite each other with every write. */
  #declarePolicy({ store, policy }: RequestOf<"store">, stream: ClientStream): void {
    if (policy === undefined) return;
    const declared = this.#declaredPolicies.get(stream) ?? new Set<string>();
    const text = JSON.stringify([store, policy]);
    if (declared.has(text)) return;
    forgetPolicy(this.#context, store);
    storeOf(store, policy, this.#host);
    this.#declaredPolicies.set(stream, declared.add(text));
    trimOldest(declared, MAX_DECLARED_POLICIES);
  }

  #callStore({ store, method, args, awaitsPendingWrites }: RequestOf<"store">): Promise<unknown> {
    if (typeof method !== "string" || !Object.hasOwn(STORE_METHODS, method)) {
      invalid("the method must be one that it has", method);
    }
    const handle = storeOf(store, undefined, this.#host);
    const values = args.map(unpack);
    if (awaitsPendingWrites) values[1] = { ...Object(values[1]), [AWAIT_PENDING_WRITES]: true };
    return (handle[method] as (...args: unknown[]) => Promise<unknown>)(...values);
  }

  async #callQueue(request: RequestOf<"addTask" | "queue">): Promise<unknown> {
    return await (request.type === "addTask"
      ? addTask(this.#host, request.queue, request.args)
      : callQueue(this.#host, request.queue, request.call));
  }

  /** Comparing values is enough, as the client's `change` sees nothing else. */
  async #swap(request: RequestOf<"swap">): Promise<ClientResponse> {
    const { store, key, expected, value, options } = request;
    let conflict: ClientResponse | undefined;
    try {
      const written = await storeOf(store, undefined, this.#host).update(key, (old) => {
        if (pack(old) === expected) return unpack(value);
        throw conflict = { type: "conflict", value: pack(old) };
      }, options);
      return { type: "result", value: pack(written) };
    } catch (error) {
      if (conflict !== undefined && error === conflict) return conflict;
      throw error;
    }
  }

  #page(request: RequestOf<"scan" | "clear">): Promise<ClientPage> {
    const { type, store, prefix, partition, cursor } = request;
    const { state, data, requests } = this.#context;
    checkName("its name", store);
    if (store.includes("\0")) invalid("its name must not contain NUL", store);
    checkKey(prefix);
    if (!Number.isInteger(partition) || state.partitions[partition] === undefined) {
      invalid("the partition must exist", partition);
    }
    if (!Number.isInteger(cursor) || cursor < 0 || cursor >= END_CURSOR) {
      invalid("the cursor must come from the last page", cursor);
    }
    if (state.restore !== undefined) throw restoring("use a store");
    if (!hasFeature(data, "storeOperations")) {
      throw upgradePending(state, "list or clear a store", "storeOperations");
    }
    const namespace = storeNamespace(store);
    const named = (entries: ClientPage["entries"]) =>
      entries.map(([key, text]) => [key.slice(namespace.length), text] as const);
    if (request.wantsSurvey) {
      const start = type === "scan" ? startListing : startClearing;
      return start(this.#context, namespace + prefix, undefined)
        .then(({ entries, remaining }) => ({ entries: named(entries), deleted: 0, remaining }));
    }
    const next = (cursor: number) => cursor < END_CURSOR && { cursor };
    const first = operation(type, namespace + prefix, null, cursor);
    return requests.run(partition, first, {}, (result): ClientPage => {
      if (result.type !== "page") {
        const [deleted, cursor] = JSON.parse((result as Done).result!) as [number, number];
        return { entries: [], deleted, ...next(cursor) };
      }
      return { entries: named(result.entries), deleted: 0, ...next(result.cursor) };
    });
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
