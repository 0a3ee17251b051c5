import { abortable } from "@std/async";
import { backendOf } from "../../coordination/coordination.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import type { Transport } from "../../../transport/transport.ts";
import type { StoredFormats } from "./stored_formats.ts";
import { BACKUP_PROTOCOL } from "./protocol.ts";
import { type BackupCommands, serveCommand } from "./serve.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { backUp, type BackupPart, localPartOf } from "./backup.ts";
import { LeaderService } from "./leader_service.ts";
import { Restore } from "./restore.ts";
import type { BackupOptions } from "./types.ts";
import { backupStream, restoreStream } from "./streams.ts";

/** The backups and restores of one member. */
export class Backups implements BackupCommands {
  /** Accepts the command line. */
  readonly transport: Transport;
  readonly #hasSecret: boolean;
  readonly #closed = new AbortController();
  readonly #context: StoreContext;
  readonly #leaders: LeaderService;

  constructor(context: StoreContext, formats: StoredFormats, hasSecret: boolean) {
    this.#hasSecret = hasSecret;
    this.transport = context.protocols.transport(BACKUP_PROTOCOL);
    this.transport.serve({ packet: () => {}, connection: (conn) => serveCommand(conn, this) });
    this.#context = context;
    this.#leaders = new LeaderService(context, formats);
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
    this.#assertJoined();
  }

  /** Without a state, the cluster would look empty. */
  #assertJoined(): void {
    if (this.#context.state.partitions.length > 0) return;
    throw new ClusterError(
      "noMajority",
      "Cannot back up or restore as this member is still starting: try again once it is ready, or use another member",
    );
  }

  backup(options: BackupOptions): ReadableStream<Uint8Array> {
    return backupStream((signal) => this.chunks({ ...options, signal }), options);
  }

  restore(stream: ReadableStream<Uint8Array>, options: BackupOptions): Promise<void> {
    return restoreStream(stream, (read) => this.load(read, options));
  }

  chunks(options: BackupOptions): AsyncGenerator<Uint8Array> {
    this.#assertJoined();
    return backUp(this.#context, this.#leaders, options);
  }

  /** See {@link localPartOf}. */
  localPartOf(partition: number): (() => BackupPart) | undefined {
    return localPartOf(this.#context, this.#leaders.formats, partition);
  }

  load(read: () => Promise<Uint8Array | undefined>, options: BackupOptions): Promise<void> {
    this.#assertJoined();
    return new Restore(this.#context, this.#leaders).run(
      () => abortable(read(), this.#closed.signal),
      options,
    );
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
