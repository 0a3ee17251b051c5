/**
 * A member with a port of its own.
 *
 * @module
 */
import { Hono } from "hono";
import { isLoopback, parseIp, splitHostPort } from "../kit/ip.ts";
import type { Logger } from "../kit/logger.ts";
import type { ClientTlsOptions } from "../transport/http2.ts";
import { listen, type Listener, type ServerTlsOptions } from "../transport/listen.ts";
import type { Cluster } from "./cluster.ts";
import { backendOf } from "../coordination/coordination.ts";
import { type ClusterOptions, resolveOptions, seedsOf } from "./options.ts";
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
  /** Where others reach it, if not where it listens. */
  readonly advertiseAddr?: string;
  /**
   * Whether SIGTERM and SIGINT close the member before they end the process. If the program listens to them too, it decides about the end.
   * A second SIGINT ends at once. @default {true}
   */
  readonly closeOnSignals?: boolean;
  /** Gives up, and closes everything. */
  readonly signal?: AbortSignal;
}

/** What a member shows to others it shows to those who come, too, and wants to see the like. */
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
 * @param make Makes the member; it calls `after` once it is closed.
 */
export async function joinBy(
  options: JoinOptions,
  make: (options: ClusterOptions, after: () => Promise<void>) => Cluster,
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
  const undo = [await inPlaceOf(at, () => close())];
  const after = async () => {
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
    const cluster = make({ ...own, advertiseAddr: port.advertiseAddr }, after);
    app.route("/", cluster.routes());
    app.route("/cluster", cluster.api());
    app.route("/", cluster.metricsRoutes());
    close = () => cluster.close();
    if (closes) undo.push(closeOnSignals(cluster));
    await cluster.start(seeds, callOptions);
    return cluster;
  } catch (error) {
    await after();
    throw error;
  }
}

/** A port that was opened for a member. */
interface Port {
  readonly server: Listener;
  /** What the member's options say of its address. */
  readonly advertiseAddr: string;
}

/**
 * Listens where the options say.
 *
 * @throws {TypeError} When `listen` is no address.
 * @throws {Error} When the system refuses it.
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
  // Whoever reaches the port can join: without others to be expected it is this machine's alone.
  const isOpen = [...seeds ?? [], advertiseAddr ?? ""].some(isRemote) || discovery !== undefined ||
    secret !== undefined || servers.length > 0;
  const hostname = host !== "" ? host : await listenHost({
    isOpen,
    advertiseAddr: advertiseAddr || ":1",
    peers: [...seeds ?? [], ...servers],
    signal: options.signal,
  });
  const server = await listen({
    hostname,
    port: Number(port),
    fetch: (request, env) => app.fetch(request, env as object),
    ...(tls !== undefined && { tls: serverTls(tls) }),
  });
  const ip = parseIp(splitHostPort(hostname)!.host);
  if (secret === undefined && tls === undefined && !(ip !== undefined && isLoopback(ip))) {
    logger.warn(
      `whoever reaches ${server.addr} can join, as there is neither a secret nor tls: give all members one 'secret'`,
    );
  }
  const isAny = hostname === "0.0.0.0" || hostname === "[::]" || hostname === "::";
  return { server, advertiseAddr: advertiseAddr ?? (isAny ? `:${server.port}` : server.addr) };
}

/** Whether an address names a host that is not the loopback. */
function isRemote(addr: string): boolean {
  const host = splitHostPort(addr)?.host;
  if (!host || host === "localhost") return false;
  const ip = parseIp(host);
  return ip === undefined || !isLoopback(ip);
}

/** What this process has opened, by `listen`, in whichever copy of this module: hot reload loads it again. */
const OPENED = Symbol.for("@ck/cluster members");

type Opened = Map<string, () => Promise<void>>;

/**
 * Closes the member that this process has at a port already, as after a hot reload, and remembers how to close the next one.
 *
 * @returns Forgets that again.
 */
async function inPlaceOf(at: string, close: () => Promise<void>): Promise<() => void> {
  const shared = globalThis as { [OPENED]?: Opened };
  const opened = shared[OPENED] ??= new Map();
  const before = opened.get(at);
  if (!/(^|:)0$/.test(at)) opened.set(at, close);
  await before?.();
  return () => {
    if (opened.get(at) === close) opened.delete(at);
  };
}
