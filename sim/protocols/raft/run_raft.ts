import { InvariantError } from "../../../kit/pure/assert.ts";
import { isMember } from "../../../raft/core/group/config.ts";
import { checkCommitOrder } from "../../linearizability/commit_order.ts";
import { checkLinearizable, describeViolation } from "../../linearizability/check.ts";
import { operationsOf } from "../../linearizability/history.ts";
import { describeOperation } from "../../linearizability/operation.ts";
import type { Plan } from "../../campaign/plan.ts";
import type { Outcome } from "../../campaign/run.ts";
import { ViolationError } from "../../violation.ts";
import { Clients } from "./clients.ts";
import { raftFaults } from "./faults/faults.ts";
import { Group } from "./group.ts";
import type { GroupSite } from "./faults/group_site.ts";
import { LastingFault } from "./faults/lasting.ts";
import { leaseDriftOf, numberIn } from "./settings.ts";

/** One in this many seeds also gets a linearizability search that ignores the commit order. */
const SEARCH_EVERY = 4;
/** Step limit of that search, per key. */
const SEARCH_STEPS = 300_000;

/**
 * Runs a Raft plan to completion.
 *
 * @param prepare Called before the first event, to attach watchers.
 */
export function runRaft(plan: Plan, prepare?: (group: Group) => void): Outcome {
  const group = new Group(plan);
  prepare?.(group);
  const { simulation } = group;
  let violation: Outcome["violation"];
  let recoveredMs: number | undefined;
  let clients: Clients | undefined;
  try {
    for (const { slot } of group.machines) group.start(slot);
    clients = new Clients(group, plan.settings);
    runFaults(plan, group);
    recoveredMs = recover(plan, group, clients);
    clients.countCancelled();
    checkHistory(plan, group, clients);
  } catch (error) {
    if (error instanceof InvariantError) {
      violation = { invariant: "assertion", kind: "safety", detail: error.message };
    } else if (error instanceof ViolationError) {
      violation = { invariant: error.invariant, kind: error.kind, detail: error.message };
    } else throw error;
  }
  return {
    violation,
    step: simulation.events,
    atMs: simulation.now / 1000,
    recoveredMs,
    traceHash: simulation.trace.digest,
    situations: group.situations,
  };
}

function runFaults(plan: Plan, group: Group): void {
  const { simulation } = group;
  let isOver = false;
  const site: GroupSite = {
    cluster: group,
    nodes: plan.nodes,
    random: simulation.random("faults"),
    leaseDrift: leaseDriftOf(plan.settings),
    electionMs: numberIn(plan.settings, "electionTimeoutMs"),
    later: (ms, run) => {
      simulation.at(simulation.now + Math.round(ms * 1000), () => {
        if (!isOver) run();
      });
    },
  };
  const ends: (() => void)[] = [];
  for (const action of plan.actions) {
    const fault = raftFaults.find(({ name }) => name === action.fault);
    if (fault === undefined) {
      throw new RangeError(`Cannot run the plan as the fault ${action.fault} is unknown`);
    }
    site.later(action.atMs, () => {
      let end = fault.begin(site, action);
      if (end === undefined) return;
      const once = (): void => {
        end?.();
        end = undefined;
      };
      ends.push(once);
      simulation.at(simulation.now + action.forMs * 1000, once);
    });
  }
  simulation.run(plan.quietAtMs * 1000);
  isOver = true;
  for (const end of ends) end();
  group.network.conditions.clear();
}

/** Restarts all nodes after the faults, and requires them to converge and serve clients. */
function recover(plan: Plan, group: Group, clients: Clients): number {
  const { simulation } = group;
  for (const { slot, disk } of group.machines) {
    disk.fault = () => undefined;
    disk.capacityBytes = Infinity;
    const process = group.at(slot);
    if (process !== undefined) process.effectsUntilCrash = 0;
    if (process?.isPaused) process.resume();
    group.start(slot);
  }
  clients.isOpen = false;
  const lasting = new LastingFault(plan, group);
  const recoveredMs = awaitConvergence(plan, group, { clients, lasting });
  lasting.countRecovery();
  // The healed node must catch up too, unless it has been removed.
  if (lasting.heal()) awaitConvergence(plan, group, { clients, lasting });
  // The group must still serve new requests.
  const { succeeded } = clients;
  clients.sendFinalRequests();
  const electionMs = numberIn(plan.settings, "electionTimeoutMs");
  simulation.run(simulation.now + 40 * electionMs * 1000, () => clients.pending === 0);
  if (clients.pending > 0) {
    throw new ViolationError("answers", "operations are still pending", "liveness");
  }
  if (clients.succeeded === succeeded) {
    throw new ViolationError("answers", "no operation succeeds", "liveness");
  }
  return recoveredMs;
}

