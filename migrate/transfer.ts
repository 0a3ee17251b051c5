import { Code, ConnectError } from "@connectrpc/connect";
import type { PartitionId } from "../coordination/placement/mod.ts";
import type { Site } from "./site.ts";

/** So long a transfer waits for its caller. */
const IDLE_MS = 60_000;

/** One partition on its way. With a name it outlives the call that began it, and another call can take it over. */
export abstract class Transfer {
  protected readonly site: Site;
  readonly partition: PartitionId;
  /** Empty: it ends with its call. */
  readonly name: string;
  readonly #abort = new AbortController();
  #call: AbortController | undefined;
  /** `undefined`: it is this member that takes its time. */
  #idleSinceMs: number | undefined;
  #cancelTimer: () => void = () => {};

  constructor(site: Site, partition: PartitionId, name: string) {
    this.site = site;
    this.partition = partition;
    this.name = name;
    this.#expireWhenIdle();
  }

  /** Whether it may be forgotten to make room, without harm to data. */
  abstract get isSpare(): boolean;

  /** Aborts at its end, with what its caller is told. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Whether a call works on it. */
  get hasCall(): boolean {
    return this.#call !== undefined;
  }

  /** Idempotent. */
  end(reason: unknown): void {
    this.#cancelTimer();
    this.#abort.abort(reason);
    this.#call?.abort(reason);
  }

  /**
   * Gives it to a call. The one before may still seem alive: a broken connection can go unnoticed for minutes.
   *
   * @returns Aborts when the call is to stop; abort it when the call is over.
   */
  protected attach(hungUp: AbortSignal): AbortController {
    this.#call?.abort(new ConnectError("another call has taken this transfer over", Code.Aborted));
    this.signal.throwIfAborted();
    const call = this.#call = new AbortController();
    call.signal.addEventListener("abort", () => {
      this.#call = undefined;
      this.waitsForCaller(true);
      if (this.name === "") this.end(call.signal.reason);
    });
    const brokeOff = () => call.abort(new ConnectError("the call broke off", Code.Canceled));
    hungUp.addEventListener("abort", brokeOff);
    this.waitsForCaller(false);
    if (hungUp.aborted) brokeOff();
    return call;
  }

  protected waitsForCaller(waits: boolean): void {
    this.#idleSinceMs = waits || !this.hasCall ? this.site.runtime.clock.now() : undefined;
  }

  #expireWhenIdle(): void {
    const { clock } = this.site.runtime;
    const leftMs = (this.#idleSinceMs ?? clock.now()) + IDLE_MS - clock.now();
    if (leftMs > 0) this.#cancelTimer = clock.setTimer(leftMs, () => this.#expireWhenIdle());
    else this.end(new ConnectError("the caller was silent for a minute", Code.DeadlineExceeded));
  }
}
