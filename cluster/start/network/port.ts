/**
 * Opens the members' port for `Cluster.join()`.
 *
 * @module
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isLoopbackAddr, splitHostPort } from "../../../kit/pure/ip.ts";
import type { KeepAlive } from "../../../kit/keep_alive.ts";
import { backendOf } from "../../coordination/coordination.ts";
import { DirectStreams } from "../../../transport/direct/direct_streams.ts";
import type { ClientTlsOptions } from "../../../transport/http2.ts";
import {
  type Listener,
  type ListenOptions,
  listenWith,
  type ServerTlsOptions,
} from "../../../transport/server/listen.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import { assertChoicesMade } from "../options/required_choices.ts";
import { isClusterWorker } from "../process/cluster_worker.ts";
import { listenHost } from "./listen_host.ts";
import { memberAddress } from "./member_address.ts";

/** Options of {@link openPort}. */
export interface PortOptions {
  readonly member: ResolvedOptions;
  /** `host:port` or `:port`. */
  readonly listen: string;
  /** Ports to try instead of the one in `listen`. */
  readonly candidates: AsyncIterable<number> | undefined;
  /** What to do about a port that is in use. */
  readonly remedy: string;
  readonly advertiseAddr: string | undefined;
  readonly seeds: readonly string[];
  /** Whether the member is a copy without configuration. */
  readonly isUnconfigured: boolean;
  /** Whether it stays on loopback although it has a secret. */
  readonly staysLocal: boolean;
  readonly keepAlive: KeepAlive;
  readonly signal: AbortSignal | undefined;
}

/** A port that was opened for a member. */
export interface Port {
  readonly server: Listener;
  readonly direct: DirectStreams;
  /** The value for the member's `advertiseAddr` option. */
  readonly advertiseAddr: string;
  /** Sets the handler, once. Earlier requests wait for it: peers keep dialling a port that was in use before. */
  serve(fetch: ListenOptions["fetch"]): void;
}

type Bind = (port: number) => Promise<Listener>;

const RETRY_MS = 100;
/** How long a process manager may take to signal the worker that it replaces. */
const SIGNAL_DELAY_MS = 35_000;

/**
 * Opens the listener.
 *
 * @throws {TypeError} When `listen` is no address, or as {@link assertChoicesMade}.
 * @throws {Error} When the address cannot be bound.
 */
export async function openPort(options: PortOptions): Promise<Port> {
  const { member, listen, candidates, advertiseAddr, seeds, keepAlive, signal } = options;
  const { coordination, discovery, secret, tls, logger } = member;
  const digits = /^(.*):(\d{1,5})$/.exec(String(listen));
  const [, host = "", port = ""] = digits ?? [];
  if (digits === null || (host !== "" && splitHostPort(host) === undefined)) {
    throw new TypeError(
      `Cannot join as 'listen' must be host:port or :port: current value is ${listen}`,
    );
  }
  const servers = backendOf(coordination)!.servers ?? [];
  const isOpen = [...seeds, advertiseAddr ?? ""].some(isRemote) || discovery !== undefined ||
    (secret !== undefined && !options.staysLocal) || servers.length > 0;
  const hostname = host !== "" ? host : await listenHost({
    isOpen,
    advertiseAddr: advertiseAddr || ":1",
    peers: [...seeds, ...servers],
    onFallback: discovery === undefined ? (warning) => logger.warn(warning) : undefined,
    signal,
  });
  await assertMayOpen(hostname, options);
  const direct = new DirectStreams(tls, keepAlive);
  const handler = Promise.withResolvers<ListenOptions["fetch"]>();
  const fetch: ListenOptions["fetch"] = async (request, env) =>
    (await handler.promise)(request, env);
  const bind: Bind = (port) =>
    listenWith(
      { hostname, port, fetch, ...(tls !== undefined && { tls: serverTls(tls) }) },
      { onDirect: direct.accept, keepAlive },
    );
  const server = candidates === undefined
    ? await bindFixed(bind, Number(port), options)
    : await bindFirstFree(bind, candidates);
  const isAny = hostname === "0.0.0.0" || hostname === "[::]" || hostname === "::";
  return {
    server,
    direct,
    serve: handler.resolve,
    advertiseAddr: advertiseAddr ?? (isAny ? `:${server.port}` : server.addr),
  };
}

async function assertMayOpen(hostname: string, options: PortOptions): Promise<void> {
  const { member, advertiseAddr, seeds, isUnconfigured, signal } = options;
  if (!isLoopbackAddr(hostname)) {
    return assertChoicesMade(member, `listens on ${hostname}`, isUnconfigured);
  }
  if (!advertiseAddr) return;
  const peers = [...seeds, ...backendOf(member.coordination)!.servers ?? []];
  const addr = await memberAddress({ advertiseAddr, peers, onFallback() {}, signal });
  if (!isLoopbackAddr(addr)) assertChoicesMade(member, `advertises ${addr}`);
}

/** Hyper-V and WSL reserve blocks of ports, for which Windows reports `EACCES`. */
async function bindFirstFree(bind: Bind, ports: AsyncIterable<number>): Promise<Listener> {
  let denied: Error | undefined;
  for await (const port of ports) {
    try {
      return await bind(port);
    } catch (error) {
      if (codeOf(error) === "EACCES") denied ??= error as Error;
      else if (codeOf(error) !== "EADDRINUSE") throw error;
    }
  }
  const state = denied === undefined ? "in use" : `in use or reserved (${denied.message})`;
  throw new Error(`Cannot join as all default ports are ${state}: give 'listen' and 'seeds'`);
}

/** A worker of `node:cluster` waits for its port, since a reload starts it before its predecessor stops. */
async function bindFixed(bind: Bind, port: number, options: PortOptions): Promise<Listener> {
  const { member: { drainTimeoutMs, logger }, remedy, signal } = options;
  const limitMs = drainTimeoutMs + SIGNAL_DELAY_MS;
  const untilMs = performance.now() + limitMs;
  for (let tries = 0;; tries++) {
    try {
      const server = await bind(port);
      if (tries > 0) logger.warn(`the wait for port ${port} is over`);
      return server;
    } catch (error) {
      if (codeOf(error) !== "EADDRINUSE") throw error;
      const { message, cause } = error as Error;
      if (!isClusterWorker() || performance.now() >= untilMs) {
        throw new Error(`${message.replace(/\.$/, "")}. ${remedy}`, { cause });
      }
    }
    if (tries === 0) {
      logger.warn(
        `port ${port} is in use: waiting up to ${
          limitMs / 1_000
        } s for the worker that this one replaces. Workers that run side by side need a port each`,
      );
    }
    await sleep(RETRY_MS);
    signal?.throwIfAborted();
  }
}

function codeOf(error: unknown): unknown {
  return (error as { readonly cause?: { readonly code?: unknown } }).cause?.code;
}

/** Mutual TLS: the server presents the member's certificate and requires one from each client. */
function serverTls({ ca, cert, key, certificates }: ClientTlsOptions): ServerTlsOptions {
  return {
    requestClientCert: true,
    ...(certificates !== undefined && { certificates }),
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && { cert }),
    ...(key !== undefined && { key }),
  };
}

/** Whether an address names a host that is not the loopback. */
function isRemote(addr: string): boolean {
  return Boolean(splitHostPort(addr)?.host) && !isLoopbackAddr(addr);
}
