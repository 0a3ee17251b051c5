/**
 * Drives a {@link Reflector} with a clock and the network.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { DeadlineTimer } from "../../kit/scheduling/deadline_timer.ts";
import { cryptoRandom } from "../../kit/random.ts";
import type { ApiServer, ApiServerOptions } from "./api_server.ts";
import { Reflector, type ReflectorEffect, type ReflectorInput } from "./core/reflector.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Follows the slices of one Service. */
export class Informer {
  readonly #reflector: Reflector = new Reflector(cryptoRandom());
  readonly #options: ApiServerOptions;
  readonly #clock: Clock;
  readonly #timer: DeadlineTimer;
  readonly #waiting: (() => void)[] = [];
  #server: ApiServer | undefined;
  #request: AbortController | undefined;

  constructor(options: ApiServerOptions, clock: Clock) {
    this.#options = options;
    this.#clock = clock;
    const expired = () => this.#feed({ type: "timeout" });
    this.#timer = new DeadlineTimer({ clock, expired, fired: () => {} });
  }

  /** Returns the cached state, after waiting for a list if one is due. */
  async query(): Promise<Pick<Reflector, "slices" | "failure">> {
    this.#feed({ type: "query" });
    if (this.#reflector.listing) await new Promise<void>((wake) => this.#waiting.push(wake));
    return this.#reflector;
  }

  /** Cancels the request and the timer. No query may follow. */
  close(): void {
    this.#request?.abort();
    this.#timer.cancel();
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }

  #feed(input: ReflectorInput): void {
    for (const effect of this.#reflector.step(input, this.#clock.now())) void this.#perform(effect);
    this.#timer.arm(this.#reflector.deadline);
    if (!this.#reflector.listing) this.#wake();
  }

  async #perform(effect: ReflectorEffect): Promise<void> {
    this.#request?.abort();
    if (effect.type === "rest") return;
    const { signal } = this.#request = new AbortController();
    const feed = (input: ReflectorInput) => {
      if (!signal.aborted) this.#feed(input);
    };
    try {
      const { ApiServer } = await loadModule(
        "discovery/kubernetes/api_server",
        () => import("./api_server.ts"),
      );
      this.#server ??= new ApiServer(this.#options);
      const server = this.#server;
      if (effect.type === "list") feed(await server.list(signal));
      else for await (const input of server.watch(effect, signal)) feed(input);
    } catch (error) {
      feed({ type: "failed", failure: error as Error });
    }
  }
}
