import { implement, type Service } from "../../member/service.ts";
import { OBJECT_DATA, ObjectData } from "./engine/data.ts";
import { OBJECT_HANDOFFS, objectHandoffsOf } from "./engine/handoffs.ts";
import { PIPES, Pipes } from "./engine/pipes.ts";
import { OBJECT_QUERIES, ObjectQueries, OBJECTS_SERVICE } from "./engine/queries.ts";
import { missingKinds } from "./health.ts";
import { objectInventory, serveInventory } from "./inventory.ts";
import { APPEND_MARK_KEY, OBJECT_KEYS } from "./stored_format.ts";
import { clearKind, listObjects } from "./operator.ts";
import type { ObjectRequest } from "./protocol.ts";

/** The engine's part of objects. Owners and gateways run on the application side, where `objects()` loads them. */
export const objects: Service<ObjectRequest["type"]> = {
  endpoints: [
    implement(OBJECT_DATA, (context) => new ObjectData(context)),
    implement(OBJECT_HANDOFFS, objectHandoffsOf),
    implement(OBJECT_QUERIES, (context) => new ObjectQueries(context)),
    implement(PIPES, (context) => new Pipes(context)),
  ],
  servePeers: serveInventory,
  serveClients: ({ components, host }) => ({
    object: async (request: ObjectRequest) =>
      await components.find(OBJECTS_SERVICE)?.call(request, host.partition(request.key)) ??
        { type: "refused", why: "noObjects" },
  }),
  storedFormats: [OBJECT_KEYS, APPEND_MARK_KEY],
  inventory: objectInventory,
  health: missingKinds,
  commands: { objects: { run: listObjects } },
  clear: { kind: clearKind },
};
