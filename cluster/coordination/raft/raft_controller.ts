/**
 * Raft's leader is the controller.
 *
 * @module
 */
import { runStep } from "../../../kit/faults.ts";
import type { RaftNode, RaftNodeStatus } from "../../../raft/mod.ts";
import { encodeCommand } from "../codec.ts";
import { type Command, type Outcome } from "../core/commands.ts";
import { Controller, type ControllerOptions } from "../controller/controller.ts";
import type { MemberId } from "../core/state.ts";
import { memberOfRaftId } from "./raft_id.ts";
import { VoterReconciler } from "./voter_changes.ts";
import { CommandBatcher, isBatchable } from "./command_batcher.ts";
import { commitCheck } from "./log_checks.ts";
import { awaitReplicas, isSetting } from "./setting_replicas.ts";
import { timingOf } from "../core/timing.ts";

/** Members' announced addresses (`to`), and their configured ones at that time (`from`). */
export type Moved = Map<string, { readonly from: string; readonly to: string }>;

interface RaftControllerOptions extends Omit<ControllerOptions, "log"> {
  /** Runs before each term. */
  readonly prepare: () => Promise<void>;
  readonly moved: Moved;
  readonly signal: AbortSignal;
  readonly unreachable?: () => readonly MemberId[];
  readonly holdsLease: () => boolean;
}

const NO_COMMITS =
  "this member steps down as the controller, as its changes reach no majority: check that it can connect to their ports, and then the MTU on the path";

/** Whether a node leads in `term`, and forms a majority with another member. */
export function formsQuorum(
  { id, role, term: ownTerm, config }: Pick<RaftNodeStatus, "id" | "role" | "term" | "config">,
  member: MemberId,
  term: number,
): boolean {
  if (role !== "leader" || ownTerm !== term || config.votersOutgoing.length > 0) return false;
  const votes = config.voters.filter((voter) => voter === id || memberOfRaftId(voter) === member);
  return 2 * votes.length > config.voters.length;
}

/** A controller that is active while its node is the Raft leader, until `signal` aborts. */
export function raftController(
  node: RaftNode<Outcome>,
  options: RaftControllerOptions,
): Controller {
  const { leaseMs, clock, prepare, moved, signal } = options;
  const { retryMs, renewalMs } = timingOf(leaseMs);
  const votes = new VoterReconciler({ ...options, node });
  const commit = async (command: Command) => (await node.propose(encodeCommand(command))).result;
  const batcher = new CommandBatcher(commit);
  const commitSetting = async (command: Command) => {
    const assertCohort = () => {
      if (options.cohort.isComplete()) return;
      throw new Error("Cannot change a setting as members that started together are absent");
    };
    assertCohort();
    const { index, result } = await node.propose(encodeCommand(command));
    await awaitReplicas(node, index, options);
    assertCohort(); // the wait also ends with a session
    return result;
  };
  let activeTerm = 0;
  const controller = new Controller({
    ...options,
    // A learner applies the log until it is removed, and halts at a level that it does not speak.
    maxLevel: () => votes.hasDepartedLearner ? 0 : options.maxLevel?.() ?? Infinity,
    log: {
      propose: async (command) => {
        if (command.type === "evict" && await votes.keeps(command)) {
          throw new Error(`Cannot remove ${command.member} as the majority needs its vote`);
        }
        if (command.type === "evict") votes.evicting(command.member);
        if (isSetting(command)) return await commitSetting(command);
        return await (isBatchable(command) ? batcher.propose(command) : commit(command));
      },
      verifyLeader: async () => {
        await node.verifyLeader({ timeoutMs: leaseMs });
        return node.status.term === activeTerm;
      },
      maxVerifications: 4, // between slow event loops each takes several turns
      formsQuorumWith: (member, term) =>
        term === activeTerm && formsQuorum(node.status, member, term),
      leaderAddr: () => {
        const { leader, id } = node.status;
        if (leader === undefined || leader.id === id) return undefined;
        return moved.get(leader.id)?.to ?? leader.address;
      },
      admit: (member, addr) => votes.admit(member, addr),
      idle: () => votes.tick(),
    },
  });
  const mustStepDown = commitCheck(node, leaseMs);
  let cancelCheck: (() => void) | undefined;
  const checkCommits = () => {
    cancelCheck?.();
    if (signal.aborted) return;
    if (node.status.role === "leader") cancelCheck = clock.setTimer(renewalMs, checkCommits);
    if (!mustStepDown(options.unreachable?.() ?? [], options.holdsLease(), clock.now())) return;
    options.logger.warn(NO_COMMITS);
    node.stepDown();
  };
  signal.addEventListener("abort", () => (cancelCheck?.(), controller.close()));
  // A term starts once all earlier entries are applied locally.
  const roleChanged = () => {
    checkCommits();
    const { role, term } = node.status;
    if (role !== "leader" || term !== activeTerm) controller.end();
    if (role !== "leader" || controller.active) return;
    controller.elected();
    let held = 0;
    // This member renews on the same event, and a barrier that follows confirms that renewal.
    Promise.resolve().then(() => (held = controller.held, node.barrier())).then(prepare).then(
      () => {
        if (node.status.role !== "leader" || node.status.term !== term || controller.active) return;
        activeTerm = term;
        controller.begin(held);
      },
      () => {
        const { role, term: now } = node.status;
        // After a timeout, retry: no further role event will come for this term.
        if (role === "leader" && now === term) clock.setTimer(retryMs, roleChanged);
      },
    ).catch(options.fail);
  };
  node.events.addEventListener("config", ({ detail }) => {
    const addresses = new Map(detail.config.addresses);
    for (const [id, { from }] of moved) if (addresses.get(id) !== from) moved.delete(id);
  });
  node.events.addEventListener("role", () => runStep(roleChanged, options.fail));
  roleChanged();
  return controller;
}
