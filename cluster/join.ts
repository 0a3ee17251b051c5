/**
 * Starts a member on its own listener.
 *
 * @module
 */
import { Hono } from "hono";
import { isLoopback, parseIp, splitHostPort } from "../kit/ip.ts";
import type { Logger } from "../kit/logger.ts";
import type { ClientTlsOptions } from "../transport/http2.ts";
import type { DirectStreams } from "../transport/direct/direct_streams.ts";
import { type Listener, listenWith, type ServerTlsOptions } from "../transport/listen.ts";
import type { Cluster } from "./cluster.ts";
import { backendOf } from "../coordination/coordination.ts";
import { type ClusterOptions, resolveOptions } from "./options.ts";
import { seedsOf } from "./start/option_checks.ts";
import { listenHost } from "./start/listen_host.ts";
import { closeOnSignals } from "./start/signals.ts";

/** Options of `Cluster.join()`, which opens a port of its own. */
export interface JoinOptions extends Omit<ClusterOptions, "advertiseAddr"> {
  /** See `start()`. */
  readonly seeds?: readonly string[];
  /**
   * `host:port` or `:port`; 0 takes a free port. Without a host, other machines reach it only if there is a `secret`, or if seeds or discovery
   * are on other machines; the log says so. It then listens in the address family that it advertises. @default {":7946"}
   */
  readonly listen?: string;
  /** The address that other members connect to, if it differs from `listen`. */
  readonly advertiseAddr?: string;
  /**
   * Whether SIGTERM and SIGINT close the member before they end the process. If the program listens to them too, it decides when to exit.
   * A second SIGINT exits immediately. @default {true}
   */
  readonly closeOnSignals?: boolean;
  /** Cancels the join and releases all resources. */
  readonly signal?: AbortSignal;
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

/**
 * Opens a port, starts a member there, and closes both together.
 *
 * @param make Creates the member, which calls `onClosed` once it is closed.
 */
export async function listenAndJoin(
  options: JoinOptions,
  make: (options: ClusterOptions, onClosed: () => Promise<void>, direct?: DirectStreams) => Cluster,
): Promise<Cluster> {
  const {
    seeds,
    listen: at = ":7946",
    advertiseAddr = "",
    closeOnSignals: closes = true,
    ...rest
  } = options;
  const { signal, ...own } = rest;
  const callOptions = signal === undefined ? {} : { signal };
  signal?.throwIfAborted();
  if (own.coordination !== undefined && backendOf(own.coordination)?.simulatedHost !== undefined) {
    const cluster = make({ ...own, advertiseAddr }, () => Promise.resolve());
    await cluster.start(seeds, callOptions);
    return cluster;
  }
  const { secret, logger } = resolveOptions({ ...own, advertiseAddr: advertiseAddr || ":1" });
  const app = new Hono();
  const closed = Promise.withResolvers<void>();
  let close = () => closed.promise;
  const undo = [await replaceMemberAt(at, () => close())];
  const onClosed = async () => {
    for (const act of undo) act();
    closed.resolve();
    await port?.server.close();
  };
  let port: Port | undefined;
  try {
    port = await openPort({
      ...options,
      seeds: seedsOf(seeds),
      logger,
      ...(secret !== undefined && { secret }),
    }, app);
    const cluster = make({ ...own, advertiseAddr: port.advertiseAddr }, onClosed, port.direct);
    app.route("/", cluster.routes());
    app.route("/cluster", cluster.api());
    app.route("/", cluster.metricsRoutes());
    close = () => cluster.close();
    if (closes) undo.push(closeOnSignals(cluster));
    await cluster.start(seeds, callOptions);
    return cluster;
  } catch (error) {
    await onClosed();
    throw error;
  }
}

/** A port that was opened for a member. */
interface Port {
  readonly server: Listener;
  readonly direct: DirectStreams;
  /** The value for the member's `advertiseAddr` option. */
  readonly advertiseAddr: string;
}

/**
 * Opens the listener.
 *
 * @throws {TypeError} When `listen` is no address.
 * @throws {Error} When the address cannot be bound.
 */
async function openPort(
  options: JoinOptions & { readonly logger: Logger },
  app: Hono,
): Promise<Port> {
  const { seeds, discovery, secret, tls, listen: at = ":7946", advertiseAddr, logger } = options;
  const digits = /^(.*):(\d{1,5})$/.exec(String(at));
  const [, host = "", port = ""] = digits ?? [];
  if (digits === null || (host !== "" && splitHostPort(host) === undefined)) {
    throw new TypeError(
      `Cannot join as 'listen' must be host:port or :port: current value is ${at}`,
    );
  }
  const servers = backendOf(options.coordination!)?.servers ?? [];
  // Anyone who reaches the port can join, so bind to loopback unless remote peers are expected.
  const isOpen = [...seeds ?? [], advertiseAddr ?? ""].some(isRemote) || discovery !== undefined ||
    secret !== undefined || servers.length > 0;
  const hostname = host !== "" ? host : await listenHost({
    isOpen,
    advertiseAddr: advertiseAddr || ":1",
    peers: [...seeds ?? [], ...servers],
    signal: options.signal,
  });
  const direct = new (await import("../transport/direct/direct_streams.ts")).DirectStreams(tls);
  const server = await listenWith({
    hostname,
    port: Number(port),
    fetch: (request, env) => app.fetch(request, env as object),
    ...(tls !== undefined && { tls: serverTls(tls) }),
  }, direct.accept);
  const ip = parseIp(splitHostPort(hostname)!.host);
  if (secret === undefined && tls === undefined && !(ip !== undefined && isLoopback(ip))) {
    logger.warn(
      `anyone who reaches ${server.addr} can join, as there is neither a secret nor tls: give all members one 'secret'`,
    );
  }
  const isAny = hostname === "0.0.0.0" || hostname === "[::]" || hostname === "::";
  return {
    server,
    direct,
    advertiseAddr: advertiseAddr ?? (isAny ? `:${server.port}` : server.addr),
  };
}

/** Whether an address names a host that is not the loopback. */
function isRemote(addr: string): boolean {
  const host = splitHostPort(addr)?.host;
  if (!host || host === "localhost") return false;
  const ip = parseIp(host);
  return ip === undefined || !isLoopback(ip);
}

/** Key of this process's members by `listen` address. Global, because hot reload loads this module again. */
const OPENED = Symbol.for("@ck/cluster members");

type Opened = Map<string, () => Promise<void>>;

/**
 * Closes this process's previous member on an address, as after a hot reload, and registers the new one.
 *
 * @returns A function that unregisters it.
 */
async function replaceMemberAt(at: string, close: () => Promise<void>): Promise<() => void> {
  const shared = globalThis as { [OPENED]?: Opened };
  const opened = shared[OPENED] ??= new Map();
  const before = opened.get(at);
  if (!/(^|:)0$/.test(at)) opened.set(at, close);
  await before?.();
  return () => {
    if (opened.get(at) === close) opened.delete(at);
  };
}
