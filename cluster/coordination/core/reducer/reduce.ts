/**
 * The reducer of the cluster state. It is pure and deterministic, and makes no decisions: it only
 * checks that a command still applies.
 *
 * @module
 */
import {
  type Assign,
  type BootstrapCommand,
  type Command,
  gone,
  type Outcome,
  outdated,
  type SetSetting,
  tooLarge,
} from "../commands.ts";
import { compareNames } from "../../../../kit/pure/names.ts";
import { hasFeature } from "../features.ts";
import { mayHaveMissedWrites, selectAdding } from "./adding.ts";
import { StateDraft } from "./draft.ts";
import { assertTransition } from "./invariants.ts";
import { end, evict, join, lowerMinInSync, open, release, setQuarantine } from "./members.ts";
import { applyInOrder } from "./order.ts";
import { assign } from "./partitions.ts";
import { reclaimPolicies } from "./policies.ts";
import { configureQueue } from "./queues.ts";
import { setRestore } from "./restore.ts";
import { withRevocations } from "../sessions/revocations.ts";
import { NO_STATE, type PartitionRecord, type State } from "../state.ts";
import { levelOf, permits, supports } from "../levels.ts";
import { beginStores, configureStore } from "./stores.ts";
import { beginPersistence, markPersisted } from "./persistence.ts";
import { MAX_GAPS, skippedVersions } from "../versions.ts";

/** The state after a command, and the command's outcome. */
export interface Reduced {
  readonly state: State;
  readonly outcome: Outcome;
}

/** Applies a command. @param index Its log index, which must increase. */
export function reduce(state: State, command: Command, index: number): Reduced {
  const { state: executed, outcome } = execute(state, command, index);
  const after = withRevocations(state, executed, command);
  if (after !== state) assertTransition(state, after, command);
  return { state: after, outcome };
}

function execute(state: State, command: Command, index: number): Reduced {
  if (command.type === "bootstrap") return bootstrap(state, command, index);
  const baseVersion = state.baseVersion +
    skippedVersions(state, command, state.baseVersion + index);
  const draft = new StateDraft(state, baseVersion + index);
  if (baseVersion !== state.baseVersion) draft.set({ baseVersion });
  if (baseVersion !== state.baseVersion && command.type === "advance") {
    const gap = Object.freeze([state.version, draft.version] as const);
    draft.set({ gaps: Object.freeze([...state.gaps ?? [], gap].slice(-MAX_GAPS)) });
  }
  if (state.cluster === "" || !permits(state, command)) return { state, outcome: outdated };
  return applyInOrder(draft, command, (current) => {
    const outcome = applied(draft, current);
    if (outcome.done) selectAdding(draft);
    return outcome;
  });
}

function applied(draft: StateDraft, command: Exclude<Command, BootstrapCommand>): Outcome {
  const done: Outcome = { done: true, number: draft.version };
  switch (command.type) {
    case "join":
      return join(draft, command) ?? done;
    case "open":
      return open(draft, command);
    case "end":
      return end(draft, command) ?? done;
    case "release":
      return release(draft, command) ?? done;
    case "assign":
      return assigned(draft, command) ?? done;
    case "markInSync": {
      let any = false;
      for (const [partition, added, how] of command.replicas) {
        const record = draft.partitions[partition];
        const replica = record?.lagging.find((one) =>
          one.member === command.member && one.addedVersion === added
        );
        if (record === undefined || replica === undefined) continue;
        if (how === "begun" && record.inSync.length > 0) continue;
        if (how !== "begun" && mayHaveMissedWrites(draft, record, replica, how)) continue;
        // For stores only the leader can report a replica in sync, and only for the current record.
        const startsLoad = record.loading && record.inSync.length === 0;
        if (
          !startsLoad && record.storeGeneration !== undefined &&
          command.expectedVersion !== record.version
        ) continue;
        any = true;
        const inSync = [...record.inSync, replica];
        draft.setPartition(partition, {
          inSync,
          lagging: record.lagging.filter((one) => one !== replica),
          hasData: true,
          // The replica's source has disappeared in the meantime.
          ...(how === "begun" && record.hasData === true && (record.lossVersion ?? 0) < added &&
            { lossVersion: draft.version }),
          ...(record.storeGeneration !== undefined && {
            minInSync: Math.max(record.minInSync ?? 1, Math.min(draft.minReplicas, inSync.length)),
          }),
        });
      }
      return any ? done : outdated;
    }
    case "update": {
      const member = draft.named(command.name);
      if (member === undefined) return gone;
      draft.setMember({ ...member, ...command.profile });
      // A drained member that has no replica yet causes no move, which would lower the minimum.
      if (command.profile.weight === 0 && hasFeature(draft.before, "stableMinInSync")) {
        lowerMinInSync(draft, true);
      }
      return done;
    }
    case "leave": {
      const member = draft.member(command.member);
      if (member === undefined) return gone;
      const { keepsVote: _, ...rest } = member;
      draft.setMember({
        ...rest,
        leaving: command.returns ? "temporarily" : "permanently",
        ...(command.keepsVote && hasFeature(draft.before, "keptVotes") && { keepsVote: true }),
      });
      return done;
    }
    case "evict":
      return evict(draft, command) ?? done;
    case "quarantine":
      return setQuarantine(draft, command) ?? done;
    case "limitZone": {
      const { zone, limit } = command;
      const others = draft.before.zoneLimits?.filter(([name]) => name !== zone) ?? [];
      draft.set({ zoneLimits: limit === undefined ? others : [...others, [zone, limit]] });
      return done;
    }
    case "pause":
      draft.set({
        pausedUntilMs: command.atMs + command.forMs,
        ...(command.forMs === 0 && { pinned: [] }),
      });
      return done;
    case "store":
      return beginStores(draft, [[command.partition, command.epoch]]) ?? done;
    case "storeMany":
      return beginStores(draft, command.epochs) ?? done;
    case "configureStore":
      return configureStore(draft, command) ?? done;
    case "configureQueue":
      return configureQueue(draft, command) ?? done;
    case "reclaimPolicies":
      return reclaimPolicies(draft, command) ?? done;
    case "persist":
      return beginPersistence(draft) ?? done;
    case "persisted":
      return markPersisted(draft, command) ?? done;
    case "batch": {
      const results = command.commands.map((one) => applied(draft, one).done);
      return results.includes(true) ? { ...done, applied: results } : outdated;
    }
    case "restore":
      return setRestore(draft, command) ?? done;
    case "advance":
    case "revoked":
      return done;
    case "upgrade": {
      const { level } = command;
      const isSupported = draft.before.members.every((member) => supports(member, level));
      if (!isSupported || level <= levelOf(draft.before)) return outdated;
      draft.set({ level });
      return done;
    }
    case "set":
      return set(draft, command) ?? done;
    default:
      command satisfies never;
      return outdated;
  }
}

