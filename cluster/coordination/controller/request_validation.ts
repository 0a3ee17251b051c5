/**
 * Validates requests to the controller, since every member must apply what it commits.
 *
 * @module
 */
import { isRequestOrder } from "../../../kit/pure/request_order.ts";
import { isProtocolRange } from "../core/levels.ts";
import { MAX_POLICIES } from "../core/reducer/policies.ts";
import { isQueuePolicy } from "../core/reducer/queues.ts";
import { MAX_QUOTAS } from "../core/replicas/partition_sizes.ts";

type Fields = Readonly<Record<string, unknown>>;
type Check = (value: unknown) => boolean;

const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const isString: Check = (value) => typeof value === "string" && value.length <= 4_096;
const isFlag: Check = (value) => typeof value === "boolean";
const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const isMember: Check = (value) => isString(value) && /^.+~\d{1,16}$/s.test(value as string);
const isStringRecord: Check = (value) =>
  isObject(value) && Object.values(value).every(isString) && JSON.stringify(value).length <= 65_536;
const within = (min: number, max: number): Check => (value) =>
  typeof value === "number" && value >= min && value <= max;
const isReplicas: Check = (value) => isCount(value) && within(1, 7)(value);
const optional = (check: Check): Check => (value) => value === undefined || check(value);
const listOf = (check: Check, maxLength = Infinity): Check => (value) =>
  Array.isArray(value) && value.length <= maxLength && value.every(check);
const pairOf = (first: Check, second: Check): Check => (value) =>
  Array.isArray(value) && first(value[0]) && second(value[1]);
const absent: Check = (value) => value === undefined;

function shape(checks: Readonly<Record<string, Check>>): Check {
  const entries = Object.entries(checks);
  return (value) => isObject(value) && entries.every(([name, check]) => check(value[name]));
}

function byType(checks: Readonly<Record<string, Check>>): Check {
  return (value) =>
    isObject(value) && typeof value.type === "string" && Object.hasOwn(checks, value.type) &&
    checks[value.type]!(value);
}

/** Profile fields that a running member may update. */
const CHANGEABLE: Readonly<Record<string, Check>> = {
  zone: optional(isString),
  weight: within(0, 1_000),
  services: isStringRecord,
  metadata: isStringRecord,
  durable: isFlag,
  disk: optional(isString),
};

const isProfile = shape({
  ...CHANGEABLE,
  addr: isString,
  replicas: isReplicas,
  minReplicas: isReplicas,
  hasAppData: isFlag,
  leaseMs: optional(within(1, 60_000)),
  protocols: isProtocolRange,
  persists: optional((value) => value === true),
  onProbation: optional(isFlag),
  origin: optional(isCount),
  isGone: absent,
  joinedMs: absent,
  shortfall: absent,
  session: absent,
  quarantine: absent,
});

const isChange: Check = (value) =>
  isObject(value) &&
  Object.entries(value).every(([name, one]) =>
    Object.hasOwn(CHANGEABLE, name) && CHANGEABLE[name]!(one)
  );

const members = optional(listOf(isMember));

/** Commands that members may send. Only the controller issues the others. */
const isCommand = byType({
  release: shape({ member: isMember, epochs: listOf(pairOf(isCount, isCount)) }),
  markInSync: shape({ member: isMember, replicas: listOf(pairOf(isCount, isCount)) }),
  assign: shape({
    changes: listOf(
      shape({ partition: isCount, expectedVersion: isCount, inSync: members, lagging: members }),
    ),
    pin: optional(pairOf(isCount, isMember)),
    atMs: isCount,
    moves: absent,
    allowsLeaders: absent,
  }),
  update: shape({ name: isString, profile: isChange }),
  leave: shape({ member: isMember, returns: isFlag, keepsVote: optional(isFlag) }),
  evict: shape({
    member: isMember,
    reason: (value) => value === "removed" || value === "left",
    uncompared: absent,
    atMs: isCount,
  }),
  pause: shape({ forMs: within(0, 86_400_000), atMs: isCount }),
  store: shape({ partition: isCount, epoch: isCount }),
  storeMany: shape({ epochs: listOf(pairOf(isCount, isCount)) }),
  configureStore: shape({
    name: isString,
    evict: isFlag,
    maxBytes: optional(isCount),
    persist: optional(isFlag),
    declaredVersion: optional(isCount),
  }),
  configureQueue: shape({
    name: isString,
    policy: optional(isQueuePolicy),
    paused: optional(isFlag),
    declaredVersion: optional(isCount),
  }),
  reclaimPolicies: shape({
    kind: (value) => value === "stores" || value === "queues",
    names: listOf(isString, MAX_POLICIES),
    step: (value) => ["mark", "force", "keep", "drop"].includes(value as string),
    surveyedVersion: optional(isCount),
    cluster: optional(isString),
  }),
  persisted: shape({ epochs: listOf(pairOf(isCount, isCount)) }),
  advance: shape({ past: (value) => isCount(value) && (value as number) < 2 ** 52 }),
  revoked: shape({ session: isCount, through: isCount }),
  restore: shape({
    id: isString,
    phase: (value) => value === "begin" || value === "load" || value === "end",
    replaces: optional(isString),
  }),
  set: shape({
    name: isString,
    text: (value) => value === null || (typeof value === "string" && value.length <= 2 ** 21),
    expectedVersion: optional(isCount),
    id: optional(pairOf(isString, isCount)),
  }),
});

const hasValidOrder = shape({ order: optional(isRequestOrder) });

const isSizeLimit = within(1, Number.MAX_VALUE);
const isMemoryReport = shape({
  budgetBytes: isSizeLimit,
  quotas: listOf(pairOf(isString, isSizeLimit), MAX_QUOTAS),
  sizes: listOf((row) => pairOf(isCount, Number.isFinite)(row) && listOf(Number.isFinite)(row)),
});

const REQUESTER = {
  member: isMember,
  profile: isProfile,
  partitions: optional(isCount),
  hash: optional(isString),
};

/** Whether a request has all fields of its type, within their limits. */
export const isControllerRequest: Check = byType({
  join: shape({ ...REQUESTER, mayRename: optional((value) => value === true) }),
  renew: shape({
    ...REQUESTER,
    cluster: isString,
    processId: isString,
    unreachable: members,
    memory: optional(isMemoryReport),
    staleVersion: optional(isCount),
    extendedLeaseMs: optional(within(1, 60_000)),
    term: optional(isCount),
    version: optional(isCount),
    uncompared: optional((value) => value === true),
  }),
  confirm: shape({ lineage: isString, member: isMember, keepsReplicas: isFlag }),
  command: shape({
    cluster: isString,
    command: (value) => isCommand(value) && hasValidOrder(value),
  }),
  exited: shape({ cluster: isString, session: isCount }),
  depart: shape({ cluster: isString, member: isMember, session: isCount, returns: isFlag }),
});