/** Waits for convergence that lasts ten election timeouts. Returns the milliseconds to converge. */
function awaitConvergence(
  plan: Plan,
  group: Group,
  { clients, lasting }: { readonly clients: Clients; readonly lasting: LastingFault },
): number {
  const { simulation } = group;
  const quietAt = simulation.now;
  const electionMs = numberIn(plan.settings, "electionTimeoutMs");
  const boundUs = (60 * electionMs + 30_000) * 1000;
  const everyUs = electionMs * 250;
  // Without both options, a node unaware of its removal can keep disrupting leaders.
  const resistsDisruption = plan.settings["preVote"] === true &&
    plan.settings["checkQuorum"] === true;
  const late = (invariant: string, what: string): never => {
    throw new ViolationError(
      invariant,
      `not within ${boundUs / 1000} ms after the faults: ${what}`,
      "liveness",
    );
  };
  let recoveredMs = 0;
  for (let isStable = false; !isStable;) {
    for (;;) {
      simulation.run(simulation.now + everyUs);
      lasting.healIfNoQuorum();
      const difference = disagreement(group, {
        clients,
        resistsDisruption,
        excused: lasting.excused,
      });
      if (difference === "") break;
      if (simulation.now - quietAt > boundUs) late("converges", difference);
    }
    recoveredMs = (simulation.now - quietAt) / 1000;
    const { config, term } = group.leader!.status;
    simulation.run(simulation.now + 10 * electionMs * 1000);
    const moved = group.running.find(({ id, status }) =>
      !lasting.excused.has(id) && isMember(config, id) && status.term !== term
    );
    isStable = moved === undefined;
    if (!isStable && simulation.now - quietAt > boundUs) {
      late("calm", `${moved!.id} changed its term`);
    }
  }
  return recoveredMs;
}

function disagreement(
  group: Group,
  { clients, resistsDisruption, excused }: {
    readonly clients: Clients;
    readonly resistsDisruption: boolean;
    readonly excused: ReadonlySet<string>;
  },
): string {
  const { leader } = group;
  if (leader === undefined) {
    return `no leader: ${
      group.running.map(({ status: { id, role, term, lastIndex } }) =>
        `${id} ${role} ${term} last ${lastIndex}`
      ).join(", ")
    }`;
  }
  const { config, term, commitIndex, lastIndex, isConfigCommitted } = leader.status;
  // A deposed leader's stale configuration may exclude current members.
  if (commitIndex < group.ledger.commit) {
    return `${leader.id} committed ${commitIndex} of ${group.ledger.commit}`;
  }
  // The group may need a removed node until its removal is committed.
  if (!resistsDisruption && isConfigCommitted && config.votersOutgoing.length === 0) {
    const nonMembers = group.running.filter(({ id }) => !isMember(config, id));
    for (const { slot } of nonMembers) group.crash(slot, true);
    // Their messages may still be in flight.
    if (nonMembers.length > 0) return `${nonMembers.length} non-members were running`;
  }
  if (config.votersOutgoing.length > 0) {
    if (!config.autoLeave) leader.change({ change: { type: "leaveJoint" } });
    return `${leader.id} is in a joint configuration`;
  }
  if (!isConfigCommitted || commitIndex < lastIndex) {
    return `${leader.id} committed ${commitIndex} of ${lastIndex}`;
  }
  for (const { status, id } of group.running) {
    if (!isMember(config, id) || excused.has(id)) continue;
    if (status.leader !== leader.id || status.term !== term) {
      return `${id} follows ${status.leader}`;
    }
    if (status.appliedIndex < commitIndex) {
      return `${id} applied ${status.appliedIndex} of ${commitIndex}`;
    }
  }
  return clients.pending > 0 ? `${clients.pending} operations are pending` : "";
}

function checkHistory(plan: Plan, group: Group, clients: Clients): void {
  const operations = operationsOf(clients.recorder.events);
  const { applied } = group.ledger;
  const violation = checkCommitOrder(operations, { applied, readAt: clients.readAt });
  if (violation !== undefined) {
    const { rule, operation, detail } = violation;
    throw new ViolationError(
      `history-${rule}`,
      `${operation === undefined ? "" : `${describeOperation(operation)}: `}${detail}`,
    );
  }
  if (plan.seed % SEARCH_EVERY !== 0) return;
  const { verdict, violations } = checkLinearizable(operations, { maxSteps: SEARCH_STEPS });
  group.count(`history searched: ${verdict}`);
  if (violations[0] !== undefined) {
    throw new ViolationError("linearizable", describeViolation(violations[0]));
  }
}
