/**
 * Node options, their defaults and validation.
 *
 * @module
 */
import { splitHostPort } from "../../kit/pure/ip.ts";
import { type Clock, systemClock } from "../../kit/clock.ts";
import { cryptoRandom } from "../../kit/random.ts";
import { harmless, type Logger, logtape, SILENT } from "../../kit/logger.ts";
import { http2 } from "../../transport/http2.ts";
import type { Transport } from "../../transport/transport.ts";
import type { NodeId } from "../core/entry.ts";
import type { LogStore, SnapshotStore } from "../log_store.ts";
import type { StateMachine } from "../state_machine.ts";
import { defaultRaftSettings, hardMaxEntryBytes, leaseMs, type Prng } from "../core/options.ts";
import { SNAPSHOT_CHUNK_BYTES } from "../transport/snapshot_stream.ts";
import { defaultTransportLimits, type RaftTransportLimits } from "../transport/raft_transport.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { assertBoolean, assertRange } from "../../kit/pure/arguments.ts";
import {
  checkSecretOptions,
  type SecretOptions,
  type Secrets,
} from "../../transport/secure/secret_options.ts";

/** An initial voter. */
export interface Founder {
  /** The node ID. */
  readonly id: NodeId;
  /** The advertised `host:port`. */
  readonly address: string;
}

/** Options of {@link RaftNode.open}. All times in milliseconds, all sizes in bytes. */
export interface RaftNodeOptions<Result = unknown> extends SecretOptions {
  /**
   * The unique node ID, 1 to 255 bytes. A member that loses its storage must rejoin under a new ID.
   */
  readonly id: NodeId;
  /** The group's name. Members of other groups are rejected in the handshake. */
  readonly clusterName: string;
  /** The advertised `host:port`, which other members dial. */
  readonly address: string;
  /**
   * The transport, such as `http2({ tls })`, one half of `shareTransport(http2())`, or a memory network's. Closed with the node.
   *
   * @default {http2()}
   */
  readonly transport?: Transport;
  /** The log store. Opened and closed by the node. */
  readonly log: LogStore;
  /** The snapshot store. Opened and closed by the node. */
  readonly snapshots: SnapshotStore;
  /** The replicated state machine. It must be empty, unless it has {@link StateMachine.appliedIndexOnDisk}. */
  readonly stateMachine: StateMachine<Result>;
  /**
   * The initial voters, including this node. Pass the same list on each of them. Existing storage
   * must have been bootstrapped with the same members, and the list then only supplies fallback
   * addresses. Nodes that join later omit it and wait to be added.
   */
  readonly bootstrap?: readonly Founder[];
  /**
   * Whether a follower forwards proposals to the leader, retrying until it learns the outcome. Each
   * carries the caller's session or an internal one, so it is applied once.
   *
   * @default {false}
   */
  readonly forwardProposals?: boolean;
  /**
   * The interval between heartbeats. With `leaseReads`, the default is a third of the lease.
   *
   * @default {200} a third of `electionTimeoutMs`, up to 500
   */
  readonly heartbeatIntervalMs?: number;
  /**
   * The heartbeat interval for caught-up learners. A longer one saves work with many learners but
   * delays detecting their failure. 0 or more. @default {0} as often as to voters
   */
  readonly learnerHeartbeatIntervalMs?: number;
  /**
   * The lowest term in which this node campaigns. Derive it from the wall clock if disks may be restored from snapshots: the group
   * then never repeats a term that it has forgotten. 0 or more. @default {0}
   */
  readonly minTerm?: number;
  /**
   * The minimum time without leader contact before an election, randomized up to twice this
   * value. At least 2 heartbeats. @default {600}
   */
  readonly electionTimeoutMs?: number;
  /**
   * Whether the leader serves reads locally while a quorum has recently acknowledged its
   * heartbeats. This saves a round trip but makes safety depend on clocks: drift beyond
   * `maxClockDrift` can cause stale reads. All members must enable it with the same
   * `electionTimeoutMs`; stop the whole group to change any of these three options. Do not use it
   * on machines that may be suspended or live-migrated, since their clocks may stop. Process pauses
   * are safe.
   *
   * Voters honor a lease for one election timeout, including after startup. This delays the first
   * election after a full restart, as well as {@link RaftNode.campaign} and
   * {@link RaftNode.forgetLeader}.
   *
   * @default {false}
   */
  readonly leaseReads?: boolean;
  /**
   * The maximum relative clock drift for `leaseReads`, from 0 to below 1. A lease lasts
   * `electionTimeoutMs × (1 − maxClockDrift)` from when heartbeats are sent, which must exceed
   * `heartbeatIntervalMs`. Healthy clocks drift by less than 0.001; the rest is margin.
   *
   * @default {0.1}
   */
  readonly maxClockDrift?: number;
  /** The maximum time a proposal waits to be appended. @default {5000} */
  readonly enqueueTimeoutMs?: number;
  /** The overall timeout of a proposal or read. @default {10000} */
  readonly timeoutMs?: number;
  /**
   * The largest command that may be proposed on this node, up to 64 MiB minus 4 KiB. Larger
   * commands from another leader are still accepted.
   *
   * @default {1048576}
   */
  readonly maxCommandBytes?: number;
  /** Maximum bytes of queued proposals; more fail as overloaded. @default {67108864} */
  readonly maxQueuedBytes?: number;
  /**
   * Maximum bytes appended but not yet applied; further proposals are queued. A follower with this
   * many committed bytes waiting for its state machine takes no new entries.
   *
   * @default {67108864}
   */
  readonly maxUnappliedBytes?: number;
  /**
   * Maximum bytes per batch, up to 32 MiB. A larger command gets its own batch.
   *
   * @default {1048576}
   */
  readonly maxBatchBytes?: number;
  /** Maximum commands per batch, up to 32,768. @default {4096} */
  readonly maxBatchCommands?: number;
  /**
   * The maximum wait for a batch to fill. Zero batches one event loop turn. Proposals that arrive
   * while the disk is busy are always batched.
   *
   * @default {0}
   */
  readonly lingerMs?: number;
  /** Maximum pending reads; more fail as overloaded. @default {65536} */
  readonly maxPendingReads?: number;
  /** Applied entries that trigger a snapshot and compaction. @default {65536} */
  readonly snapshotEntries?: number;
  /** Applied bytes that trigger a snapshot and compaction. @default {67108864} */
  readonly snapshotBytes?: number;
  /**
   * Entries retained before a snapshot, so that slightly lagging followers can catch up from the
   * log.
   *
   * @default {8192}
   */
  readonly trailingEntries?: number;
  /**
   * The number of snapshots to retain, at least 1. A second one is a fallback as long as the log
   * still has the entries after it.
   *
   * @default {2}
   */
  readonly retainedSnapshots?: number;
  /**
   * The `clusterName` that `log` was created with, if a recovery has since renamed the group to
   * fence its lost members.
   */
  readonly formerClusterName?: string | undefined;
  /** Buffer sizes and timeouts of the streams between members. */
  readonly transportLimits?: RaftTransportLimits;
  /** Monotonic time. @default {systemClock()} */
  readonly clock?: Clock;
  /** Randomizes election timeouts. @default {cryptoRandom()} */
  readonly random?: Prng;
  /**
   * Schedules a callback in a later event loop turn. Proposals made until then form one batch.
   *
   * @default {setImmediate}
   */
  readonly defer?: (callback: () => void) => void;
  /** The destination of log lines; `false` disables logging. @default {logtape()} */
  readonly logger?: Logger | false;
}

