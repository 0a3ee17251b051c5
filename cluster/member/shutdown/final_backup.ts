/**
 * The backup that keeps the data of unconfigured copies through a clean stop. When no copy stays,
 * the controller saves it after the work of all has ended, and the others serve it until it has.
 * Copies that cannot wait for that leave a mark and their replicas, from which the last one saves it.
 *
 * @module
 */
import { wordOf } from "../../../kit/pure/words.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { MemberId, MemberRecord, State } from "../../coordination/core/state.ts";
import { type BackupPart, backUpParts } from "../backup/backup.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { PeerProgress, Progress } from "./peer_progress.ts";
import { hasData, lastReplicaCount, stayingMembers } from "./successors.ts";

const POLL_MS = 10;
/** A handoff that has failed twice will not succeed. */
const MAX_HANDOFFS = 2;

/** A backup that is being written. Its methods are synchronous, so that they work at the process's exit. */
export interface Draft {
  write(bytes: Uint8Array): void;
  /** Makes the file appear. */
  commit(): void;
  /** Does nothing after {@link commit}. */
  discard(): void;
}

/** The backup's file, which all copies of a program see. */
export interface BackupFile {
  /** Whether a backup waits for its load. No other may replace it. */
  readonly isPending: boolean;
  /** Whether this copy has yet to see the end of a load. */
  readonly isLoading: boolean;
  /** Resolves once no backup is pending. @throws {Error} When the load fails, which keeps the file. */
  load(runtime: MemberRuntime, signal: AbortSignal | undefined): Promise<void>;
  /** Makes copies that start from now on wait until this one has closed. */
  announceStop(): void;
  /** Leaves a replica for the last copy that exits. */
  leavePart(processId: string, partition: number, part: BackupPart): void;
  /** Finds the replica that was left last by one of these processes. */
  partOf(processIds: readonly string[], partition: number): (() => BackupPart) | undefined;
  /**
   * Records that this copy will save nothing later. Unless a backup appears, the next start reports the loss.
   *
   * @param processIds The last process of each member.
   * @returns Those of them that have recorded it too. Of two simultaneous calls, at least one sees the other.
   */
  markExit(processId: string, processIds: readonly string[]): readonly string[];
  /** Removes this copy's mark and replicas, and a backup that it has saved, as it goes on running after all. */
  revokeExit(): void;
  begin(): Draft;
  /** Whether a copy runs that has none of these addresses. */
  hasOtherCopy(addrs: readonly string[]): Promise<boolean>;
}

/** What {@link saveFinalBackup} needs of the shutdown. */
export interface FinalBackupSteps {
  readonly peers: Pick<PeerProgress, "statusOf">;
  readonly report: (progress: Progress) => void;
  readonly handOff: () => Promise<void>;
  readonly signal: AbortSignal | undefined;
}

/** Resolves once the data is saved, is with a member that stays, or is reported as lost. */
export async function saveFinalBackup(
  runtime: MemberRuntime,
  file: BackupFile,
  steps: FinalBackupSteps,
): Promise<void> {
  // A client's write could otherwise be acknowledged after its partition has been read.
  runtime.clients.close();
  steps.report("stopped");
  try {
    await settle(runtime, file, steps);
  } catch (error) {
    saveAtOnce(runtime, (addr) => steps.peers.statusOf(addr) === "gone", error);
  }
}

/** @throws {Error} The reason why the data is neither saved nor handed off. */
async function settle(
  runtime: MemberRuntime,
  file: BackupFile,
  { peers, report, handOff, signal }: FinalBackupSteps,
): Promise<void> {
  const { clock, strategy, options } = runtime;
  // Work that hangs has used up the shutdown's own time, and must not cost the data.
  const deadlineMs = clock.now() + options.drainTimeoutMs;
  let [handoffs, operationalMs] = [0, clock.now()];
  for (; hasData(runtime.state) && !file.isPending; await pause(clock, POLL_MS)) {
    const statuses = othersOf(runtime).map((addr) => peers.statusOf(addr));
    const stays = stayingMembers(runtime).some(({ addr, weight }) =>
      weight > 0 && peers.statusOf(addr) === "running"
    );
    if (stays) {
      // It has joined since the handoff.
      const isNeeded = lastReplicaCount(runtime) > 0 || strategy.votes?.awaitsHandoff === true;
      if (!isNeeded || handoffs++ === MAX_HANDOFFS) return;
      await handOff();
      continue;
    }
    signal?.throwIfAborted();
    if (runtime.failure !== undefined) throw new Error("the member has failed");
    if (statuses.includes(undefined)) continue;
    file.announceStop();
    if (strategy.hasQuorum) operationalMs = clock.now();
    else if (
      statuses.every((status) => status === "gone") ||
      clock.now() - operationalMs > strategy.timing.failoverMs
    ) throw new Error("no majority of the copies is left");
    const isLate = clock.now() >= deadlineMs;
    if (strategy.controller?.self !== true) {
      if (isLate && !statuses.includes("saving")) throw new Error("the controller did not save it");
    } else if (isLate || statuses.every((status) => status === "stopped" || status === "gone")) {
      report("saving");
      // After the others have crashed, a partition may serve no read until they are evicted.
      const isSurvivor = runtime.state.members.length > 1 &&
        statuses.every((status) => status === "gone");
      const chunks = (isSurvivor && chunksAtOnce(runtime, file)) ||
        runtime.backups.chunks({ signal });
      await save(runtime, file, chunks, signal).finally(() => report("stopped"));
    }
  }
}