/**
 * A re-bootstrap keeps members and partitions, ends all sessions, and permits no leader for one
 * lease.
 */
function bootstrap(state: State, command: BootstrapCommand, index: number): Reduced {
  const { cluster, baseVersion, partitions, hash } = command;
  const version = baseVersion + index;
  if (cluster === state.cluster || version <= state.version) return { state, outcome: outdated };
  const fresh: PartitionRecord = Object.freeze({
    version,
    inSync: Object.freeze([]),
    lagging: Object.freeze([]),
  });
  return {
    state: Object.freeze({
      ...(state.cluster === "" ? NO_STATE : state),
      // The surviving state may be older than the members' replicas.
      ...(state.cluster !== "" && {
        rebootstrapped: true,
        members: Object.freeze(
          state.members.map(({ session, ...member }) =>
            Object.freeze(
              session === undefined ? member : { ...member, lastProcessId: session.processId },
            )
          ),
        ),
        partitions: Object.freeze(
          state.partitions.map(({ leader: _, nextLeader: __, ...record }) =>
            Object.freeze(
              record.storeGeneration === undefined
                ? record
                : { ...record, version, recovering: true },
            )
          ),
        ),
      }),
      ...(state.cluster === "" && {
        hash,
        partitions: Object.freeze(new Array<PartitionRecord>(partitions).fill(fresh)),
      }),
      cluster,
      baseVersion,
      version,
    }),
    outcome: { done: true, number: version },
  };
}

/** Total size of all settings in characters. Every member and snapshot holds them. */
const MAX_SETTINGS_LENGTH = 8 * 1024 * 1024;
/** Size of the deduplication table for settings. */
const MAX_DEDUPLICATION_RECORDS = 1_024;

function set(
  draft: StateDraft,
  { name, text, expectedVersion, id }: SetSetting,
): Outcome | undefined {
  const { settings, deduplication = [] } = draft.before;
  if (deduplication.some(([writer, sequence]) => writer === id?.[0] && sequence >= id[1])) {
    return undefined;
  }
  const before = settings.find((one) => one.name === name);
  if (expectedVersion !== undefined && expectedVersion !== (before?.version ?? 0)) return outdated;
  const others = settings.filter((one) => one !== before);
  const all = text === null
    ? others
    : [...others, Object.freeze({ name, text, version: draft.version })];
  if (all.reduce((sum, one) => sum + one.text.length + one.name.length, 0) > MAX_SETTINGS_LENGTH) {
    return tooLarge;
  }
  if (id !== undefined) {
    draft.set({
      deduplication: [...deduplication.filter(([writer]) => writer !== id[0]), id].slice(
        -MAX_DEDUPLICATION_RECORDS,
      ),
    });
  }
  draft.set({ settings: Object.freeze(all.sort((a, b) => compareNames(a.name, b.name))) });
  return undefined;
}

function assigned(draft: StateDraft, command: Assign): Outcome | undefined {
  const { placed = [], pin } = command;
  if (!assign(draft, command) && placed.length === 0) return outdated;
  for (const { awaitsShare: _, ...member } of placed.flatMap((id) => draft.member(id) ?? [])) {
    draft.setMember(member);
  }
  if (command.endsRebalance === true && draft.rebalance !== undefined) {
    // Replanning may have replaced moves: keep only the completed ones.
    const arrived = draft.rebalance.moves.filter(({ partition, to }) =>
      draft.partitions[partition]!.inSync.some(({ member }) => member === to)
    );
    draft.set({
      rebalance: Object.freeze({ ...draft.rebalance, moves: Object.freeze(arrived) }),
    });
  }
  if (pin !== undefined) {
    const others = draft.before.pinned?.filter(([partition]) => partition !== pin[0]) ?? [];
    draft.set({ pinned: [...others, pin] });
  }
  return undefined;
}
