/**
 * Starts a member on its own listener.
 *
 * @module
 */
import { Hono } from "hono";
import { isGranted, memberVariable } from "../kit/environment.ts";
import { isLoopbackAddr, splitHostPort } from "../kit/pure/ip.ts";
import { assertKnown } from "../kit/pure/options.ts";
import { areShort, MIN_SECRET_CHARS } from "../kit/secrets.ts";
import { KeepAlive } from "../kit/keep_alive.ts";
import type { DirectStreams } from "../transport/direct/direct_streams.ts";
import { reachableAt } from "./coordination/environment.ts";
import type { Cluster } from "./cluster.ts";
import { backendOf } from "./coordination/coordination.ts";
import { trustLocalCallers } from "./http/read_access.ts";
import { type ClusterOptions, MEMBER_OPTIONS, resolveOptions } from "./options.ts";
import { joinPlaces } from "./start/options/misplaced_options.ts";
import { fail, seedsOf } from "./start/options/option_checks.ts";
import { startStep } from "./start/start_step.ts";
import type { ResolvedOptions } from "./member/resolved_options.ts";
import { internalsOf } from "./member/internals.ts";
import { LocalCopies, type SecretKind } from "./start/local/local_copies.ts";
import type { SavedData } from "./start/local/saved_data.ts";
import type { Port } from "./start/network/port.ts";
import type { Route } from "./start/network/rerouted.ts";
import { isSandbox, SANDBOX_REMEDY } from "./start/local/sandbox.ts";
import { closeOnSignals } from "./start/process/signals.ts";
import { AddressClaim, DEFAULT_LISTEN } from "./start/local/hot_reload.ts";
import { loadModule } from "../kit/load_module.ts";
import { assertSupportedRuntime } from "../kit/runtime_version.ts";

/** Options of `Cluster.join()`, which opens a port of its own. */
export interface JoinOptions extends Omit<ClusterOptions, "advertiseAddr"> {
  /** See `start()`. */
  readonly seeds?: readonly string[];
  /**
   * `host:port` or `:port`; 0 takes a free port. Without a host, other machines reach it only if there is a `secret`, or if seeds or discovery
   * are on other machines. It then listens in the address family that it advertises.
   * Beyond loopback, the join fails with a `TypeError` until `secret` and the place of the data are chosen.
   *
   * @default {CK_LISTEN} or ":7946"; the next free port if there are no seeds, discovery, `advertiseAddr` or `dir` either
   */
  readonly listen?: string;
  /** The address that other members connect to, if it differs from `listen`. @default {CK_ADVERTISE} */
  readonly advertiseAddr?: string;
  /**
   * Whether SIGTERM and SIGINT close the member, and drain the listeners of `listen()`, before they end the process.
   * If the program listens to them too, the member hands off
   * and serves calls until the program closes it or has nothing left to do, for at most `drainTimeoutMs`.
   * Unless that option is set, running jobs and tasks prolong this. A second SIGINT exits immediately. @default {true}
   */
  readonly closeOnSignals?: boolean;
  /**
   * Runs the member's port, coordination and data on a thread of their own, so that a busy event loop
   * delays no other member. Your code stays on this thread, and the API is the same. The join fails with a
   * `TypeError` for an option that cannot cross threads, and with an `Error` if the thread cannot start.
   *
   * @default {false}
   * @example
   * ```ts
   * import { Cluster } from "@ck/cluster";
   *
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", thread: true });
   * await cluster.store("visits").increment("home");
   * ```
   */
  readonly thread?: boolean;
  /**
   * With `thread`: for how many milliseconds a blocked event loop keeps the member's locks, jobs and objects,
   * 200 to 2 ** 31. The member then lets its lease expire.
   *
   * @default {30_000}
   */
  readonly maxBlockMs?: number;
  /**
   * With `thread`, in a bundled application: the path or URL of a file that calls `runEngine()` of `@ck/cluster/engine`.
   *
   * @default {undefined} the package's own
   */
  readonly engineFile?: string | URL;
  /** Cancels the join and releases all resources. */
  readonly signal?: AbortSignal;
}

const JOIN_OPTIONS: {
  readonly [Option in Exclude<keyof JoinOptions, keyof ClusterOptions>]: true;
} = {
  seeds: true,
  listen: true,
  closeOnSignals: true,
  thread: true,
  maxBlockMs: true,
  engineFile: true,
  signal: true,
};

/**
 * @throws {TypeError} Unless the options are an object with only known names.
 * @throws {Error} On a runtime that is too old.
 */
