/**
 * The stored and sent names of locks, singletons and jobs, where they differ from those in the
 * code. This continues `cluster/coordination/codec.ts`, which cannot import this layer's types.
 *
 * @module
 */
import { fields, type Renaming } from "../../../../kit/pure/renaming.ts";
import type { AnyGrant } from "../core/grant.ts";
import type { JobRecord } from "../core/runs.ts";
import type { JobsRequest } from "../messages.ts";

const NAMES = { epoch: "reign", grant: "turn" } as const;
const GRANT = /* @__PURE__ */ fields<AnyGrant>({ epoch: NAMES.epoch });

/** Any value that a core saves. Only grants and the records of jobs have other stored names. */
export const RECORD = /* @__PURE__ */ fields<AnyGrant | JobRecord>(NAMES, {
  grant: GRANT,
}) as Renaming<unknown>;

/** A request between members. `heldLocks` is newer than the others, and has the code's names. */
export const REQUEST: Renaming<JobsRequest> = {
  encode: (request) => request.type === "heldLocks" ? request : RECORD.encode(request),
  decode: (stored) =>
    (Object(stored).type === "heldLocks" ? stored : RECORD.decode(stored)) as JobsRequest,
};
