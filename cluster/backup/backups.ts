import { abortable } from "@std/async";
import type { StoreContext } from "../../store/client/member.ts";
import { backUp } from "./backup.ts";
import { LeaderService } from "./leader_service.ts";
import { Restore } from "./restore.ts";
import type { BackupOptions } from "./types.ts";

/** The backups and restores of one member. */
export class Backups {
  readonly #context: StoreContext;
  readonly #leaders: LeaderService;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#leaders = new LeaderService(context);
  }

  get healthReasons(): readonly string[] {
    return this.#context.state.restore === undefined ? [] : [
      "a restore is in progress, so stores, objects and jobs are unavailable: if its process has ended, restore again or call cancelRestore()",
    ];
  }

  /** @param waiting Lets virtual time pass. */
  backup(
    options: BackupOptions,
    waiting: <T>(promise: Promise<T>) => Promise<T>,
  ): ReadableStream<Uint8Array> {
    const cancelled = new AbortController();
    const signal = AbortSignal.any([cancelled.signal, ...options.signal ? [options.signal] : []]);
    const chunks = backUp(this.#context, this.#leaders, { ...options, signal });
    return new ReadableStream({
      async pull(controller) {
        signal.throwIfAborted();
        const { done, value } = await waiting(chunks.next());
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel: (reason) => cancelled.abort(reason),
    }, { highWaterMark: 0 });
  }

  async restore(stream: ReadableStream<Uint8Array>, options: BackupOptions): Promise<void> {
    if (typeof stream?.getReader !== "function") {
      throw new TypeError(
        "Cannot restore as 'stream' must be a ReadableStream, such as blob.stream()",
      );
    }
    const reader = stream.getReader();
    try {
      const read = async () => (await reader.read()).value;
      await new Restore(this.#context, this.#leaders).run(read, options);
    } finally {
      reader.cancel().catch(() => {}); // its failure is the one that is being thrown
    }
  }

  cancelRestore(signal: AbortSignal | undefined): Promise<void> {
    const cancelled = new Restore(this.#context, this.#leaders).cancel();
    return signal === undefined ? cancelled : abortable(cancelled, signal);
  }

  close(): void {
    this.#leaders.close();
  }
}