/** The resolved numeric options. */
export type RaftNodeNumbers = Required<
  Pick<
    RaftNodeOptions,
    | "heartbeatIntervalMs"
    | "learnerHeartbeatIntervalMs"
    | "minTerm"
    | "electionTimeoutMs"
    | "enqueueTimeoutMs"
    | "timeoutMs"
    | "maxCommandBytes"
    | "maxQueuedBytes"
    | "maxUnappliedBytes"
    | "maxBatchBytes"
    | "maxBatchCommands"
    | "lingerMs"
    | "maxPendingReads"
    | "snapshotEntries"
    | "snapshotBytes"
    | "trailingEntries"
    | "retainedSnapshots"
  >
>;

/** {@link RaftNodeOptions} with defaults applied. */
export type ResolvedRaftNodeOptions<Result> =
  & Omit<RaftNodeOptions<Result>, "logger" | keyof SecretOptions>
  & Secrets
  & RaftNodeNumbers
  & { readonly logger: Logger; readonly usesConsole: boolean }
  & Required<
    Pick<
      RaftNodeOptions<Result>,
      | "transport"
      | "clock"
      | "random"
      | "defer"
      | "forwardProposals"
      | "leaseReads"
      | "maxClockDrift"
    >
  >;

const NUMBERS: RaftNodeNumbers = {
  heartbeatIntervalMs: 200,
  learnerHeartbeatIntervalMs: 0,
  minTerm: 0,
  // With two followers, failover takes about 1.3 election timeouts: under a second.
  electionTimeoutMs: 600,
  enqueueTimeoutMs: 5_000,
  timeoutMs: 10_000,
  maxCommandBytes: 1024 * 1024,
  maxQueuedBytes: 64 * 1024 * 1024,
  maxUnappliedBytes: 64 * 1024 * 1024,
  maxBatchBytes: 1024 * 1024,
  maxBatchCommands: 4_096,
  lingerMs: 0,
  maxPendingReads: 65_536,
  snapshotEntries: 65_536,
  snapshotBytes: 64 * 1024 * 1024,
  trailingEntries: 8_192,
  retainedSnapshots: 2,
};

