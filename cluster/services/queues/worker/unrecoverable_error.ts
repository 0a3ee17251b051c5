/**
 * A handler throws this to fail its task without further attempts. The task is kept as failed, and
 * `retry` runs it again. It takes a message and a `cause`, as `Error` does, and may be extended.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { queue, UnrecoverableError } from "@ck/cluster/messaging";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination, logger: false });
 * const mail = queue<string>(cluster, "mail");
 * await using _worker = mail.work(({ data }) => {
 *   if (!data.includes("@")) throw new UnrecoverableError("no such mailbox");
 * });
 *
 * const id = await mail.add("ada", { attempts: 10 });
 * await coordination.advance(1_000);
 * const task = await mail.get(id);
 * assertEquals([task?.state, task?.attempts], ["failed", 1]);
 * ```
 */
export class UnrecoverableError extends Error {
  /** The name in a failed task's `failure`. */
  override name: string = "UnrecoverableError";
  /** Identifies the error where `instanceof` cannot: on another thread, and in what `result` throws. */
  readonly isUnrecoverable: true = true;
}

/** Never throws, whatever a handler threw. */
export function isUnrecoverable(thrown: unknown): boolean {
  try {
    return (thrown as UnrecoverableError | undefined)?.isUnrecoverable === true;
  } catch {
    return false;
  }
}
