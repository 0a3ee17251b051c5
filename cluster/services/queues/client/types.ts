import type { QueueWorker, WorkOptions } from "../api/types.ts";
import type { QueueClient, QueueControls } from "../caller/types.ts";
import type { TaskHandler } from "../worker/task_handler.ts";

/** A queue, for a program that is not a member. */
export type ClientQueue<T, R = unknown> = QueueClient<T> & QueueControls<R> & {
  /**
   * Starts a worker in this process, which holds no data and only dials out. Its tasks keep running
   * when it changes to another member.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * const mail = client.queue<string>("mail");
   * const sent = Promise.withResolvers<string>();
   * await using _worker = mail.work(({ data }) => sent.resolve(data), { concurrency: 10 });
   * await mail.add("ada@example.com");
   * assertEquals(await sent.promise, "ada@example.com");
   * ```
   *
   * @throws {TypeError | RangeError} When an argument is wrong, or the client has 1,000 workers.
   * @throws {StoppedError} After the client's `close()`.
   */
  work(handler: TaskHandler<T, R>, options?: WorkOptions): QueueWorker;
};