export function assertJoinOptions(options: JoinOptions): void {
  assertSupportedRuntime("create a member");
  if (typeof options !== "object" || options === null) {
    fail("options", "must be an object", options);
  }
  const known = Object.keys({ ...JOIN_OPTIONS, ...MEMBER_OPTIONS });
  assertKnown("create a member", options, known, "", joinPlaces());
}

/** What was opened for a member. */
export interface JoinResources {
  /** For the member to call once it is closed. */
  readonly onClosed: () => Promise<void>;
  readonly direct?: DirectStreams;
  readonly route?: Route | undefined;
  readonly backupFile?: SavedData | undefined;
  /** The port's server and sockets. */
  readonly keepAlive?: KeepAlive;
}

/** Opens a port, starts a member there, and closes both together. */
export async function listenAndJoin(
  options: JoinOptions,
  make: (options: ClusterOptions, resources: JoinResources) => Cluster,
): Promise<Cluster> {
  assertJoinOptions(options);
  const {
    seeds: _,
    listen: __,
    thread: _thread,
    maxBlockMs: _maxBlockMs,
    engineFile: _engineFile,
    closeOnSignals: closes = true,
    signal,
    ...own
  } = options;
  const callOptions = signal === undefined ? {} : { signal };
  signal?.throwIfAborted();
  if (own.coordination !== undefined && backendOf(own.coordination)?.simulatedHost !== undefined) {
    const cluster = make({ advertiseAddr: "", ...own }, { onClosed: () => Promise.resolve() });
    await cluster.start(options.seeds, callOptions);
    return cluster;
  }
  const { listen = memberVariable("CK_LISTEN"), advertiseAddr = memberVariable("CK_ADVERTISE") } =
    options;
  const member = resolveOptions({ ...own, advertiseAddr: advertiseAddr || ":1" });
  const { logger } = member;
  const seeds = seedsOf(options.seeds);
  if (seeds.length === 0 && !findsPeers(member) && isSandbox()) {
    throw new Error(
      `Cannot join as this member would bootstrap a second cluster. ${SANDBOX_REMEDY}`,
    );
  }
  const claim = new AddressClaim(listen ?? DEFAULT_LISTEN, member);
  let removeListeners: (() => void) | undefined;
  let port: Port | undefined;
  let copies: LocalCopies | undefined;
  let backupFile: SavedData | undefined;
  const onClosed = async () => {
    removeListeners?.();
    await copies?.close().catch(() => {}); // what stays behind counts as dead
    await backupFile?.close().catch(() => {});
    await port?.server.close().finally(() => claim.release());
    claim.release();
  };
  try {
    await claim.take();
    let remedy = isSandbox()
      ? SANDBOX_REMEDY
      : "Give each member a port of its own, in 'listen' or CK_LISTEN";
    const isCopy = listen === undefined && !advertiseAddr && seeds.length === 0 &&
      isUnconfigured(member);
    if (isCopy) {
      copies = await startStep(logger, "looking for copies of this program", async () => {
        const { LocalCopies } = await loadModule(
          "cluster/start/local/local_copies",
          () => import("./start/local/local_copies.ts"),
        );
        return await LocalCopies.open(member.clusterName).catch(({ message }) => {
          remedy = `Copies of this program do not find each other, as ${message}`;
          return undefined;
        });
      });
    }
    const keepAlive = new KeepAlive();
    const { openPort } = await startStep(
      logger,
      "loading modules",
      () => loadModule("cluster/start/network/port", () => import("./start/network/port.ts")),
    );
    const staysLocal = await joinsWithShortSecret(member, copies);
    port = await startStep(logger, "opening its port", () =>
      openPort({
        member,
        listen: listen ?? DEFAULT_LISTEN,
        candidates: copies?.ports(),
        remedy,
        advertiseAddr,
        seeds,
        isUnconfigured: isCopy,
        staysLocal,
        keepAlive,
        signal,
      }));
    if (isCopy) {
      const { openSavedData } = await loadModule(
        "cluster/start/local/saved_data",
        () => import("./start/local/saved_data.ts"),
      );
      const open = () => openSavedData(copies ?? remedy, port!.server.port, member, signal);
      backupFile = await startStep(logger, "waiting for copies that save their data", open);
    }
    const generated = isCopy ? await generatedSecret(member, copies, signal) : undefined;
    const secretKind = generated ? "generated" : member.secret ? "given" : "none";
    const cluster = make({
      ...own,
      ...(generated && { secret: generated }),
      advertiseAddr: port.advertiseAddr,
      ...(copies &&
        {
          minClusterSize: member.minClusterSize ?? 1,
          advertiseAddr: await register(copies, port, secretKind, logger, signal),
          discovery: copies.discovery(),
        }),
    }, {
      onClosed,
      direct: port.direct,
      keepAlive,
      backupFile,
      route: copies && routeOf(copies, member),
    });
    if (copies !== undefined) reportSplits(cluster, copies);
    const app = new Hono();
    app.route("/", cluster.routes());
    if (isLoopbackAddr(port.server.addr)) app.use(trustLocalCallers);
    app.route("/cluster", cluster.api({ token: true }));
    app.get("/", (c) => c.redirect("./cluster"));
    app.route("/", cluster.metricsRoutes({ token: true }));
    port.serve((request, env) => app.fetch(request, env as object));
    if (closes) removeListeners = closeOnSignals(cluster, member);
    await claim.start(cluster, seeds, signal);
    return cluster;
  } catch (error) {
    port?.serve(() => new Response(null, { status: 503 }));
    await onClosed();
    throw error;
  }
}

