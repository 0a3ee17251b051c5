/**
 * Infers a request's HTTP version from server-specific details, since `Request` does not expose it.
 *
 * @module
 */
import { hostPort } from "../../kit/pure/ip.ts";

/** The part of `@hono/node-server`'s environment that is used here. */
export interface NodeEnv {
  readonly incoming: {
    readonly httpVersionMajor: number;
    readonly url?: string;
    readonly socket?: { readonly remoteAddress?: string; readonly remotePort?: number };
  };
  readonly outgoing: unknown;
}

/** Whether a handler's environment is that of `@hono/node-server`. */
export function isNodeEnv(env: unknown): env is NodeEnv {
  return typeof (env as NodeEnv | undefined)?.incoming?.httpVersionMajor === "number";
}

/**
 * Returns the major HTTP version.
 *
 * - `@hono/node-server`, on any runtime, exposes the version from `node:http` or `node:http2`.
 * - `Deno.serve` has a `host` header only for HTTP/1.1, since HTTP/2 uses `:authority`.
 * - `Bun.serve` exposes `:authority` as `host` after the other well-known headers, while HTTP/1
 *   clients send `host` first (RFC 9112 §3.2). A request with only that header counts as HTTP/2.
 */
export function httpVersionMajor(request: Request, env: unknown): number {
  if (isNodeEnv(env)) return env.incoming.httpVersionMajor;
  const { headers } = request;
  // RFC 9113 §8.2.2: connection-specific headers make an HTTP/2 request malformed.
  if (headers.has("connection") || headers.has("transfer-encoding") || headers.has("upgrade")) {
    return 1;
  }
  if (!headers.has("host")) return 2;
  const inOrder = (headers as { toJSON?: () => Record<string, unknown> }).toJSON?.();
  if (inOrder === undefined) return 1;
  const names = Object.keys(inOrder);
  return names[0] === "host" && names.length > 1 ? 1 : 2;
}

/** Returns the client's address for diagnostics: `host:port`, or `unknown`. */
export function remoteAddrOf(request: Request, env: unknown): string {
  if (isNodeEnv(env)) {
    const { remoteAddress, remotePort } = env.incoming.socket ?? {};
    return formatAddr(remoteAddress, remotePort);
  }
  const remote = (env as DenoInfo | undefined)?.remoteAddr;
  if (remote !== undefined) return formatAddr(remote.hostname, remote.port);
  const bun = env as BunServer | undefined;
  if (typeof bun?.requestIP === "function") {
    const from = bun.requestIP(request);
    return formatAddr(from?.address, from?.port);
  }
  return "unknown";
}

/** Returns the path as the client spelled it. `Bun.serve` has already resolved `\` and `..` in it. */
export function rawPathOf(request: Request, env: unknown): string {
  const target = (isNodeEnv(env) ? env.incoming.url : undefined) ?? request.url;
  return /^(?:[\w+]+:\/\/[^/]*)?([^?]*)/.exec(target)![1]!;
}

interface DenoInfo {
  readonly remoteAddr?: { readonly hostname?: string; readonly port?: number };
}

interface BunServer {
  requestIP?(
    request: Request,
  ): { readonly address: string; readonly port: number } | null | undefined;
}

function formatAddr(host: string | undefined, port: number | undefined): string {
  return host === undefined || port === undefined ? "unknown" : hostPort(host, port);
}
