/**
 * Starts a member whose engine has a thread of its own.
 *
 * @module
 */
import { backendOf } from "../coordination/coordination.ts";
import { memberVariable } from "../../kit/environment.ts";
import { assertBoolean, assertRange } from "../../kit/pure/arguments.ts";
import { checkClientTls } from "../../transport/tls/credentials.ts";
import { CREATE_LIFECYCLE, type CreateLifecycle } from "../member_lifecycle.ts";
import type { ClusterReader } from "../member/cluster_access.ts";
import type { ResolvedOptions } from "../member/resolved_options.ts";
import { warnAboutEnvironment } from "../start/options/environment_warnings.ts";
import { seedsOf } from "../start/options/option_checks.ts";
import { closeOnSignals } from "../start/process/signals.ts";
import { ThreadLifecycle } from "./application/lifecycle.ts";
import { startWorker } from "./application/thread.ts";
import type { EngineConfig, JoinSettings } from "./protocol.ts";
import { simulateThread } from "./simulated.ts";
import { AddressClaim, DEFAULT_LISTEN, type Joining } from "../start/local/hot_reload.ts";

const DEFAULT_MAX_BLOCK_MS = 30_000;

/** The class `Cluster`. */
interface Facade<C> {
  new (options: { readonly advertiseAddr: string }): C;
  join(options: JoinSettings): Promise<C>;
}

/** The options that make a `Cluster` the application side of a member, with a thread that waits for its start. */
export function withThread(
  facade: Facade<unknown>,
  options: JoinSettings,
  onClosed: () => void = () => {},
): { readonly advertiseAddr: string; readonly [CREATE_LIFECYCLE]: CreateLifecycle } {
  const {
    thread,
    engineFile,
    maxBlockMs = DEFAULT_MAX_BLOCK_MS,
    listen,
    seeds: _,
    signal: __,
    closeOnSignals: ___,
    ...own
  } = options;
  assertBoolean("join", "thread", thread);
  assertRange("join", "maxBlockMs", maxBlockMs, { type: "integer", min: 200, max: 2 ** 31 });
  const create: CreateLifecycle = (cluster, resolved) =>
    new ThreadLifecycle(cluster, resolved, {
      config: configOf({ ...own, ...(listen !== undefined && { listen }) }, resolved, maxBlockMs),
      startThread: backendOf(resolved.coordination)!.simulatedHost === undefined
        ? (options) => startWorker(options, engineFile)
        : (options) => simulateThread(options, facade.join),
      onClosed,
    });
  return { ...own, advertiseAddr: own.advertiseAddr || ":1", [CREATE_LIFECYCLE]: create };
}

export async function joinWithThread<C extends Joining & ClusterReader>(
  facade: Facade<C>,
  options: JoinSettings,
): Promise<C> {
  options.signal?.throwIfAborted();
  const isSimulated = backendOf(options.coordination!)?.simulatedHost !== undefined;
  const settings = isSimulated ? options : withAddresses(options);
  const { listen = DEFAULT_LISTEN, seeds, signal } = settings;
  const undo: (() => void)[] = [];
  const onClosed = (): void => undo.splice(0).forEach((act) => act());
  let resolved!: ResolvedOptions;
  const threaded = withThread(facade, settings, onClosed);
  const create: CreateLifecycle = (cluster, options) =>
    threaded[CREATE_LIFECYCLE](cluster, resolved = options);
  const cluster = new facade({ ...threaded, ...{ [CREATE_LIFECYCLE]: create } });
  try {
    if (isSimulated) await cluster.start(seeds, signal ? { signal } : {});
    else {
      warnAboutEnvironment(resolved, seeds!);
      const claim = new AddressClaim(listen, resolved);
      undo.push(() => claim.release());
      await claim.take();
      if (options.closeOnSignals !== false) undo.push(closeOnSignals(cluster, resolved));
      await claim.start(cluster, seeds, signal);
    }
  } catch (error) {
    onClosed(); // the thread may have failed before all of it was registered
    throw error;
  }
  return cluster;
}

/** Completes the addresses from the environment, which the engine does not read. */
function withAddresses(options: JoinSettings): JoinSettings {
  const { listen = memberVariable("CK_LISTEN"), advertiseAddr = memberVariable("CK_ADVERTISE") } =
    options;
  return {
    ...options,
    ...(listen !== undefined && { listen }),
    ...(advertiseAddr !== undefined && { advertiseAddr }),
    seeds: seedsOf(options.seeds),
  };
}

function configOf(
  options: JoinSettings,
  resolved: ResolvedOptions,
  maxBlockMs: number,
): EngineConfig {
  const { hooks, provide, discovery, tls } = resolved;
  const { name, clusterName, secret, acceptedSecrets, encryption, hash, minClusterSize } = resolved;
  // The default depends on the secret, which the engine may generate.
  const hasEncryption = (options.encryption ?? memberVariable("CK_ENCRYPTION")) !== undefined;
  const local = [
    "coordination",
    "hooks",
    "provide",
    "discovery",
    "tls",
    "listeners",
    "registry",
    "logger",
  ];
  if (tls !== undefined) checkClientTls(tls, "join"); // the engine never sees a failure of `certificates`
  const { certificates: _, ...plainTls } = tls ?? {};
  return {
    plain: {
      ...Object.fromEntries(Object.entries(options).filter(([name]) => !local.includes(name))),
      ...{
        name,
        clusterName,
        secret: resolved.isOpen ? false : secret,
        acceptedSecrets,
        ...(hasEncryption && { encryption }),
        openStatus: resolved.openStatus,
      },
      ...(hash !== undefined && { hash }),
      ...(minClusterSize !== undefined && { minClusterSize }),
      ...(options.logger === false && { logger: false }),
    },
    hooks: (["partitionAssigned", "partitionUnassigned", "leaderElected"] as const).filter((name) =>
      hooks[name] !== undefined
    ),
    provide: provide &&
      { durable: provide.durable, ...(provide.limits && { limits: provide.limits }) },
    discovery: discovery && { source: discovery.source },
    tls: tls && plainTls,
    maxBlockMs,
  };
}
