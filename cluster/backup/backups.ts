import { abortable } from "@std/async";
import { backendOf } from "../../coordination/coordination.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { Transport } from "../../transport/transport.ts";
import { BACKUP_PROTOCOL } from "./protocol.ts";
import { type BackupCommands, serveCommand } from "./serve.ts";
import type { StoreContext } from "../../store/client/member.ts";
import { backUp } from "./backup.ts";
import { LeaderService } from "./leader_service.ts";
import { Restore } from "./restore.ts";
import type { BackupOptions } from "./types.ts";

/** The backups and restores of one member. */
export class Backups implements BackupCommands {
  /** Accepts the command line. */
  readonly transport: Transport;
  readonly #hasSecret: boolean;
  readonly #closed = new AbortController();
  readonly #context: StoreContext;
  readonly #leaders: LeaderService;

  constructor(context: StoreContext, hasSecret: boolean) {
    this.#hasSecret = hasSecret;
    this.transport = context.protocols.transport(BACKUP_PROTOCOL);
    this.transport.serve({ packet: () => {}, connection: (conn) => serveCommand(conn, this) });
    this.#context = context;
    this.#leaders = new LeaderService(context);
  }

  get healthReasons(): readonly string[] {
    return this.#context.state.restore === undefined ? [] : [
      "a restore is in progress, so stores, objects and jobs are unavailable: if its process has ended, restore again or call cancelRestore()",
    ];
  }

  assertEnabled(): void {
    if (!this.#hasSecret) {
      throw new ClusterError(
        "otherSecret",
        "Cannot back up or restore remotely as the cluster has no secret: set CK_SECRET",
      );
    }
    if (backendOf(this.#context.coordination)!.hasConsensus === false) {
      throw new ClusterError("noAgreement", "Cannot back up or restore as gossip() has no stores");
    }
  }

  /** @param waiting Lets virtual time pass. */
  backup(
    options: BackupOptions,
    waiting: <T>(promise: Promise<T>) => Promise<T> = (promise) => promise,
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
      const read = async () => (await abortable(reader.read(), this.#closed.signal)).value;
      await new Restore(this.#context, this.#leaders).run(read, options);
    } finally {
      reader.cancel().catch(() => {}); // its failure is the one that is being thrown
    }
  }

  cancelRestore(signal?: AbortSignal): Promise<void> {
    const cancelled = new Restore(this.#context, this.#leaders).cancel();
    return signal === undefined ? cancelled : abortable(cancelled, signal);
  }

  close(): void {
    this.#leaders.close();
    this.#closed.abort(new StoppedError("restore"));
  }
}
