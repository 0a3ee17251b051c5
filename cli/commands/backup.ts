/**
 * `backup FILE` and `restore FILE`. They prove the secret by the members' handshake, and never send it.
 *
 * @module
 */
import { BACKUP_PROTOCOL, type Message } from "../../cluster/member/backup/protocol.ts";
import type { BackupProgress } from "../../cluster/member/backup/types.ts";
import type { MessageStream } from "../../transport/rpc/message_stream.ts";
import { openInput } from "../backup_input.ts";
import { describeProgress, openOutput, writing } from "../backup_output.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { connect } from "../member_connection.ts";
import { Remote } from "../remote.ts";
import { secretOf } from "../state_dir.ts";
import { note, print, printable, printJson } from "../terminal.ts";

const PROGRESS_INTERVAL_MS = 1_000;

/** `backup FILE`. */
export async function backup(invocation: Invocation): Promise<Outcome> {
  const output = await openOutput(invocation.argument);
  try {
    let bytes = 0;
    const { entries } = await converse(
      invocation,
      (stream) => stream.send({ type: "backup" }),
      (chunk) => {
        bytes += chunk.length;
        return writing(() => output.write(chunk));
      },
    );
    await writing(output.commit);
    return report(invocation, "Saved", { entries, bytes });
  } finally {
    await output.close();
  }
}

/** `restore FILE`. */
export async function restore(invocation: Invocation): Promise<Outcome> {
  const input = await openInput(invocation.argument);
  try {
    const progress = await converse(invocation, async (stream) => {
      await stream.send({ type: "restore" });
      try {
        for (let bytes; (bytes = await input.read()) !== undefined;) await stream.send(bytes);
      } finally {
        await stream.send({ type: "end" });
      }
    });
    return report(invocation, "Restored", progress);
  } finally {
    await input.close();
  }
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
  else {
    print([
      printable(`${verb} ${file === "-" ? "the backup" : file}: ${describeProgress(progress)}.`),
    ]);
  }
  return "done";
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
  const connection = await connect<Message>(remote, BACKUP_PROTOCOL, { secret, timeoutMs });
  // If the member stops reading, its error says why.
  send(connection.stream).catch((error) => error?.code !== undefined && connection.abort());
  let progress: BackupProgress = { entries: 0, bytes: 0 };
  try {
    for (let nextNoteMs = performance.now() + PROGRESS_INTERVAL_MS;;) {
      const message = await connection.receive();
      if (ArrayBuffer.isView(message)) await onBytes?.(message);
      else if (message.type === "error") throw new Failure("failed", message.message);
      else if (message.type !== "progress") return progress;
      else progress = { entries: message.entries, bytes: message.bytes };
      if (performance.now() < nextNoteMs || invocation.has("json")) continue;
      nextNoteMs = performance.now() + PROGRESS_INTERVAL_MS;
      note([describeProgress(progress)]);
    }
  } finally {
    await connection.close();
  }
}
