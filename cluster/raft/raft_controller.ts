/**
 * Raft's leader is the controller.
 *
 * @module
 */
import type { RaftNode } from "../../raft/mod.ts";
import { encodeCommand, type Outcome } from "../core/commands.ts";
import { Controller, type ControllerOptions } from "./controller.ts";
import { Votes } from "./votes.ts";

/** A controller that decides while its node leads the Raft group. `prepare` is awaited before each reign. */
export function raftController(
  node: RaftNode<Outcome>,
  options: Omit<ControllerOptions, "log">,
  prepare: () => Promise<void>,
): Controller {
  const { leaseMs } = options;
  const votes = new Votes({ ...options, node });
  let reignTerm = 0;
  const controller = new Controller({
    ...options,
    log: {
      propose: async (command) => (await node.propose(encodeCommand(command))).result,
      verifyLeader: async () => {
        await node.verifyLeader({ timeoutMs: leaseMs });
        return node.status.term === reignTerm;
      },
      leaderAddr: () => {
        const { leader, id } = node.status;
        return leader?.id === id ? undefined : leader?.address;
      },
      admit: (member, addr) => votes.admit(member, addr),
      idle: () => votes.look(),
    },
  });
  // A reign begins once everything from before is applied here.
  const roleChanged = () => {
    const { role, term } = node.status;
    if (controller.active && (role !== "leader" || term !== reignTerm)) controller.end();
    if (role !== "leader" || controller.active) return;
    node.barrier().then(prepare).then(() => {
      if (node.status.role !== "leader" || node.status.term !== term || controller.active) return;
      reignTerm = term;
      controller.begin();
    }, () => {
      const { role, term: now } = node.status;
      // A timeout: no event will tell of this term again.
      if (role === "leader" && now === term) options.clock.setTimer(leaseMs / 20, roleChanged);
    });
  };
  node.events.addEventListener("role", roleChanged);
  roleChanged();
  return controller;
}