/** Whether nothing but seeds could tell the member where its cluster is. */
function isUnconfigured(member: ResolvedOptions): boolean {
  return !findsPeers(member) && backendOf(member.coordination)!.dir === undefined;
}

function findsPeers({ coordination, discovery }: ResolvedOptions): boolean {
  return discovery !== undefined || backendOf(coordination)!.servers !== undefined;
}

/** A refusal would lose the data of the running copies, since a reload stops them in any case. */
async function joinsWithShortSecret(
  { secret, acceptedSecrets, tls, logger }: ResolvedOptions,
  copies: LocalCopies | undefined,
): Promise<boolean> {
  if (secret === undefined || tls !== undefined || !areShort([secret, ...acceptedSecrets])) {
    return false;
  }
  if (copies === undefined || (await copies.runningPorts()).length === 0) return false;
  logger.warn(
    `this copy stays on loopback, and would not start alone, as its secret is short: add one of ${MIN_SECRET_CHARS} characters to CK_ACCEPTED_SECRETS`,
  );
  return true;
}

/** The secret of an unconfigured copy that was given none. Without a private directory it is only in memory. */
async function generatedSecret(
  { secret, isOpen, logger }: ResolvedOptions,
  copies: LocalCopies | undefined,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  if (secret !== undefined || isOpen) return undefined;
  const candidate = crypto.getRandomValues(new Uint8Array(32)).toHex();
  if (copies === undefined) return candidate;
  const shared = await copies.sharedSecret(candidate, signal);
  if (shared === undefined) {
    logger.warn(
      "this copy has no secret, since the running ones have none, so any user of this machine can join: stop all copies once, and they will generate one",
    );
  }
  return shared;
}

/** Clusters with different secrets never meet, so only the copies' directory shows that there are two. */
function reportSplits(cluster: Cluster, copies: LocalCopies): void {
  internalsOf(cluster, "join").onStart(({ monitor }) => {
    copies.onSplit = (port) =>
      monitor.raise(
        "split copies",
        `the copy on port ${port} is in a second cluster, as the temporary directory was cleaned: restart the copies that started last`,
      );
  });
}

/** Registers the member among the copies of its program. @returns Its advertised address. */
async function register(
  copies: LocalCopies,
  { server, advertiseAddr }: Port,
  secretKind: SecretKind,
  logger: ResolvedOptions["logger"],
  signal: AbortSignal | undefined,
): Promise<string> {
  const addr = await reachableAt(advertiseAddr, [], signal);
  await copies.register(splitHostPort(addr)!.host, server.port, secretKind);
  const other = await copies.otherEntryFile();
  if (other !== undefined) {
    logger.warn(
      `${other} runs in this directory as a separate cluster, since it is another entry file, so the two share no data or jobs. ` +
        "To join them, set CK_DIR and CK_SECRET for one, and let the other use createClient(). " +
        "To keep them apart, give each its own 'clusterName'",
    );
  }
  return addr;
}

/** Copies without a secret advertise loopback, and a certificate must match the address that is dialled. */
function routeOf(copies: LocalCopies, { secret, tls }: ResolvedOptions): Route | undefined {
  if (secret === undefined || tls !== undefined) return undefined;
  return isGranted({ name: "net", host: "127.0.0.1" }) ? (addr) => copies.route(addr) : undefined;
}
