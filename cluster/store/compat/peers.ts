import type { Clock } from "../../../kit/clock.ts";
import type { Faults } from "../../../kit/faults.ts";
import type { ReplicaRequest, ReplicaResponse } from "../../store/core/messages.ts";
import type { Operation, Result } from "../../store/core/operation.ts";
import type { Envelope } from "../../store/wire/methods.ts";
import type { PeerHandlers, Peers } from "../../store/wire/peers.ts";
import { JsonRpc } from "../../../transport/rpc/json/json_rpc.ts";
import type { Transport } from "../../../transport/transport.ts";
import {
  decodeRequest,
  decodeResponse,
  decodeResult,
  encodeRequest,
  encodeResponse,
  encodeResult,
  type RequestV1,
  type ResponseV1,
  type ResultV1,
} from "./messages.ts";

/** Options of {@link peersV1}. */
export interface PeersV1Options {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly defer: (act: () => void) => void;
  readonly faults: Faults;
  readonly timeoutMs: number;
  readonly handlers: PeerHandlers;
  /** Protocol 1 reports memory pressure as a flag of acknowledgements. */
  readonly isFull: () => boolean;
  readonly onFull: (replica: string) => void;
}

/** Serves and speaks the store's protocol 1. */
export function peersV1(options: PeersV1Options): Peers & { close(): void } {
  const { transport, handlers, isFull, onFull } = options;
  const handle = (request: unknown): Promise<unknown> => {
    const [partition, version, encoded] = request as [number, number, RequestV1];
    const body = decodeRequest(encoded);
    if ("to" in body) {
      const reply = Promise.withResolvers<ReplicaResponse>();
      handlers.replicate({ partition, version, body }, reply);
      return reply.promise.then((response) => encodeResponse(response, isFull()));
    }
    const reply = Promise.withResolvers<Result>();
    handlers.execute({ partition, version, body }, reply);
    return reply.promise.then(encodeResult);
  };
  const data = new JsonRpc({ ...options, handle });
  const bulk = new JsonRpc({ ...options, handle });
  transport.serve({ packet: () => {}, connection: (conn) => void data.serve(conn) });
  const send = <T>(
    addr: string,
    { partition, version, body }: Envelope<Operation | ReplicaRequest>,
  ) =>
    (body.type === "chunk" ? bulk : data).request(
      addr,
      [partition, version, encodeRequest(body)],
      options,
    ) as Promise<T>;
  return {
    execute(addr, request, callback) {
      send<ResultV1>(addr, request).then(decodeResult)
        .then((result) => callback.resolve(result), (error) => callback.reject(error)).catch(
          options.faults.fail,
        );
    },
    replicate(addr, request, callback) {
      send<ResponseV1>(addr, request).then((response) => {
        if ("full" in response && response.full) onFull(request.body.to);
        return decodeResponse(response);
      }).then((response) => callback.resolve(response), (error) => callback.reject(error)).catch(
        options.faults.fail,
      );
    },
    close() {
      data.close();
      bulk.close();
    },
  };
}