/** Upper bounds. The log rejects oversized batches, which is fatal. */
const MAXIMUMS: Partial<RaftNodeNumbers> = {
  electionTimeoutMs: Number.MAX_SAFE_INTEGER,
  maxCommandBytes: hardMaxEntryBytes - 4_096,
  maxBatchBytes: 32 * 1024 * 1024,
  maxBatchCommands: 32_768,
};

const MAY_BE_ZERO = ["trailingEntries", "lingerMs", "learnerHeartbeatIntervalMs", "minTerm"];

const OTHERS = [
  "id",
  "clusterName",
  "formerClusterName",
  "address",
  "transport",
  "secret",
  "acceptedSecrets",
  "log",
  "snapshots",
  "stateMachine",
  "bootstrap",
  "forwardProposals",
  "leaseReads",
  "maxClockDrift",
  "transportLimits",
  "clock",
  "random",
  "defer",
  "logger",
];

/** The required methods of caller-supplied components. */
const PARTS = {
  transport: ["serve", "send", "dial", "close"],
  log: ["open", "persist", "compact", "remember", "close"],
  snapshots: ["open", "latest", "create", "receive", "read", "retain", "remove", "close"],
  stateMachine: ["apply", "snapshot", "restore"],
} as const;

const DEFAULT_MAX_CLOCK_DRIFT = defaultRaftSettings.maxClockDrift;
/** Half of the silence after which an `Autopilot` takes a member for unhealthy by default. */
const MAX_DEFAULT_HEARTBEAT_MS = 500;

type LeaseOptions = Pick<RaftNodeOptions, "leaseReads" | "maxClockDrift">;

/**
 * Validates options and applies defaults.
 *
 * @throws {TypeError} For an unknown option or a missing component.
 * @throws {RangeError} For a value out of range.
 */
export function resolveRaftNodeOptions<Result>(
  options: RaftNodeOptions<Result>,
  defer: (callback: () => void) => void,
): ResolvedRaftNodeOptions<Result> {
  assertKnown("open a node", options, [...OTHERS, ...Object.keys(NUMBERS)]);
  const bytes = new TextEncoder().encode(options.id).length;
  if (bytes < 1 || bytes > 255) {
    throw new RangeError(
      `Cannot open a node as 'id' must be 1 to 255 bytes: current value is ${bytes}`,
    );
  }
  for (const name of ["clusterName", "address"] as const) {
    if (typeof options[name] !== "string" || options[name] === "") {
      throw new TypeError(
        `Cannot open a node as '${name}' must be a string: current value is ${options[name]}`,
      );
    }
  }
  if (!isAddress(options.address)) {
    throw new RangeError(
      `Cannot open a node as 'address' must be host:port: current value is ${options.address}`,
    );
  }
  for (const [name, methods] of Object.entries(PARTS)) {
    const part = options[name as keyof typeof PARTS] as unknown as Record<string, unknown> | null;
    if (name === "transport" && part === undefined) continue;
    if (methods.every((method) => typeof part?.[method] === "function")) continue;
    throw new TypeError(
      `Cannot open a node as '${name}' must have the methods ${methods.join(", ")}`,
    );
  }
  const { owner } = options.log;
  if (
    owner !== undefined &&
    !(owner.nodeId === options.id &&
      [options.clusterName, options.formerClusterName].includes(owner.cluster))
  ) {
    throw new RangeError(
      `Cannot open a node as 'log' must be that of ${options.id} in ${options.clusterName}: current value is of ${owner.nodeId} in ${owner.cluster}`,
    );
  }
  const numbers: Record<string, number> = {};
  for (const [name, byDefault] of Object.entries(NUMBERS)) {
    const value = options[name as keyof RaftNodeNumbers] ?? byDefault;
    assertRange("open a node", name, value, {
      type: name.endsWith("Ms") || value === Infinity ? undefined : "integer",
      min: MAY_BE_ZERO.includes(name) ? 0 : 1,
      max: MAXIMUMS[name as keyof RaftNodeNumbers] ?? Infinity,
    });
    numbers[name] = value;
  }
  numbers.heartbeatIntervalMs = options.heartbeatIntervalMs ??
    defaultHeartbeatMs(options, numbers.electionTimeoutMs!);
  const resolved = numbers as unknown as RaftNodeNumbers;
  if (resolved.electionTimeoutMs < 2 * resolved.heartbeatIntervalMs) {
    throw new RangeError(
      `Cannot open a node as 'electionTimeoutMs' must be at least 2 heartbeats: current value is ${resolved.electionTimeoutMs}`,
    );
  }
  checkLease(options, resolved);
  checkLimits(options.transportLimits ?? {});
  if (options.bootstrap !== undefined) checkBootstrap(options.bootstrap, options.id);
  return {
    ...options,
    ...resolved,
    ...checkSecretOptions("open a node", options),
    transport: options.transport ?? http2(),
    clock: options.clock ?? systemClock(),
    random: options.random ?? cryptoRandom(),
    defer: options.defer ?? defer,
    logger: options.logger === false ? SILENT : harmless(options.logger ?? logtape()),
    usesConsole: options.logger === undefined,
    forwardProposals: options.forwardProposals ?? false,
    leaseReads: options.leaseReads ?? false,
    maxClockDrift: options.maxClockDrift ?? DEFAULT_MAX_CLOCK_DRIFT,
  };
}

