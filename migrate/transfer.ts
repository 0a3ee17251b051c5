import { Code, ConnectError } from "@connectrpc/connect";
import type { PartitionId } from "../cluster/coordination/placement/mod.ts";
import type { MigrationContext } from "./context.ts";

/** How long a transfer waits for its caller. */
const IDLE_MS = 60_000;

/** The transfer of one partition. With a name it outlives the call that began it, and another call can take it over. */
export abstract class Transfer {
  protected readonly migration: MigrationContext;
  readonly partition: PartitionId;
  /** Empty: it ends with its call. */
  readonly name: string;
  readonly #abort = new AbortController();
  #call: AbortController | undefined;
  /** `undefined` while this member, not the caller, is busy. */
  #idleSinceMs: number | undefined;
  #cancelTimer: () => void = () => {};

  constructor(migration: MigrationContext, partition: PartitionId, name: string) {
    this.migration = migration;
    this.partition = partition;
    this.name = name;
    this.#expireWhenIdle();
  }

  /** Whether it may be forgotten to make room, without harm to data. */
  abstract get isEvictable(): boolean;

  /** Aborts when the transfer ends, with the error for its caller. */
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
   * Attaches a call. The previous one may still seem alive: a broken connection can go unnoticed for minutes.
   *
   * @returns Aborts when the call is to stop; abort it when the call is over.
   */
  protected attach(disconnected: AbortSignal): AbortController {
    this.#call?.abort(new ConnectError("another call has taken this transfer over", Code.Aborted));
    this.signal.throwIfAborted();
    const call = this.#call = new AbortController();
    call.signal.addEventListener("abort", () => {
      this.#call = undefined;
      this.waitsForCaller(true);
      if (this.name === "") this.end(call.signal.reason);
    });
    const onDisconnect = () =>
      call.abort(new ConnectError("the call was interrupted", Code.Canceled));
    disconnected.addEventListener("abort", onDisconnect);
    this.waitsForCaller(false);
    if (disconnected.aborted) onDisconnect();
    return call;
  }

  protected waitsForCaller(waits: boolean): void {
    this.#idleSinceMs = waits || !this.hasCall ? this.migration.runtime.clock.now() : undefined;
  }

  #expireWhenIdle(): void {
    const { clock } = this.migration.runtime;
    const leftMs = (this.#idleSinceMs ?? clock.now()) + IDLE_MS - clock.now();
    if (leftMs > 0) this.#cancelTimer = clock.setTimer(leftMs, () => this.#expireWhenIdle());
    else this.end(new ConnectError("the caller sent nothing for a minute", Code.DeadlineExceeded));
  }
}
