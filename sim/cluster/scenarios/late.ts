import { bug, tripping } from "../../planted/cluster.ts";
import { Clients } from "../clients/clients.ts";
import { LateWorkload } from "../late/workload.ts";
import type { Scenario } from "../scenario.ts";

const SCHEDULER = "cluster/services/jobs/engine/scheduler.ts";
const QUEUE_CALLS = "cluster/services/queues/relay.ts";

/** Each kind of request arrives late, from a connection that its client or member has abandoned, and changes nothing. */
export const scenario: Scenario = {
  faultsMs: 8_000,
  workloads(world) {
    const clients = new Clients(world);
    return [clients, new LateWorkload(clients)];
  },
  bugs: [
    ...tripping("a released lock was taken again", [
      bug("late-acquire-takes-lock", "A leader gives a ticket to a late request.", [
        SCHEDULER,
        "this.#clients.isLate(order)",
        "false",
      ]),
      bug("lock-order-forgotten", "A new leader does not load its clients' sequence numbers.", [
        SCHEDULER,
        "new ClientSequences(saved,",
        "new ClientSequences(new Map(),",
      ]),
    ]),
    ...tripping("of pause() and resume()", [
      bug("late-pause-wins", "A member commits a client's pause as its own.", [
        QUEUE_CALLS,
        '=== "pause", order }',
        '=== "pause" }',
      ]),
    ]),
    ...tripping("a queue's earlier policy", [
      bug("late-policy-wins", "A member commits a client's policy as its own.", [
        QUEUE_CALLS,
        "policy, order }",
        "policy }",
      ]),
    ]),
    ...tripping("a store's earlier policy", [
      bug("unchanged-policy-unrecorded", "A policy that is in force already leaves no record.", [
        "cluster/store/caller/policy.ts",
        "order === undefined || isFirst === true",
        "true",
      ]),
    ]),
    ...tripping("an abandoned shift", [
      bug("late-shift-runs", "A leader runs a procedure's call that its client has given up.", [
        "cluster/store/core/leader/executor.ts",
        "if (request === undefined) return this.#respond(caller, REFUSED.unsupported, 0);",
        'if (request === undefined) return this.#respond(caller, REFUSED.unsupported, 0); if (type === "call" && input.operation.text?.includes("shift")) return this.#call(input, now);',
      ]),
    ]),
    ...tripping("a key was claimed", [
      bug("late-computation-claimed", "The attempts of getOrSet share one generation.", [
        "cluster/store/caller/stamps.ts",
        "this.#claimGeneration++;",
        ";",
      ]),
    ]),
    ...tripping("a closed worker claimed", [
      bug("late-claim-takes-task", "A member sends a worker's claim as its own.", [
        "cluster/services/queues/service.ts",
        "workers.handle(request, order)",
        "workers.handle(request)",
      ]),
    ]),
    ...tripping("a message arrived after", [
      bug("late-message-delivered", "Subscribers ignore the order of a client's messages.", [
        "cluster/services/channels/engine/audience.ts",
        "this.#publishers.admit(order)",
        "true",
      ]),
    ]),
    ...tripping("an object ran a call", [
      bug("late-call-runs", "An owner ignores the order of a client's calls.", [
        "cluster/services/objects/host.ts",
        "refuseLateCalls(link, clients);",
        "",
      ]),
    ]),
    ...tripping("a member's pause()", [
      bug("member-commands-unordered", "A member's commands have no order.", [
        "cluster/coordination/controller/session.ts",
        "this.#withOrder(given)",
        "given",
      ]),
    ]),
    ...tripping("an expired claim", [
      bug("member-attempts-unordered", "A leader of jobs executes a member's late attempt.", [
        "cluster/services/jobs/engine/schedulers.ts",
        "!led.attempts.admit(message.attempt)",
        "false",
      ]),
    ]),
  ],
};
