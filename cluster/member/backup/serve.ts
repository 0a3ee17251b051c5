import { ClusterError } from "../../coordination/errors.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import type { Conn } from "../../../transport/transport.ts";
import { MessageStream } from "../../../transport/rpc/message_stream.ts";
import type { Message } from "./protocol.ts";
import type { BackupOptions } from "./types.ts";

/** What the command line can ask of a member. */
export interface BackupCommands {
  /** @throws {ClusterError} When this member serves none. */
  assertEnabled(): void;
  backup(options: BackupOptions): ReadableStream<Uint8Array>;
  restore(stream: ReadableStream<Uint8Array>, options: BackupOptions): Promise<void>;
  cancelRestore(): Promise<void>;
}

/** A client that stops sending must not keep the cluster blocked. */
const IDLE_TIMEOUT_MS = 60_000;

/** Serves one command of the command line. */
export async function serveCommand(conn: Conn, commands: BackupCommands): Promise<void> {
  const stream = new MessageStream<Message>(conn);
  const receive = () => {
    conn.setReadDeadline(IDLE_TIMEOUT_MS);
    return stream.receive();
  };
  const options: BackupOptions = {
    onProgress: (progress) => void stream.send({ type: "progress", ...progress }).catch(() => {}),
  };
  try {
    const request = await receive();
    commands.assertEnabled();
    const type = ArrayBuffer.isView(request) ? undefined : request.type;
    if (type === "backup") {
      for await (const bytes of commands.backup(options)) await stream.send(bytes);
    } else if (type === "cancel") await commands.cancelRestore();
    else if (type === "restore") {
      const input = new ReadableStream<Uint8Array>(
        {
          async pull(controller) {
            const message = await receive();
            if (ArrayBuffer.isView(message)) controller.enqueue(message);
            else controller.close();
          },
        },
        { highWaterMark: 0 },
      );
      await commands.restore(input, options);
    } else throw new TypeError("The command is unknown: upgrade this member");
    await stream.send({ type: "end" });
  } catch (error) {
    const reason = error instanceof ClusterError ? error.reason : "failed";
    await stream.send({ type: "error", reason, message: wordOf(error) }).catch(() => {});
  }
  await conn.close().catch(() => {});
}
