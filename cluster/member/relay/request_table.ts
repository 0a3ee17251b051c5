/**
 * The one declaration of a service's requests, from which its client's calls and its member's
 * handlers follow. Each key is a request's `type` on the wire, and each result is JSON.
 *
 * @module
 */
import { HighestSequences, type RequestOrder } from "../../../kit/pure/request_order.ts";
import type { ClientSession, RequestOptions } from "../client_service.ts";
import { type ClientOrder, SingleSends } from "./order.ts";
import type { ClientResponse, ServiceRequest } from "./protocol.ts";
import type { LateCopy } from "./requests.ts";

/** One type of request. */
export interface RequestType<Fields, Result> {
  readonly lateCopy: LateCopy;
  /** It is never set, and carries the types. */
  readonly types?: readonly [Fields, Result];
}

/** Declares a request with these fields, other than `type` and `order`. */
export function requestType<Fields extends object, Result>(
  lateCopy: LateCopy,
): RequestType<Fields, Result> {
  return { lateCopy };
}

type Table = Readonly<Record<string, RequestType<object, unknown>>>;
type FieldsOf<One extends Table[string]> = NonNullable<One["types"]>[0];
type ResultOf<One extends Table[string]> = NonNullable<One["types"]>[1];

/** A client's method for each request. */
export type Calls<T extends Table> = {
  readonly [Type in keyof T]: (
    fields: FieldsOf<T[Type]>,
    options?: Pick<RequestOptions, "signal" | "timeoutMs">,
  ) => Promise<ResultOf<T[Type]>>;
};

/** A member's handler for each request. It must check the fields, which come from another process. */
export type Handlers<T extends Table> = {
  readonly [Type in keyof T]: (
    fields: FieldsOf<T[Type]>,
    order: RequestOrder | undefined,
  ) => ResultOf<T[Type]> | Promise<ResultOf<T[Type]>>;
};

/** Returns the calls that send a table's requests on a session. */
export function callsOf<T extends Table>(
  table: T,
  session: Pick<ClientSession<never>, "requestDeclared">,
  orders: ClientOrder,
): Calls<T> {
  const sends = new SingleSends(orders.id);
  const calls = Object.entries(table).map(([type, { lateCopy }]) => {
    const call = async (fields: object, options: RequestOptions = {}): Promise<unknown> => {
      const send = (order?: RequestOrder) =>
        session.requestDeclared({ type, ...fields, order }, lateCopy, options);
      const { value } =
        await (lateCopy === "ordered"
          ? sends.run(send)
          : send(lateCopy === "forwarded" ? orders.next() : undefined));
      return value === "" ? undefined : JSON.parse(value);
    };
    return [type, call];
  });
  return Object.fromEntries(calls);
}

/** Returns what a service's `serveClients` does, given a handler for each of a table's requests. */
export function handlersOf<T extends Table>(
  table: T,
  handlers: NoInfer<Handlers<T>>,
): Readonly<Record<string, (request: ServiceRequest) => Promise<string | ClientResponse>>> {
  const senders = new HighestSequences();
  const served = Object.entries(table).map(([type, { lateCopy }]) => {
    const handle = async (request: ServiceRequest): Promise<string | ClientResponse> => {
      const { order } = request;
      if (lateCopy === "ordered") {
        if (order === undefined) {
          throw new TypeError("Cannot serve the client's request as it has no order");
        }
        if (!senders.admit(order)) return { type: "late", value: "" };
      }
      return JSON.stringify(await handlers[type]!(request, order)) ?? "";
    };
    return [type, handle];
  });
  return Object.fromEntries(served);
}
