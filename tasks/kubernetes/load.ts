/**
 * Users of the shop. They increment counters through the ready endpoints of its Service, as
 * kube-proxy would route them, and never retry.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import { type Api, type EndpointSlice, type List, slicesPath } from "./api.ts";
import { repeat, until } from "./processes.ts";

const COUNTERS = 100;
const REQUEST_EVERY_MS = 200;
const REQUEST_TIMEOUT_MS = 20_000;

/** A counter has at most one request in flight. */
interface Counter {
  readonly page: string;
  isBusy: boolean;
  /** The last acknowledged value. */
  value: number;
  /** Failed requests that may still have counted. */
  uncertain: number;
  /** When the last acknowledged request was sent. */
  sentAtMs: number;
}

/** A request that was not acknowledged. */
export interface FailedRequest {
  /** Of the pod; `undefined` if none was ready. */
  readonly ip: string | undefined;
  readonly sentAtMs: number;
  readonly failedAtMs: number;
  readonly cause: string;
}

/** Sends five requests a second, and checks each response. */
export class Load implements Disposable {
  readonly failures: FailedRequest[] = [];
  /** Acknowledged writes that were lost, and writes that counted twice. */
  readonly violations: string[] = [];
  readonly #counters: readonly Counter[] = Array.from(
    { length: COUNTERS },
    (_, i) => ({ page: `page-${i}`, isBusy: false, value: 0, uncertain: 0, sentAtMs: 0 }),
  );
  readonly #abort: AbortController = new AbortController();
  readonly #log: (line: string) => void;
  #endpoints: readonly { readonly ip: string; readonly port: number }[] = [];
  #requests = 0;
  #slowestMs = 0;

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  get summary(): string {
    return `${this.failures.length} of ${this.#requests} requests failed, ` +
      `and the slowest success took ${(this.#slowestMs / 1_000).toFixed(1)} s`;
  }

  async start(api: Api, namespace: string): Promise<void> {
    void repeat({ everyMs: 1_000, signal: this.#abort.signal, log: this.#log }, async () => {
      const { items } = await api.get<List<EndpointSlice>>(slicesPath(namespace, "shop"));
      this.#endpoints = items.flatMap(({ endpoints, ports }) =>
        (endpoints ?? []).filter(({ conditions }) => conditions.ready)
          .map(({ addresses }) => ({ ip: addresses[0]!, port: ports![0]!.port }))
      );
    });
    await this.routable();
    void this.#run();
  }

  /** Waits until requests have a pod to go to. */
  async routable(): Promise<void> {
    await until("the Service has an endpoint", () => this.#endpoints.length > 0);
  }

  /** Waits until every counter has taken a new write, which also proves its earlier ones. */
  async writesEverywhere(): Promise<void> {
    const sinceMs = performance.now();
    await until(
      "every counter takes a write",
      () => this.#counters.every(({ sentAtMs }) => sentAtMs > sinceMs),
    );
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  async #run(): Promise<void> {
    for (let i = 0; !this.#abort.signal.aborted; i++, await delay(REQUEST_EVERY_MS)) {
      const counter = this.#counters[i % COUNTERS]!;
      if (!counter.isBusy) void this.#increment(counter);
    }
  }

  async #increment(counter: Counter): Promise<void> {
    const endpoint = this.#endpoints[Math.floor(Math.random() * this.#endpoints.length)];
    const sentAtMs = performance.now();
    this.#requests++;
    counter.isBusy = true;
    try {
      if (endpoint === undefined) throw new Error("no pod is ready");
      const url = `http://${endpoint.ip}:${endpoint.port}/visits/${counter.page}`;
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const response = await fetch(url, {
        method: "POST",
        headers: { connection: "close" },
        signal,
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
      this.#acknowledge(counter, Number(text), sentAtMs);
    } catch (error) {
      if (endpoint !== undefined) counter.uncertain++;
      this.failures.push({
        ip: endpoint?.ip,
        sentAtMs,
        failedAtMs: performance.now(),
        cause: String(error),
      });
      this.#log(`${counter.page} failed at ${endpoint?.ip}: ${error}`);
    } finally {
      counter.isBusy = false;
    }
  }

  #acknowledge(counter: Counter, value: number, sentAtMs: number): void {
    const skipped = value - counter.value - 1;
    if (skipped >= 0 && skipped <= counter.uncertain) counter.uncertain -= skipped;
    else {
      const violation = `${counter.page} went from ${counter.value} to ${value}`;
      this.violations.push(violation);
      this.#log(violation);
    }
    counter.value = value;
    counter.sentAtMs = sentAtMs;
    this.#slowestMs = Math.max(this.#slowestMs, performance.now() - sentAtMs);
  }
}
