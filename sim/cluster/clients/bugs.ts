/**
 * The planted bugs that only clients have.
 *
 * @module
 */
import { bug, type ClusterBug, tripping } from "../../planted/cluster.ts";

const REQUESTS = "cluster/store/caller/store_caller.ts";

const unordered = bug(
  "client-calls-unordered",
  "A client sends the calls of a key independently.",
  [
    REQUESTS,
    "if (settings.isOrdered)",
    "if (settings.isOrdered && !this.#isRelayed)",
  ],
);

const renumbered = bug(
  "client-retry-is-new",
  "A write that another member relays is a new request.",
  [
    "cluster/member/relay/operation_relay.ts",
    "this.#calls++;",
    "this.#calls++; sent.request &&= [this.#context.local.member + sent.request[0], sent.request[1], sent.request[2]];",
  ],
);

export const clientStoreBugs: readonly ClusterBug[] = [
  ...tripping("call order of client", [
    unordered,
    bug("client-clear-overtaken", "A client's clear deletes a later set.", [
      "cluster/store/caller/prefix_calls.ts",
      "requests.order.hold(prefix,",
      'requests.order.hold("session" in context ? "none" : prefix,',
    ]),
  ]),
  ...tripping("saves left", [
    bug("client-saves-named", "Each write of a client is kept under an id for five minutes.", [
      "cluster/store/caller/operations.ts",
      "const { type, key } = first;",
      'const { type, key } = first; if ("session" in this.#context) id ??= requests.uniqueName();',
    ]),
  ]),
  ...tripping("failed in a failover", [
    bug("client-write-not-repeated", "A client's write fails when its connection ends.", [
      REQUESTS,
      "!this.#retries.schedule(",
      '(reason === "interrupted" && this.#isRelayed) || !this.#retries.schedule(',
    ]),
  ]),
  renumbered,
];

export const clientQueueBugs: readonly ClusterBug[] = [unordered, renumbered];

export const clientDeployBugs: readonly ClusterBug[] = [
  ...tripping("a subscriber missed", [
    bug("clients-not-dismissed", "A member closes without asking its clients to move.", [
      "cluster/member/relay/followers.ts",
      "if (!hasOther)",
      "if (clock)",
    ]),
  ]),
  ...tripping("twice", [
    bug("overlap-delivered-twice", "A subscriber that moves gets the messages of both streams.", [
      "cluster/services/channels/client/channels.ts",
      "if (this.#isNew(delivery)) ",
      "",
    ]),
  ]),
];
