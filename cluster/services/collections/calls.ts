/**
 * Sends the commands of collections to their leaders, for members and clients alike.
 *
 * @module
 */
import { hasFeature } from "../../coordination/core/features.ts";
import type { Endpoint, Returned } from "../../coordination/engine.ts";
import type { ResultHandler, Served } from "../../store/caller/call.ts";
import { STORE_POLICIES } from "../../store/caller/declarations.ts";
import { restoring } from "../../store/caller/failures.ts";
import type { RequestContext } from "../../store/caller/member.ts";
import { NO_SETTINGS, type WriteSettings } from "../../store/caller/operations.ts";
import { namedRequest } from "../../store/core/replica/deduplication.ts";
import { type Done, operation } from "../../store/core/operation.ts";
import { HAS_PAGES, NEEDS_BUDGET } from "../../store/core/procedure.ts";
import { type Command, encodeCommand, FAILURES, isQuery, REMOVAL_PAGE } from "./core/commands.ts";

export const ACTION = "use a list or set";

export const COLLECTION_CALLS: Endpoint<CollectionCalls> = {
  name: "collections",
  methods: { run: "request", isLoading: "request" },
};

type Send = (type: "call" | "query", text: string, argument?: number) => Promise<string>;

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
      operation(isRead ? "query" : "call", key, text, argument, adds ? 1 : 0),
      {
        signal,
        stats,
        isPaced,
        isOrdered: true,
        request: id === undefined ? undefined : namedRequest(key, id, type),
        policy: adds ? components.find(STORE_POLICIES)?.all.get(store) : undefined,
      },
      argument === HAS_PAGES
        ? this.#pagesHandler()
        : type === "peek"
        ? this.#peekHandler()
        : resultOf,
    );
  }

  /** Whether the calls of a partition wait for its leader's load. */
  isLoading(partition: number): Returned<boolean> {
    return this.#context.requests.isLoading(partition);
  }

  #pagesHandler(): ResultHandler<string> {
    const isFull = (result: string) => Number(result) === REMOVAL_PAGE;
    return this.#continued(isFull, async (send, text) => {
      for (let removed = REMOVAL_PAGE;;) {
        const result = await send("call", text, HAS_PAGES);
        if (Number.isNaN(Number(result))) return result;
        removed += Number(result);
        if (!isFull(result)) return String(removed);
      }
    });
  }

  #peekHandler(): ResultHandler<string> {
    const handle = this.#continued((result) => result === FAILURES.noId, async (send, text) => {
      for (;;) {
        const failure = await send("call", encodeCommand({ type: "identify" }));
        const result = failure || await send("query", text);
        if (result !== FAILURES.noId) return result;
      }
    });
    // A partition without data has no procedure that would check the level.
    return (served, call) =>
      handle(served, call) ||
      (hasFeature(this.#context.state, "listIds") ? "" : FAILURES.upgradePending);
  }

  /** The call stays unfinished while `finish` sends further commands, so that later calls of its key wait. */
  #continued(
    isPartial: (result: string) => boolean,
    finish: (send: Send, text: string) => Promise<string>,
  ): ResultHandler<string> {
    let rest: Promise<ResultHandler<string>> | undefined;
    return (served, call) => {
      const first = resultOf(served);
      if (!isPartial(first)) return first;
      const { partition, operation: { key, text } } = call;
      // A new leader may serve the first command again.
      call.nextHandler = rest ??= (async () => {
        // A command that was retried after the call has failed could remove what later calls add.
        const ended = new AbortController(), { signal } = ended;
        (call.onFinish ??= []).push(() => ended.abort());
        const send: Send = (type, text, argument) =>
          this.#context.requests.run(
            partition,
            operation(type, key, text, argument),
            { signal },
            resultOf,
          );
        const result = await finish(send, text!);
        return () => result;
      })();
      return first;
    };
  }
}
