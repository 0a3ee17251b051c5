/**
 * Users of the shop. They increment counters through its ready endpoints, as kube-proxy or a load
 * balancer would route them, and never retry. The check of containers uses them too.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import { repeat, until } from "./processes.ts";

const COUNTERS = 100;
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

/** A server that is ready for requests. */
export interface Endpoint {
  readonly ip: string;
  readonly port: number;
}

/** The values that a counter may have. */
export interface Range {
  readonly min: number;
  readonly max: number;
}

/** Options of {@link Load}. */
export interface LoadOptions {
  /** The time between requests. Default: 200. */
  readonly everyMs?: number;
  /** The counters' values at the start. Default: all 0. */
  readonly initial?: readonly Range[];
}

/** Sends requests at a steady rate, and checks each response. */
export class Load implements Disposable {
  readonly failures: FailedRequest[] = [];
  /** Acknowledged writes that were lost, and writes that counted twice. */
  readonly violations: string[] = [];
  readonly #counters: readonly Counter[];
  readonly #everyMs: number;
  readonly #abort: AbortController = new AbortController();
  readonly #log: (line: string) => void;
  #endpoints: readonly Endpoint[] = [];
  #requests = 0;
  #slowestMs = 0;

  constructor(log: (line: string) => void, { everyMs = 200, initial }: LoadOptions = {}) {
    this.#log = log;
    this.#everyMs = everyMs;
    this.#counters = Array.from({ length: COUNTERS }, (_, i) => {
      const { min, max } = initial?.[i] ?? { min: 0, max: 0 };
      return { page: `page-${i}`, isBusy: false, value: min, uncertain: max - min, sentAtMs: 0 };
    });
  }

  /** The values that the counters may have now. */
  get ranges(): readonly Range[] {
    return this.#counters.map(({ value, uncertain, isBusy }) => ({
      min: value,
      max: value + uncertain + Number(isBusy),
    }));
  }

  get summary(): string {
    return `${this.failures.length} of ${this.#requests} requests failed, ` +
      `and the slowest success took ${(this.#slowestMs / 1_000).toFixed(1)} s`;
  }

  /** @param readyEndpoints Called every second. */
  async start(readyEndpoints: () => Promise<readonly Endpoint[]>): Promise<void> {
    void repeat({ everyMs: 1_000, signal: this.#abort.signal, log: this.#log }, async () => {
      this.#endpoints = await readyEndpoints();
    });
    await this.routable();
    void this.#run();
  }

  /** Waits until requests have a pod to go to. */
  async routable(): Promise<void> {
    await until("an endpoint is ready", () => this.#endpoints.length > 0);
  }

  /** Waits until every counter has taken a new write, which also proves its earlier ones. */
  async writesEverywhere(): Promise<void> {
    const sinceMs = performance.now();
    await until(
      "every counter takes a write",
      () => this.#counters.every(({ sentAtMs }) => sentAtMs > sinceMs),
    );
  }

  /** Sends no more requests, and waits for those in flight. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await until("the requests have ended", () => this.#counters.every(({ isBusy }) => !isBusy));
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  async #run(): Promise<void> {
    for (let i = 0; !this.#abort.signal.aborted; i++, await delay(this.#everyMs)) {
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
      if (endpoint === undefined) throw new Error("no endpoint is ready");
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
