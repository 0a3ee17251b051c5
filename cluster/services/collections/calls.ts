/**
 * Sends the commands of collections to their leaders, for members and clients alike.
 *
 * @module
 */
import type { Endpoint } from "../../coordination/engine.ts";
import type { ResultHandler, Served } from "../../store/caller/call.ts";
import { STORE_POLICIES } from "../../store/caller/declarations.ts";
import { restoring } from "../../store/caller/failures.ts";
import type { RequestContext } from "../../store/caller/member.ts";
import { NO_SETTINGS, type WriteSettings } from "../../store/caller/operations.ts";
import { namedRequest } from "../../store/core/replica/deduplication.ts";
import { type Done, operation } from "../../store/core/operation.ts";
import { HAS_PAGES, NEEDS_BUDGET } from "../../store/core/procedure.ts";
import { type Command, isQuery, REMOVAL_PAGE } from "./core/commands.ts";

export const ACTION = "use a list or set";

export const COLLECTION_CALLS: Endpoint<CollectionCalls> = {
  name: "collections",
  methods: { run: "request" },
};

/** A query of a partition without data has no result, and nor has an add of no new item. */
const resultOf = (served: Served): string => (served as Done).result ?? "";

/** @throws {ClusterError} `restoring` */
export function assertAvailable({ state }: Pick<RequestContext, "state">): void {
  if (state.restore !== undefined) throw restoring(ACTION);
}

/** The endpoint of collections. */
export class CollectionCalls {
  readonly #context: RequestContext;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /**
   * Runs a command in the order of its key's calls.
   *
   * @param store The name under which the store knows these collections.
   * @param key That of the collection's header.
   */
  run(
    store: string,
    partition: number,
    key: string,
    type: Command["type"],
    text: string,
    { id, signal, isPaced }: WriteSettings = NO_SETTINGS,
  ): Promise<string> {
    const { data, requests, components } = this.#context;
    assertAvailable(this.#context);
    const isRead = isQuery(type), adds = type === "push" || type === "add";
    const stats = data.stats.of(store)[isRead ? "reads" : "writes"];
    stats.count++;
    const argument = adds ? NEEDS_BUDGET : type === "removeRange" ? HAS_PAGES : 0;
    return requests.run(
      partition,
      operation(isRead ? "query" : "call", key, text, argument),
      {
        signal,
        stats,
        isPaced,
        isOrdered: true,
        request: id === undefined ? undefined : namedRequest(key, id, type),
        policy: adds ? components.find(STORE_POLICIES)?.all.get(store) : undefined,
      },
      argument === HAS_PAGES ? this.#pagesHandler() : resultOf,
    );
  }

  /** The call stays unfinished while its further pages run, so that later calls of its key wait. */
  #pagesHandler(): ResultHandler<string> {
    let rest: Promise<ResultHandler<string>> | undefined;
    return (served, call) => {
      const first = resultOf(served);
      if (Number(first) !== REMOVAL_PAGE) return first;
      const { partition, operation: { key, text } } = call;
      // A new leader may serve the first page again.
      call.nextHandler = rest ??= (async () => {
        // A page that was retried after the call has failed could remove what later calls add.
        const ended = new AbortController(), { signal } = ended;
        (call.onFinish ??= []).push(() => ended.abort());
        let removed = REMOVAL_PAGE;
        for (let result = first; Number(result) === REMOVAL_PAGE && !call.isFinished;) {
          const page = operation("call", key, text, HAS_PAGES);
          result = await this.#context.requests.run(partition, page, { signal }, resultOf);
          if (Number.isNaN(Number(result))) return () => result;
          removed += Number(result);
        }
        return () => String(removed);
      })();
      return first;
    };
  }
}