/** A follower, and a lease, outlast one lost heartbeat with a whole interval to spare. */
function defaultHeartbeatMs(
  { leaseReads, maxClockDrift }: LeaseOptions,
  electionTimeoutMs: number,
): number {
  const drift = maxClockDrift ?? DEFAULT_MAX_CLOCK_DRIFT;
  // An invalid drift is refused later, under its own name.
  const hasLease = leaseReads === true && typeof drift === "number" && drift >= 0;
  const periodMs = hasLease
    ? leaseMs({ electionTimeoutMs, maxClockDrift: drift })
    : electionTimeoutMs;
  return Math.max(1, Math.min(periodMs / 3, MAX_DEFAULT_HEARTBEAT_MS));
}

function isAddress(address: string): boolean {
  return splitHostPort(address)?.port !== undefined;
}

function checkLimits(limits: RaftTransportLimits): void {
  assertKnown("open a node", limits, Object.keys(defaultTransportLimits), "transportLimits.");
  for (const [name, value] of Object.entries(limits)) {
    // The receiver aborts a transfer if a chunk takes longer than `snapshotSilenceTimeoutMs`.
    const min = name === "maxSnapshotBytesPerSecond" ? SNAPSHOT_CHUNK_BYTES : 1;
    assertRange("open a node", `transportLimits.${name}`, value, { min });
  }
}

function checkBootstrap(voters: readonly Founder[], self: NodeId): void {
  const ids = new Set(voters.map(({ id }) => id));
  if (!ids.has(self)) {
    throw new RangeError(
      `Cannot open a node as 'bootstrap' must hold its own id: current value lacks ${self}`,
    );
  }
  if (ids.size < voters.length || voters.some(({ address }) => !address)) {
    throw new RangeError(
      `Cannot open a node as 'bootstrap' must name each initial voter once, with its address: current value is ${
        voters.map(({ id, address }) => `${id} at '${address}'`).join(", ")
      }`,
    );
  }
  const wrong = voters.find(({ address }) => !isAddress(address));
  if (wrong !== undefined) {
    throw new RangeError(
      `Cannot open a node as 'bootstrap' must have host:port as addresses: current value has ${wrong.address}`,
    );
  }
}

function checkLease(
  { leaseReads = false, maxClockDrift }: LeaseOptions,
  { electionTimeoutMs, heartbeatIntervalMs }: RaftNodeNumbers,
): void {
  assertBoolean("open a node", "leaseReads", leaseReads);
  const drift = maxClockDrift ?? DEFAULT_MAX_CLOCK_DRIFT;
  assertRange("open a node", "maxClockDrift", drift, { min: 0, below: 1 });
  if (!leaseReads && maxClockDrift !== undefined) {
    throw new RangeError(
      `Cannot open a node as 'leaseReads' must be true with a 'maxClockDrift': current value is false`,
    );
  }
  if (leaseReads && leaseMs({ electionTimeoutMs, maxClockDrift: drift }) <= heartbeatIntervalMs) {
    throw new RangeError(
      `Cannot open a node as 'maxClockDrift' must be so small that a lease outlasts a heartbeat: current value is ${drift}`,
    );
  }
}
