import { bug, type ClusterBug } from "../planted/cluster.ts";

/** Bugs that the scenario `objects` must find. */
export const objectBugs: readonly ClusterBug[] = [
  bug("response-before-commit", "Responses and messages do not wait for the commit.", [
    "cluster/services/objects/owner/activation.ts",
    "this.#barrier?.isDone === false",
    "false",
  ]),
  bug("lease-unchecked", "An owner runs events without checking its lease.", [
    "cluster/services/objects/owner/owned_partition.ts",
    "this.#options.engine.leaderships.epochOf(this.partition) === this.token",
    "true",
  ]),
  bug("unknown-counts-as-saved", "A change whose leader epoch ended counts as committed.", [
    "cluster/services/objects/owner/write_barrier.ts",
    'if (!outcome) this.#failed("elsewhere");',
    "if (!outcome && !this.#activation.isGone) this.#committed();",
  ]),
  bug("turn-not-atomic", "Each write of a turn is a change of its own.", [
    "cluster/services/objects/owner/write_barrier.ts",
    "this.#partition.data!.append(this.#writer, [...change.sets], growthBytes)",
    "[...change.sets].map((one) => this.#partition.data!.append(this.#writer, [one], 0)).pop()!",
  ]),
  bug(
    "restart-before-commit",
    "An object restarts while a write of its last activation is in flight.",
    ["cluster/services/objects/owner/slot.ts", "if (this.uncommittedWrites > 0)", "if (false)"],
  ),
  bug("repeat-every-request", "A gateway repeats a call whose owner was lost.", [
    "cluster/services/objects/gateway/route.ts",
    " && pending.isIdempotent",
    "",
  ]),
  bug("unknown-as-not-done", "A call whose owner was lost reports not-done.", [
    "cluster/services/objects/gateway/route.ts",
    '"ownerLost", true)',
    '"ownerLost", false)',
  ]),
  bug("no-resend", "Unfinished messages are not resent to the next owner.", [
    "cluster/services/objects/gateway/route.ts",
    "socket.resend(from.link)",
    "void socket",
  ]),
  bug("sockets-outlive-crash", "Sockets stay open though messages may be lost.", [
    "cluster/services/objects/gateway/route.ts",
    "if (!isClean) this.#loseSockets();",
    "",
  ]),
  bug("socket-data-not-kept", "A gateway forgets the data of a socket.", [
    "cluster/services/objects/gateway/owner_connection.ts",
    "socket.data = message.data;",
    "",
  ]),
  bug("late-gateway-keeps-sockets", "An owner keeps sockets that have missed what it sent.", [
    "cluster/services/objects/owner/attached_gateways.ts",
    "if (hasMissed && !announced.resends) socket.lose();",
    "",
  ]),
  bug("alarms-not-loaded", "A new owner does not read the alarms.", [
    "cluster/services/objects/owner/owned_partition.ts",
    "this.alarms.load(alarms)",
    "[].values()",
  ]),
  {
    ...bug("moved-object-sleeps", "A new owner does not activate the objects that have sockets.", [
      "cluster/services/objects/owner/owned_partition.ts",
      "this.#services.wakeups.add(slot)",
      "void slot",
    ]),
    trips: "silent listener",
  },
  {
    ...bug("move-cuts-calls", "A voluntary move does not wait for running handlers.", [
      "cluster/services/objects/owner/hold.ts",
      "clock.now() + drainTimeoutMs",
      "clock.now()",
    ]),
    trips: "slow call",
  },
  {
    ...bug("move-holds-nothing", "A move waits for a quiet moment while new calls start.", [
      "cluster/services/objects/owner/hold.ts",
      "this.#holdFor(MAX_HOLD_MS);",
      "",
    ]),
    trips: "busy move",
  },
  {
    ...bug("hold-without-end", "A move holds calls for as long as a handler runs.", [
      "cluster/services/objects/owner/hold.ts",
      "this.#holdFor(MAX_HOLD_MS);",
      "this.#holdFor(60_000);",
    ]),
    trips: "long hold",
  },
  {
    ...bug(
      "hold-not-repeated",
      "A move does not try again after a handler has outlasted its hold.",
      ["cluster/services/objects/owner/hold.ts", "clock.now() + RETRY_MS", "Infinity"],
    ),
    trips: "busy move",
  },
  {
    ...bug("hold-blocks-handlers", "A move holds the calls of running handlers.", [
      "cluster/services/objects/owner/hold.ts",
      "chainStartMs > this.startMs",
      "this.startMs < Infinity",
    ]),
    trips: "held handler",
  },
  {
    ...bug("held-events-reordered", "The events of a hold run in reverse.", [
      "cluster/services/objects/owner/slot.ts",
      "for (const event of events) this.#queue.push(",
      "for (const event of events) this.#queue.unshift(",
    ]),
    trips: "held order",
  },
  {
    ...bug("alarm-beside-itself", "An alarm that is set again fires while its handler runs.", [
      "cluster/services/objects/owner/alarms.ts",
      "this.#running.has(storageKey)",
      "false",
    ]),
    trips: "alarm overlap",
  },
];
