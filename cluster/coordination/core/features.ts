/**
 * The features of the cluster protocol, and the level that introduced each. A member uses a feature
 * only once the cluster has reached that level, so that older members never meet it. Released
 * levels never change.
 *
 * @module
 */

const LEVELS = {
  /** Members, sessions, assignments, settings, and the basic operations of stores, jobs and objects. */
  base: 1,

  /** Backups, and the `restore` command. */
  backups: 2,
  /** Binary RPC between members, with lanes. Without it, all calls use the control plane's JSON RPC. */
  binaryRpc: 2,
  channels: 2,
  /** The `batch` and `storeMany` commands. */
  commandBatches: 2,
  /** Entries with a time to live. */
  expiry: 2,
  /** `Buffer`, `Date`, `bigint`, `Map` and `Set` in values. */
  extendedValues: 2,
  /** A free lock is granted in the response, and a caller can ask whether a lock is held. */
  inlineLocks: 2,
  /** Operators can list and read stores, objects, jobs and queues. */
  inventory: 2,
  /** The reply for a failed run includes its error. */
  jobErrors: 2,
  /** `update` reserves its key while the caller's function runs. */
  keyReservations: 2,
  /** Memory limits, eviction policies of stores, and reports of memory pressure. */
  memoryBudget: 2,
  /** Probes between members, and the quarantine of those with broken links or crash loops. */
  quarantines: 2,
  queues: 2,
  /** Adding a replacement replica keeps a partition's `minInSync`, and a drain lowers it. */
  stableMinInSync: 2,
  /** The deduplication table keeps the result of each write. */
  storedResults: 2,
  /** Atomic operations, listing and clearing of stores. */
  storeOperations: 2,
  /** Calls of objects carry a trace context. */
  traceContext: 2,
  /** The `advance` command. */
  versionSkips: 2,

  /** Several tasks in one command. */
  addBatches: 3,
  /** Leaders keep the order of a caller's operations on one key, including reads through the log. */
  callOrder: 3,
  /** Claims of tasks have a lease, so clients can be workers and tasks outlast a blocked member. */
  claimLeases: 3,
  /** A write that applies only if its key exists. */
  conditionalReplace: 3,
  /** Persistence of data in the coordination database. */
  databasePersistence: 3,
  /** A process that exits ends its session at once. */
  exitReports: 3,
  /** A failed task keeps the fields of its error. */
  failureDetails: 3,
  /** A write of a key revokes the claim of a `getOrSet`. */
  loaderTokens: 3,
  /** A leader that has just loaded its log compares it with those of its followers. */
  logComparison: 3,
  /** Small stores stay writable on a full member. */
  memoryReserve: 3,
  /** A restore asks each leader which namespaces have data, without reading the entries. */
  occupancyQueries: 3,
  /** Policies and pauses of queues, and results of tasks. */
  queuePolicies: 3,
  /** In-sync replicas serve reads under a lease, which a revocation ends. */
  readLeases: 3,
  /** Stopping members report their progress to each other. */
  shutdownProgress: 3,
  /** `priority`, `onDuplicate`, and tasks without data. */
  taskOptions: 3,

  /** No leader takes a closed connection for an exit, so a member's tasks can outlast its lease. */
  claimsSurviveOutages: 4,
  /** Leaders report a partition's first copy in the database. */
  firstCopyReports: 4,
  /** With etcd or PostgreSQL, a new process can ask the controller for an early heartbeat. */
  heartbeatRequests: 4,
  /** Leaders also keep the order of a procedure's calls. */
  procedureCallOrder: 4,
  /** All transfers to a peer share one window, so more of them can start at once. */
  sharedTransferWindow: 4,
  /** Leaders mark the tasks of a crashed worker as suspects. */
  suspectTasks: 4,
  /** The queue option `ordered: false`. */
  unorderedQueues: 4,

  /** Leaders evaluate the commands of BullMQ's backend. */
  bullmq: 5,
  /** All members publish and subscribe for clients, so a client can change to any of them. */
  clientChannels: 5,
  /** Tickets for locks that have a lease of their own, in place of a session. */
  clientLocks: 5,
  /** Leaders respond to a query for one task. */
  taskLookups: 5,
  /** A report can fail a task that has attempts left. */
  unrecoverableErrors: 5,
  /** The operation `count`, with which rate limiters send the requests that they counted locally. */
  windowCounts: 5,

  /** A claim of tasks can carry its worker's reports. */
  claimsWithReports: 6,
  /** One request lists or clears a prefix in all partitions that a member leads. */
  memberPrefixRequests: 6,
  /** A write's first attempt is marked, and need not be logged if it changes nothing. */
  unloggedAttempts: 6,

  /** The `limitZone` command, which moves replicas out of a zone that lacks the memory for them. */
  zoneLimits: 7,
  /** Every member names its generation in store requests, so a request without one is refused. */
  generationTags: 7,
  /** The state records that the cluster has had three members. */
  hadThreeMembers: 7,
  /** All members relay clients' numbered operations, and number the messages of channels. */
  clientOperations: 7,
  /** Leaders list and clear by prefix in the data of queues and objects, as operators do. */
  groupPrefixes: 7,
  /** A queue's command that throws in its leader has the result `leaderFailed`. */
  commandFailures: 7,

  /** A partition waits for the only replicas of a directory that another has replaced. */
  displacedReplicas: 8,
  /** A departure says whether the remaining replicas are known to have the member's data. */
  departureProofs: 8,
  /** A member that closes with persistence stays a voter. */
  keptVotes: 8,
  /** Replicas copy the application's data one at a time, each after the leader's application has seen it as `adding`. */
  addingVersions: 8,
  /** The control plane, the leaders of locks and the subscribers of channels refuse late requests. */
  requestOrder: 8,
  /** The runs of a partition share one sequence of tokens, so a member can forget the last run of a disposed job. */
  retiredRuns: 8,
  /** Idle policies are reclaimed, and a write names the declaration that its leader must have. */
  reclaimedPolicies: 8,
  /** The operation `swapWithTtl`, with which an update replaces the TTL. */
  updateTtl: 8,
  /** Heads in PostgreSQL move to rows whose key changes, so that a held snapshot does not slow writes down. */
  movedHeads: 8,

  /** A partition records its history, and a durable replica is deleted only after a comparison with it. */
  timelines: 9,
  /** Leaders evaluate the commands of lists and sets. */
  collections: 9,
  /** Gateways confirm the messages for their sockets, so that an object can pause while much is unsent. */
  outputReceipts: 9,
  /** The messages of one turn for sockets can refer to data that is sent once. */
  sharedOutput: 9,
  /** Replicas whose disks are full compare their logs without a write, which allows reads. */
  readComparison: 9,
  /** A tombstone clears an object's storage with one write. */
  tombstones: 9,
  /** Objects and partitions record the highest appended name that was deleted. */
  appendMarks: 9,
  /** Members tell clients of each other, so that those spread again after a restart. */
  rosters: 9,
} as const;

/** The name of a feature. */
export type Feature = keyof typeof LEVELS;

/** The lowest protocol level with a feature. */
export function levelFor(feature: Feature): number {
  return LEVELS[feature];
}

/**
 * Whether a feature may be used.
 *
 * @param cluster The cluster state, or a component that tracks its level. An absent level is 1.
 */
export function hasFeature(cluster: { readonly level?: number }, feature: Feature): boolean {
  return (cluster.level ?? 1) >= LEVELS[feature];
}

/** Whether the cluster has reached the highest level of this release. */
export function hasAllFeatures(cluster: { readonly level?: number }): boolean {
  return Object.values(LEVELS).every((level) => (cluster.level ?? 1) >= level);
}
