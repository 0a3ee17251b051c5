import type { ClusterBug } from "../planted/cluster.ts";

function bug(
  name: string,
  what: string,
  [file, search, replace]: readonly [string, string, string],
): ClusterBug {
  return { name, what, patches: [{ file: `../objects/${file}.ts`, search, replace }] };
}

/** Bugs that the scenario `objects` must find. */
export const objectBugs: readonly ClusterBug[] = [
  bug("answer-before-saved", "Answers and messages do not wait for saving.", [
    "owner/life",
    "this.#saving?.isDone === false",
    "false",
  ]),
  bug("lease-not-looked-at", "An owner runs events without looking at its lease.", [
    "owner/reign",
    "this.owner.engine.leaderships.tokenOf(this.partition) === this.token",
    "true",
  ]),
  bug("unknown-counts-as-saved", "A change whose reign ended counts as saved.", [
    "owner/saving",
    'if (!isSaved) this.#refused("elsewhere");',
    "if (!isSaved && !this.#life.isGone) this.#saved();",
  ]),
  bug("turn-in-pieces", "Each write of a turn is a change of its own.", [
    "owner/saving",
    "slot.reign.data!.append([...change.sets])",
    "[...change.sets].map((one) => slot.reign.data!.append([one])).pop()!",
  ]),
  bug(
    "start-before-confirmed",
    "An object starts anew while a change of its last life is under way.",
    ["owner/slot", "if (this.unsaved > 0)", "if (false)"],
  ),
  bug("repeat-every-request", "A gate repeats a call whose owner was lost.", [
    "gate/route",
    " && pending.isRepeatable",
    "",
  ]),
  bug("unknown-as-not-done", "A call whose owner was lost says not-done.", [
    "gate/route",
    '"ownerLost", true)',
    '"ownerLost", false)',
  ]),
  bug("no-resend", "What the former owner did not finish is not given to the next.", [
    "gate/route",
    "socket.resend(from.link)",
    "void socket",
  ]),
  bug("sockets-outlive-crash", "Sockets stay open though nobody knows what arrived.", [
    "gate/route",
    "if (!isClean) this.#loseSockets();",
    "",
  ]),
  bug("socket-data-not-kept", "A gate forgets the data of a socket.", [
    "gate/owner_end",
    "socket.data = message.data;",
    "",
  ]),
  bug("late-gate-keeps-sockets", "An owner keeps sockets that have missed what it sent.", [
    "owner/reign_gates",
    "if (hasMissed && !told.resends) socket.lose();",
    "",
  ]),
  bug("alarms-not-loaded", "A new owner does not read the alarms.", [
    "owner/reign",
    "this.alarms.load(data);",
    "",
  ]),
];
