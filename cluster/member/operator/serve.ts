import { Buffer } from "node:buffer";
import { ClusterError } from "../../coordination/errors.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import { MessageStream } from "../../../transport/rpc/message_stream.ts";
import type { Conn } from "../../../transport/transport.ts";
import type { ClusterAdmin } from "../cluster_access.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { OPERATOR_PROTOCOL, type OperatorMessage, type OperatorRequest } from "./protocol.ts";
import { execute } from "./commands.ts";

const REQUEST_TIMEOUT_MS = 10_000;

/** Accepts the operator's commands. */
export function serveOperators(cluster: ClusterAdmin, runtime: MemberRuntime): void {
  runtime.protocols.transport(OPERATOR_PROTOCOL).serve({
    packet: () => {},
    connection: (conn) => serveCommand(conn, cluster, runtime),
  });
}

async function serveCommand(
  conn: Conn,
  cluster: ClusterAdmin,
  runtime: MemberRuntime,
): Promise<void> {
  const stream = new MessageStream<OperatorMessage>(conn);
  const disconnected = new AbortController();
  try {
    conn.setReadDeadline(REQUEST_TIMEOUT_MS);
    const request = await stream.receive() as OperatorRequest;
    conn.setReadDeadline(undefined);
    // Without a secret the handshake proves nothing.
    if (runtime.options.secret === undefined) {
      throw new ClusterError(
        "otherSecret",
        "Cannot execute the command as the cluster has no secret: set CK_SECRET",
      );
    }
    void stream.receive().catch(() => {}).then(() => disconnected.abort());
    for await (
      const result of execute(request, { cluster, runtime, signal: disconnected.signal })
    ) {
      await stream.send(Buffer.from(JSON.stringify(result)));
      await stream.send({ type: "result" });
    }
    await stream.send({ type: "end" });
  } catch (error) {
    const reason = error instanceof ClusterError ? error.reason : "failed";
    const message = error instanceof Error ? error.message : wordOf(error);
    await stream.send({ type: "error", reason, message }).catch(() => {});
  }
  await conn.close().catch(() => {});
}
