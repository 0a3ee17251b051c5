import type { MemberRpc } from "../../../transport/rpc/member_rpc.ts";
import type { Callback } from "../../../transport/rpc/method.ts";
import { bytesOfChange } from "../core/change.ts";
import type { ReplicaRequest, ReplicaResponse } from "../core/replication/messages.ts";
import { type Operation, REFUSED, type Result } from "../core/operation.ts";
import { MAX_VALUE_LENGTH } from "../values.ts";
import { type Envelope, EXECUTE, REPLICATE } from "./methods.ts";

/** Handles the requests of other members. */
export interface PeerHandlers {
  execute(request: Envelope<Operation>, reply: Callback<Result>): void;
  replicate(request: Envelope<ReplicaRequest>, reply: Callback<ReplicaResponse>): void;
}

/** Sends requests to other members. */
export interface Peers {
  execute(addr: string, request: Envelope<Operation>, callback: Callback<Result>): void;
  replicate(
    addr: string,
    request: Envelope<ReplicaRequest>,
    callback: Callback<ReplicaResponse>,
  ): void;
}

/** Serves the requests of other members, and sends this member's. */
export function peersOf(rpc: MemberRpc, handlers: PeerHandlers): Peers {
  rpc.serve(EXECUTE, (request, reply) => {
    if (request.body === undefined) reply.resolve(REFUSED.unsupported);
    else if (reply.connection.isBacklogged) reply.resolve(REFUSED.busy);
    else handlers.execute(request as Envelope<Operation>, reply);
  });
  rpc.serve(REPLICATE, (request, reply) => handlers.replicate(request, reply));
  return {
    execute(addr, request, callback) {
      const lane = (request.body.text?.length ?? 0) > MAX_VALUE_LENGTH ? "bulk" : EXECUTE.lane;
      rpc.connect(addr, lane).call(EXECUTE, request, callback);
    },
    replicate(addr, request, callback) {
      const { body } = request;
      // A lagging follower may need a snapshot next, and a dial takes up to seven round trips.
      if (body.type === "append" && !body.inSync) rpc.connect(addr, "bulk");
      const lane = isBulky(body) ? "bulk" : REPLICATE.lane;
      rpc.connect(addr, lane).call(REPLICATE, request, callback);
    },
  };
}

/** Whether other partitions' writes must not wait behind a request. A large change ends its append. */
function isBulky(request: ReplicaRequest): boolean {
  if (request.type !== "append") return request.type === "chunk";
  const last = request.changes.at(-1);
  return last !== undefined && bytesOfChange(last) > MAX_VALUE_LENGTH;
}
