/**
 * Connects backups and restores to web streams.
 *
 * @module
 */
import type { BackupOptions } from "./types.ts";
import { captureContext } from "../../../kit/context.ts";

/** A backup as a stream. @param waiting Lets virtual time pass. */
export function backupStream(
  open: (signal: AbortSignal) => AsyncGenerator<Uint8Array>,
  options: BackupOptions,
  waiting: <T>(promise: Promise<T>) => Promise<T> = (promise) => promise,
): ReadableStream<Uint8Array> {
  const cancelled = new AbortController();
  const signal = AbortSignal.any([cancelled.signal, ...options.signal ? [options.signal] : []]);
  const chunks = open(signal);
  return new ReadableStream(
    {
      async pull(controller) {
        signal.throwIfAborted();
        const { done, value } = await waiting(chunks.next());
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel(reason) {
        cancelled.abort(reason);
        chunks.return(undefined).catch(() => {});
      },
    },
    { highWaterMark: 0 },
  );
}

/** Feeds a stream to a restore, and cancels it afterwards. */
export async function restoreStream(
  stream: ReadableStream<Uint8Array>,
  load: (read: () => Promise<Uint8Array | undefined>) => Promise<void>,
): Promise<void> {
  if (typeof stream?.getReader !== "function") {
    throw new TypeError(
      "Cannot restore as 'stream' must be a ReadableStream, such as blob.stream()",
    );
  }
  const reader = stream.getReader();
  try {
    await load(async () => (await reader.read()).value);
  } finally {
    reader.cancel().catch(() => {}); // its failure is the one that is being thrown
  }
}

/** The user's `onProgress`, for an engine that may be on another thread. Its result is ignored. */
export function progressOf({ onProgress }: BackupOptions): BackupOptions["onProgress"] {
  const inCallerContext = captureContext();
  return onProgress &&
    ((progress) => void inCallerContext(() => onProgress(Object.freeze(progress))));
}
