/**
 * The rules of the reducer, and the protocol level that introduced each. A stored log must replay
 * under the rules of its own level, so released levels never change. Outside the reducer, a member
 * asks only for features above `MIN_PROTOCOL`.
 *
 * @module
 */

const LEVELS = {
  /** Members, sessions, assignments, settings, and the basic operations of stores, jobs and objects. */
  base: 1,

  /** Backups, and the `restore` command. */
  backups: 2,
  /** The `batch` and `storeMany` commands. */
  commandBatches: 2,
  /** Memory limits, eviction policies of stores, and reports of memory pressure. */
  memoryBudget: 2,
  /** Probes between members, and the quarantine of those with broken links or crash loops. */
  quarantines: 2,
  /** Adding a replacement replica keeps a partition's `minInSync`, and a drain lowers it. */
  stableMinInSync: 2,
  /** The `advance` command. */
  versionSkips: 2,

  /** Persistence of data in the coordination database. */
  databasePersistence: 3,
  /** Policies and pauses of queues, and results of tasks. */
  queuePolicies: 3,
  /** In-sync replicas serve reads under a lease, which a revocation ends. */
  readLeases: 3,

  /** Leaders report a partition's first copy in the database. */
  firstCopyReports: 4,
  /** The queue option `ordered: false`. */
  unorderedQueues: 4,

  /** The `limitZone` command, which moves replicas out of a zone that lacks the memory for them. */
  zoneLimits: 7,
  /** The state records that the cluster has had three members. */
  hadThreeMembers: 7,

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
  /** Idle policies are reclaimed, and a write names the declaration that its leader must have. */
  reclaimedPolicies: 8,

  /** A list stores an id and the number of its oldest item, which `peek` and `drop({ through })` need. */
  listIds: 10,
  /** Values of stores and items of lists may exceed 1 MiB. */
  largeValues: 10,
  /** A leader refuses a call as `loading`, not as `busy`, until its procedure is loaded. */
  loadRefusals: 10,
} as const;

/** The name of a feature. */
export type Feature = keyof typeof LEVELS;

/** Whether a state's level has a feature. An absent level is 1. */
export function hasFeature(state: { readonly level?: number }, feature: Feature): boolean {
  return (state.level ?? 1) >= LEVELS[feature];
}
