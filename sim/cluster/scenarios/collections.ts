import { bug, tripping } from "../../planted/cluster.ts";
import { Clients } from "../clients/clients.ts";
import { CollectionCallers } from "../collections/workload.ts";
import type { Scenario } from "../scenario.ts";

const SERVICE = "cluster/services/collections";
const PARTITION = `${SERVICE}/core/partition.ts`;

/** Small and large lists and sets, some of which expire, on every member and on a client. */
export const scenario: Scenario = {
  diskChance: 0.5,
  workloads(world) {
    const clients = new Clients(world);
    return [clients, new CollectionCallers(clients)];
  },
  bugs: [
    ...tripping("no order explains", [
      bug("collection-calls-unordered", "The calls of a collection are sent independently.", [
        `${SERVICE}/calls.ts`,
        "isOrdered: true",
        "isOrdered: false",
      ]),
      bug("items-not-loaded", "A new leader indexes no item of a large collection.", [
        PARTITION,
        "if (pending.size > 0 && pending.has(key)) continue;",
        "if (item.name !== '0') continue;",
      ]),
      bug("expired-items-return", "A large collection keeps its index when its header goes.", [
        PARTITION,
        "this.#bodies.delete(key);",
        "return;",
      ]),
    ]),
    ...tripping("keeps items", [
      bug("garbage-not-swept", "A leader forgets the items of a deleted collection.", [
        PARTITION,
        "      body.isDeleted = true;\n      this.#noteGarbage(body);",
        "",
      ]),
    ]),
  ],
};
