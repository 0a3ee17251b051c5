/**
 * Executes the store calls of clients that do not number their operations.
 *
 * @module
 */
import { type ClientResponse, pack, unpack } from "../relay/protocol.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import type { Connection } from "../../../transport/rpc/connection.ts";
import { leaderGroupsOf } from "../../store/caller/leader_groups.ts";
import {
  AWAIT_PENDING_WRITES,
  checkKey,
  checkName,
  checkPolicy,
  invalid,
} from "../../store/caller/arguments.ts";
import { restoring } from "../../store/caller/failures.ts";
import type { StoreContext, StoreHost } from "../../store/caller/member.ts";
import { commitPolicy } from "../../store/caller/policy.ts";
import {
  joined,
  type Listing,
  partitionsToClear,
  startListing,
} from "../../store/caller/prefix_calls.ts";
import { storeNamespace } from "../../store/core/keys.ts";
import { type Done, operation } from "../../store/core/operation.ts";
import { storeOf } from "../../store/store.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import { type ClientPage, type OlderRequest, STORE_METHODS } from "./client_requests.ts";

const MAX_DECLARED_POLICIES = 1_024;

type RequestOf<Type> = OlderRequest & { readonly type: Type };

/** A member's side of the requests `store`, `swap`, `scan` and `clear`. */
export class OlderStoreCalls {
  readonly #context: StoreContext;
  readonly #host: StoreHost;
  readonly #declaredPolicies = new WeakMap<Connection, Set<string>>();

  constructor(context: StoreContext, host: StoreHost) {
    this.#context = context;
    this.#host = host;
  }

  async handle(
    request: OlderRequest,
    stream: Connection,
  ): Promise<ClientResponse> {
    switch (request.type) {
      case "store":
        this.#declarePolicy(request, stream);
        return { type: "result", value: pack(await this.#callStore(request)) };
      case "swap":
        return await this.#swap(request);
      case "scan":
      case "clear":
        return { type: "result", value: JSON.stringify(await this.#page(request)) };
    }
  }

  /** Once for each stream, or the clients of two releases would overwrite each other with every write. */
  #declarePolicy({ store, policy }: RequestOf<"store">, stream: Connection): void {
    if (policy === undefined) return;
    const declared = this.#declaredPolicies.get(stream) ?? new Set<string>();
    const text = JSON.stringify([store, policy]);
    if (declared.has(text)) return;
    checkName("its name", store);
    checkPolicy(policy);
    commitPolicy(this.#context, store, policy).catch(() => {}); // the member has closed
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
      return Promise.resolve(start(this.#context, namespace + prefix, undefined))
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

/** Starts the `clear` of a client, which goes on from the returned positions page by page. */
function startClearing(context: StoreContext, prefix: string): Promise<Listing> {
  const earlier = context.requests.order.pending(prefix, "all");
  const parts = leaderGroupsOf(context.state).map(async (group) => {
    const partitions = await partitionsToClear(context, group, prefix, earlier, undefined);
    return { entries: [], remaining: partitions.map((partition) => ({ partition, cursor: 0 })) };
  });
  return joined(context, parts);
}
