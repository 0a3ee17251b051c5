/**
 * Views from the HTTP API of members.
 *
 * @module
 */
import { backoffMs, pause, rootMessageOf } from "../member/routing/retry.ts";
import { HEARTBEAT_MS } from "../member/routing/topology.ts";
import { abortable } from "@std/async";
import type { Cache, Source } from "./cache.ts";
import { Endpoints, staggerMs } from "./endpoints.ts";
import { readMessages } from "./messages.ts";
import type { Settings } from "./options.ts";
import { applyMessage, UnusableResponseError } from "./topology.ts";

const IDLE_TIMEOUT_MS = 2.5 * HEARTBEAT_MS;

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Watches one member at a time, or polls when the view is stale. */
export class HttpSource implements Source {
  readonly #settings: Settings;
  readonly #cache: Cache;
  readonly #closed: AbortSignal;
  readonly #endpoints: Endpoints;
  readonly #fetch: Fetch | undefined;
  #refreshedMs: number = performance.now();
  #refreshing: Promise<boolean> | undefined;

  constructor(settings: Settings, cache: Cache, closed: AbortSignal, fetchView?: Fetch) {
    this.#fetch = fetchView;
    this.#settings = settings;
    this.#cache = cache;
    this.#closed = closed;
    this.#endpoints = new Endpoints(settings);
  }

  get problems(): readonly string[] {
    return this.#endpoints.problems;
  }

  async follow(): Promise<void> {
    void this.#raceFirstView();
    const unusable = new Set<string>();
    for (let failures = 0; !this.#closed.aborted;) {
      const urls = this.#endpoints.inOrder(this.#cache.view.members);
      const startedMs = performance.now();
      const failure = await this.#request(urls[0]!, this.#watches ? "watch" : "topology");
      if (this.#cache.received !== undefined) {
        if (!this.#watches) return;
      } else if (
        failure instanceof UnusableResponseError && unusable.add(urls[0]!).size === urls.length
      ) {
        throw failure;
      }
      if (performance.now() - startedMs > IDLE_TIMEOUT_MS) failures = 0;
      await pause(backoffMs(Math.floor(failures++ / urls.length)), this.#closed);
    }
  }

  async refresh(): Promise<boolean> {
    await this.#refreshing; // its response may predate the change that the caller expects
    return await this.#refresh(0);
  }

  invalidate(epoch: number): void {
    const { agreed, view } = this.#cache.received!;
    if (!this.#watches || epoch > view.version) void this.#refresh(agreed ? epoch : 0);
  }

  touch(): void {
    const { cacheTtlMs } = this.#settings;
    if (cacheTtlMs !== undefined && performance.now() - this.#refreshedMs > cacheTtlMs) {
      void this.#refresh(0);
    }
  }

  get #watches(): boolean {
    return this.#settings.cacheTtlMs === undefined;
  }

  /** Asks the other endpoints too, so that a silent first one does not use up the start's timeout. */
  async #raceFirstView(): Promise<void> {
    for (const url of this.#endpoints.inOrder([]).slice(1)) {
      await pause(staggerMs(this.#settings.timeoutMs), this.#closed);
      if (this.#cache.received !== undefined || this.#closed.aborted) return;
      void this.#request(url, "topology");
    }
  }

  /** Coalesces concurrent refreshes. */
  #refresh(epoch: number): Promise<boolean> {
    return this.#refreshing ??= this.#pollEndpoints(epoch).finally(() => {
      this.#refreshedMs = performance.now();
      this.#refreshing = undefined;
    });
  }

  async #pollEndpoints(epoch: number): Promise<boolean> {
    // Views that have no global order must come from a single stream.
    if (this.#watches && !this.#cache.received!.agreed) return this.problems.length === 0;
    let answers = 0;
    for (const url of this.#endpoints.inOrder(this.#cache.view.members)) {
      if (this.#closed.aborted) break;
      if (await this.#request(url, "topology") === undefined) answers++;
      if (answers >= (this.#cache.view.version >= epoch ? 1 : 3)) break;
    }
    return answers > 0;
  }

  /** @returns The error, if any. A watch always ends with one. */
  async #request(url: string, route: "watch" | "topology"): Promise<unknown> {
    const abort = new AbortController();
    const close = () => abort.abort(new Error("the client is closed"));
    let timer: ReturnType<typeof setTimeout> | undefined;
    const expectWithin = (ms: number) => {
      clearTimeout(timer);
      if (abort.signal.aborted) return;
      timer = setTimeout(() => abort.abort(new Error(`it sent nothing for ${ms} ms`)), ms);
    };
    this.#closed.addEventListener("abort", close);
    expectWithin(this.#settings.connectTimeoutMs);
    try {
      await abortable(
        this.#read(url, route, abort.signal, () => expectWithin(IDLE_TIMEOUT_MS)),
        abort.signal,
      );
      if (route === "watch") throw new Error("it ended the stream");
    } catch (error) {
      abort.abort();
      this.#endpoints.failed(url, rootMessageOf(error));
      return error;
    } finally {
      clearTimeout(timer);
      this.#closed.removeEventListener("abort", close);
    }
  }

  async #read(url: string, route: string, signal: AbortSignal, onData: () => void): Promise<void> {
    const { headers = {} } = this.#settings;
    let view = this.#cache.received?.view;
    let isFirst = true;
    const target = `${url}/v1/${route}?epoch=${view?.version ?? 0}`;
    const init = { headers, signal };
    const response = await (this.#fetch ?? fetch)(target, init);
    await readMessages(response, onData, (message) => {
      signal.throwIfAborted();
      const topology = applyMessage(view, message);
      const isNewest = this.#cache.offer(topology);
      if (!topology.current) throw new Error("it is cut off from the quorum");
      // A member that still sends changes is catching up.
      if (!isNewest && (isFirst || topology.view === view)) {
        throw new Error("its view is older than one seen before");
      }
      view = topology.view;
      isFirst = false;
      this.#endpoints.answered(url);
    });
  }
}