/** Saves a backup, unless a copy that was starting meanwhile joins and can take the data. */
async function save(
  runtime: MemberRuntime,
  file: BackupFile,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { clock, strategy } = runtime;
  const before = othersOf(runtime);
  const hasJoined = (): boolean => othersOf(runtime).some((addr) => !before.includes(addr));
  const draft = file.begin();
  try {
    for await (const chunk of chunks) draft.write(chunk);
    const known = runtime.state.members.map(({ addr }) => addr);
    const untilMs = clock.now() + strategy.timing.requestMs;
    const waits = (): boolean => !hasJoined() && !signal?.aborted && clock.now() < untilMs;
    while (waits() && await file.hasOtherCopy(known)) await pause(clock, POLL_MS);
    if (!hasJoined() && !file.isPending) draft.commit();
  } finally {
    draft.discard();
  }
}

/**
 * Saves this copy's replicas without a turn of the event loop, unless a copy still runs that can save
 * later. It is for a process that exits before its member has closed, and for a copy without a majority.
 *
 * @param isGone Whether the copy at an address is known to have ended without a mark.
 * @param cause Why the copies could not save together.
 */
export function saveAtOnce(
  runtime: MemberRuntime,
  isGone: (addr: string) => boolean = () => false,
  cause: unknown = "the copies exited without close()",
): void {
  const { backupFile: file, state, local, logger } = runtime;
  if (file === undefined || !hasData(state) || file.isPending) return;
  const hasAll = ({ id }: MemberRecord): boolean =>
    storedPartitions(state).every((partition) => isInSync(state, partition, id));
  const own = state.members.find(({ id }) => id === local.member);
  const [ownId = crypto.randomUUID()] = processIdsOf(own ? [own] : []);
  const peers = state.members.filter(({ id, addr, session }) =>
    id !== local.member && session !== undefined && !isGone(addr)
  );
  let draft: Draft | undefined;
  try {
    // Any of the peers may be the last to exit.
    if (runtime.failure === undefined && !peers.every(hasAll)) {
      for (const partition of storedPartitions(state)) {
        const read = runtime.backups.localPartOf(partition);
        if (read !== undefined) file.leavePart(ownId, partition, read());
      }
    }
    const exited = file.markExit(ownId, processIdsOf(state.members));
    const running = peers.filter(({ session }) => !exited.includes(session!.processId));
    if (running.some((peer) => peer.leaving === undefined || hasAll(peer))) return;
    const chunks = runtime.failure === undefined ? chunksAtOnce(runtime, file) : undefined;
    if (chunks === undefined) {
      // One that has all data may be saving it, and so may those that run.
      if (running.length > 0 || peers.some(hasAll)) return;
      throw cause;
    }
    file.announceStop();
    draft = file.begin();
    for (const chunk of chunks) draft.write(chunk);
    draft.commit();
  } catch (error) {
    logger.error(
      `cannot save the data for the next start (${wordOf(error)}): set CK_DIR to keep it on disk`,
    );
  } finally {
    draft?.discard();
  }
}

/** A backup from this copy's replicas and those that others have left. `undefined` if one is missing. */
function chunksAtOnce(
  { state, backups }: MemberRuntime,
  file: BackupFile,
): Iterable<Uint8Array> | undefined {
  const parts = storedPartitions(state).map((partition) => {
    const holders = state.members.filter(({ id }) => isInSync(state, partition, id));
    return backups.localPartOf(partition) ?? file.partOf(processIdsOf(holders), partition);
  });
  const isWhole = state.restore === undefined && parts.every((part) => part !== undefined);
  return isWhole ? backUpParts(state, parts) : undefined;
}

function storedPartitions({ partitions }: State): readonly number[] {
  return [...partitions.keys()].filter((index) => partitions[index]!.storeGeneration !== undefined);
}

function isInSync({ partitions }: State, partition: number, id: MemberId): boolean {
  return partitions[partition]!.inSync.some(({ member }) => member === id);
}

function processIdsOf(members: readonly MemberRecord[]): readonly string[] {
  return members.flatMap(({ session, lastProcessId }) => session?.processId ?? lastProcessId ?? []);
}

/** The addresses of the other members that have a session. */
function othersOf({ state, local }: MemberRuntime): readonly string[] {
  return state.members.flatMap(({ id, addr, session }) =>
    id !== local.member && session !== undefined ? addr : []
  );
}
