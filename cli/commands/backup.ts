/**
 * `backup FILE` and `restore FILE`. They prove the secret by the members' handshake, and never send it.
 *
 * @module
 */
import { createReadStream } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import process from "node:process";
import { readBackup } from "../../cluster/backup/format.ts";
import { BACKUP_PROTOCOL, type Message } from "../../cluster/backup/protocol.ts";
import type { BackupProgress } from "../../cluster/backup/types.ts";
import { wordOf } from "../../kit/pure/words.ts";
import type { MessageStream } from "../../transport/rpc/message_stream.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { connect } from "../member_connection.ts";
import { Remote } from "../remote.ts";
import { secretOf } from "../state_dir.ts";
import { note, print, printable, printJson } from "../terminal.ts";

const PROGRESS_INTERVAL_MS = 1_000;

/** Replaces the file only when the backup is complete and on the disk. */
export async function backup(invocation: Invocation): Promise<Outcome> {
  const path = invocation.argument;
  const partial = `${path}.${process.pid}.partial`;
  const file = await open(partial, "wx", 0o600).catch((error) => {
    throw new Failure("usage", `cannot write ${path}: ${wordOf(error)}`);
  });
  const interrupted = () => void rm(partial, { force: true }).finally(() => process.exit(130));
  process.once("SIGINT", interrupted);
  try {
    const { entries } = await converse(
      invocation,
      (stream) => stream.send({ type: "backup" }),
      (bytes) => file.writeFile(bytes),
    );
    await file.sync();
    const { size } = await file.stat();
    await rename(partial, path);
    return report(invocation, "Saved", { entries, bytes: size });
  } finally {
    process.off("SIGINT", interrupted);
    await file.close();
    await rm(partial, { force: true });
  }
}

/** Verifies the whole file before the cluster hears of it. */
export async function restore(invocation: Invocation): Promise<Outcome> {
  const path = invocation.argument;
  const chunks = createReadStream(path)[Symbol.asyncIterator]();
  try {
    for await (const _ of readBackup(async () => (await chunks.next()).value));
  } catch (error) {
    throw new Failure("usage", `${path}: ${wordOf(error)}`);
  } finally {
    await chunks.return?.();
  }
  const progress = await converse(invocation, async (stream) => {
    await stream.send({ type: "restore" });
    for await (const bytes of createReadStream(path)) await stream.send(bytes);
    await stream.send({ type: "end" });
  });
  return report(invocation, "Restored", progress);
}

/** `cancel-restore`. */
export async function cancelRestore(invocation: Invocation): Promise<Outcome> {
  await converse(invocation, (stream) => stream.send({ type: "cancel" }));
  if (invocation.has("json")) printJson({ restoring: false });
  else print(["No restore is in progress."]);
  return "done";
}

function report(invocation: Invocation, verb: string, progress: BackupProgress): Outcome {
  const file = invocation.argument;
  if (invocation.has("json")) printJson({ file, ...progress });
  else print([printable(`${verb} ${file}: ${describe(progress)}.`)]);
  return "done";
}

function describe({ entries, bytes }: BackupProgress): string {
  return `${entries.toLocaleString("en")} ${entries === 1 ? "entry" : "entries"}, ${
    (bytes / 1e6).toFixed(1)
  } MB`;
}

/** Sends a command, and receives until the member reports its end. */
async function converse(
  invocation: Invocation,
  send: (stream: MessageStream<Message>) => Promise<void>,
  onBytes?: (bytes: Uint8Array) => Promise<void>,
): Promise<BackupProgress> {
  const secret = secretOf(invocation);
  const timeoutMs = invocation.timeoutMs(Infinity);
  const remote = new Remote(invocation);
  await remote.clusterStatus();
  await using connection = await connect<Message>(remote, BACKUP_PROTOCOL, { secret, timeoutMs });
  // If the member stops reading, its error says why.
  send(connection.stream).catch((error) => error?.code !== undefined && connection.abort());
  let progress: BackupProgress = { entries: 0, bytes: 0 };
  for (let nextNoteMs = performance.now() + PROGRESS_INTERVAL_MS;;) {
    const message = await connection.receive();
    if (ArrayBuffer.isView(message)) await onBytes?.(message);
    else if (message.type === "error") throw new Failure("failed", message.message);
    else if (message.type !== "progress") return progress;
    else progress = { entries: message.entries, bytes: message.bytes };
    if (performance.now() < nextNoteMs || invocation.has("json")) continue;
    nextNoteMs = performance.now() + PROGRESS_INTERVAL_MS;
    note([describe(progress)]);
  }
}
