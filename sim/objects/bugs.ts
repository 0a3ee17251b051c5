import type { ClusterBug } from "../planted/cluster.ts";

function bug(
  name: string,
  what: string,
  [file, search, replace]: readonly [string, string, string],
): ClusterBug {
  return { name, what, patches: [{ file, search, replace }] };
}

/** Bugs that the scenario `objects` must find. */
export const objectBugs: readonly ClusterBug[] = [
  bug("answer-before-saved", "Answers and messages do not wait for saving.", [
    "objects/owner/activation.ts",
    "this.#saving?.isDone === false",
    "false",
  ]),
  bug("lease-not-looked-at", "An owner runs events without looking at its lease.", [
    "objects/owner/owned_partition.ts",
    "this.owner.runtime.leaderships.tokenOf(this.partition) === this.token",
    "true",
  ]),
  bug("unknown-counts-as-saved", "A change whose reign ended counts as saved.", [
    "objects/owner/write_barrier.ts",
    'if (!isSaved) this.#refused("elsewhere");',
    "if (!isSaved && !this.#life.isGone) this.#saved();",
  ]),
  bug("turn-in-pieces", "Each write of a turn is a change of its own.", [
    "objects/owner/write_barrier.ts",
    "slot.reign.data!.append([...change.sets])",
    "[...change.sets].map((one) => slot.reign.data!.append([one])).pop()!",
  ]),
  bug(
    "start-before-confirmed",
    "An object starts anew while a change of its last life is under way.",
    ["objects/owner/slot.ts", "if (this.unsaved > 0)", "if (false)"],
  ),
  bug("repeat-every-request", "A gate repeats a call whose owner was lost.", [
    "objects/gateway/route.ts",
    " && pending.isRepeatable",
    "",
  ]),
  bug("unknown-as-not-done", "A call whose owner was lost says not-done.", [
    "objects/gateway/route.ts",
    '"ownerLost", true)',
    '"ownerLost", false)',
  ]),
  bug("no-resend", "What the former owner did not finish is not given to the next.", [
    "objects/gateway/route.ts",
    "socket.resend(from.link)",
    "void socket",
  ]),
  bug("sockets-outlive-crash", "Sockets stay open though nobody knows what arrived.", [
    "objects/gateway/route.ts",
    "if (!isClean) this.#loseSockets();",
    "",
  ]),
  bug("socket-data-not-kept", "A gate forgets the data of a socket.", [
    "objects/gateway/owner_connection.ts",
    "socket.data = message.data;",
    "",
  ]),
  bug("late-gate-keeps-sockets", "An owner keeps sockets that have missed what it sent.", [
    "objects/owner/attached_gateways.ts",
    "if (hasMissed && !told.resends) socket.lose();",
    "",
  ]),
  bug("alarms-not-loaded", "A new owner does not read the alarms.", [
    "objects/owner/owned_partition.ts",
    "this.alarms.load(data);",
    "",
  ]),
];
