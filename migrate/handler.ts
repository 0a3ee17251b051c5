/**
 * The calls of `MigrationService`, for a server of `node:http2`.
 *
 * @module
 */
import {
  Code,
  ConnectError,
  createConnectRouter,
  createContextKey,
  createContextValues,
  type HandlerContext,
  type ServiceImpl,
} from "@connectrpc/connect";
import type { UniversalHandler } from "@connectrpc/connect/protocol";
import { compressionGzip, universalRequestFromNodeRequest } from "@connectrpc/connect-node";
import type { Http2ServerRequest, Http2ServerResponse, ServerHttp2Stream } from "node:http2";
import type { Cluster } from "../cluster/cluster.ts";
import { hasBearerSecret } from "../cluster/http/bearer.ts";
import { NEEDS_LONG_SECRET } from "../cluster/http/read_access.ts";
import { internalsOf } from "../cluster/member/internals.ts";
import { shown } from "../kit/pure/words.ts";
import { areShort } from "../kit/secrets.ts";
import { isFromThisMachine } from "../transport/secure/route_guard.ts";
import { MAX_ENTRY_BYTES } from "./entries.ts";
import type { Incoming } from "./incoming.ts";
import { MigrationService } from "./migration_pb.ts";
import { respond } from "./respond.ts";
import { checkOptions, MigrationContext, type MigrationOptions } from "./context.ts";
import { Transfers } from "./transfers.ts";

/** Answers requests of a `node:http2` server. */
export type MigrationHandler = (request: Http2ServerRequest, response: Http2ServerResponse) => void;

/** Options of {@link migrationHandler}. */
export interface MigrationHandlerOptions extends MigrationOptions {
  /** Answers all other requests. @default {undefined} 404 */
  readonly fallback?: MigrationHandler;
  /** Aborts all transfers and rejects new ones, as closing the member does. */
  readonly signal?: AbortSignal;
}

const PROTOCOL = {
  connect: false,
  grpcWeb: false,
  readMaxBytes: MAX_ENTRY_BYTES + 1_024,
  acceptCompression: [compressionGzip],
  compressMinBytes: Infinity, // clients offer gzip unasked, and it costs more than all the rest
};
const STREAM = createContextKey<ServerHttp2Stream | undefined>(undefined);

/**
 * Serves `MigrationService` on the port of your own `node:http2` server, to callers with the cluster's secret. Until the member has joined,
 * calls get `UNAVAILABLE`. Other machines and proxies get `PERMISSION_DENIED` unless a secret has 16 characters.
 * With any other server use {@link serveMigration}.
 *
 * @example Usage
 * ```ts
 * import type { Cluster } from "@ck/cluster";
 * import { migrationHandler } from "@ck/cluster/migrate";
 * import { getRequestListener } from "@hono/node-server";
 * import { createServer } from "node:http2";
 *
 * const serverOf = (cluster: Cluster) =>
 *   createServer(migrationHandler(cluster, { fallback: getRequestListener(cluster.routes().fetch) }));
 * ```
 *
 * @throws {TypeError | RangeError} When the member has no `secret`, there is no `provide`, or an option is wrong.
 */
export function migrationHandler(
  cluster: Cluster,
  options: MigrationHandlerOptions = {},
): MigrationHandler {
  const internals = internalsOf(cluster, "serve migration");
  checkOptions(options, cluster.config, ["fallback", "signal"]);
  const { fallback = (_, response) => void response.writeHead(404).end(), signal } = options;
  let transfers: Transfers | undefined;
  internals.onStart((runtime) =>
    transfers = new Transfers(new MigrationContext(runtime, internals, options))
  );
  signal?.addEventListener("abort", () => transfers?.close());
  const admit = ({ url, requestHeader: headers, values }: HandlerContext): Transfers => {
    if (transfers === undefined || signal?.aborted) {
      throw new ConnectError("this member does not serve now", Code.Unavailable);
    }
    const { migration } = transfers;
    const { secret, acceptedSecrets } = migration.runtime.options;
    const from = values.get(STREAM)?.session?.socket.remoteAddress ?? "";
    if (areShort([secret!, ...acceptedSecrets]) && !isFromThisMachine({ url, headers }, from)) {
      throw new ConnectError(NEEDS_LONG_SECRET, Code.PermissionDenied);
    }
    if (hasBearerSecret(headers.get("authorization"), migration.runtime.options)) {
      return transfers;
    }
    migration.warn("refused a migration without the cluster's secret");
    throw new ConnectError(
      "give the cluster's secret as the metadata 'authorization: Bearer …'",
      Code.Unauthenticated,
    );
  };
  const { handlers } = createConnectRouter(PROTOCOL).service(MigrationService, service(admit));
  return (request, response) => {
    const handler = handlers.find(({ requestPath }) => requestPath === request.url);
    if (handler === undefined || request.httpVersionMajor !== 2) return fallback(request, response);
    dispatch(handler, request, response).catch(() => request.stream.destroy());
  };
}

async function dispatch(
  handler: UniversalHandler,
  request: Http2ServerRequest,
  response: Http2ServerResponse,
): Promise<void> {
  const values = createContextValues().set(STREAM, request.stream);
  const call = universalRequestFromNodeRequest(request, response, undefined, values);
  await respond(await handler(call), response, call.signal);
}

function service(
  admit: (context: HandlerContext) => Transfers,
): ServiceImpl<typeof MigrationService> {
  const progress = ({ success, consumed: { count, checksum } }: Incoming) => ({
    success,
    count,
    checksum,
  });
  return {
    streamPartition({ partition, transfer, after: count, checksum }, context) {
      const transfers = admit(context);
      const after = { count, checksum };
      return transfers.outgoing(transfers.localPartition(String(partition)), transfer, after).send(
        after,
        context.signal,
      );
    },
    async receivePartition(messages, context) {
      const transfers = admit(context);
      const { requestHeader: metadata, signal: disconnected, values } = context;
      const partition = transfers.localPartition(metadata.get("partition"));
      const name = metadata.get("transfer") ?? "";
      const [after, count] = [numberIn(metadata, "after"), numberIn(metadata, "count")];
      const incoming = after === undefined
        ? await transfers.incoming(partition, {
          name,
          count,
          replace: metadata.get("replace") === "true",
        }, disconnected)
        : transfers.existingImport(name, partition);
      await incoming.receive({
        messages,
        after: after ?? 0,
        disconnected,
        isComplete: () => stillWaits(values.get(STREAM)),
      });
      return progress(incoming);
    },
    progress: ({ transfer }, context) => progress(admit(context).existingImport(transfer)),
  };
}

function numberIn(metadata: Headers, name: string): number | undefined {
  const text = metadata.get(name);
  if (text === null) return undefined;
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new ConnectError(
    `'${name}' must be a whole number: current value is ${shown(text)}`,
    Code.InvalidArgument,
  );
}

/**
 * Whether the caller still awaits a response after its last message. `node:http2` ends a truncated body like a
 * complete one, and as a client it ends the body before it cancels. Such a reset arrives before a ping's
 * acknowledgement.
 */
async function stillWaits(stream: ServerHttp2Stream | undefined): Promise<boolean> {
  const isOpen = () => stream !== undefined && !stream.closed && !stream.destroyed;
  if (isOpen()) await new Promise((resolve) => stream!.session!.ping(resolve));
  return isOpen();
}
