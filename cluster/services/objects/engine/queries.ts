/**
 * The engine's side of the requests about objects that travel outside links.
 *
 * @module
 */
import type { KindStatus } from "../../../../dashboard/core/inventory.ts";
import type { ComponentKey } from "../../../coordination/components.ts";
import type { Endpoint, Returned } from "../../../coordination/engine.ts";
import { isNotServed } from "../../../../transport/protocols/negotiation.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { UnreachableError } from "../../../../transport/transport.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import type { ClientResponse } from "../../../member/relay/protocol.ts";
import type { ObjectStatus } from "../inventory.ts";
import type { ObjectRequest } from "../protocol.ts";

/** The member's {@link LiveObjects}. */
export const OBJECTS_SERVICE: ComponentKey<LiveObjects> = { name: "live objects" };

/** The application side of objects, as the engine calls it. */
export interface LiveObjects {
  /** Calls an object for a client. */
  call(request: ObjectRequest, partition: number): Promise<ClientResponse>;
  kinds(): Returned<readonly Omit<KindStatus, "stored" | "alarms" | "bytes">[]>;
  of(kind: string): Returned<readonly Pick<ObjectStatus, "key" | "events" | "sockets">[]>;
  /** Drops the timers of an undeclared kind. */
  forgetAlarms(kind: string): Returned<void>;
}

/** The request lists partitions; the response lists those for which the gateway has sockets. */
export const SOCKET_QUERY: Method<readonly number[], readonly number[]> = jsonMethod(
  "objects-census",
  "control",
);

export const OBJECT_QUERIES: Endpoint<ObjectQueries> = {
  name: "object queries",
  methods: { serve: "essential", askForSockets: "essential" },
};

/** Sends and serves the requests about objects that need no link. */
export class ObjectQueries {
  readonly #context: MemberContext;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Passes on the requests of owners, clients and operators, until the member has closed. */
  serve(
    withSockets: (partitions: readonly number[]) => Returned<readonly number[]>,
    call: LiveObjects["call"],
    kinds: LiveObjects["kinds"],
    of: LiveObjects["of"],
    forgetAlarms: LiveObjects["forgetAlarms"],
  ): Promise<void> {
    const { rpc, watchers } = this.#context;
    rpc.respond(SOCKET_QUERY, (partitions) => withSockets(partitions));
    this.#context.components.get(OBJECTS_SERVICE, () => ({ call, kinds, of, forgetAlarms }));
    return new Promise((resolve) => watchers.subscribe(() => {}, resolve));
  }

  /**
   * A member that does not respond may have sockets: gateways rely on an owner waiting for them.
   * The retry tells a broken stream from a process that has ended.
   */
  async askForSockets(addr: string, partitions: readonly number[]): Promise<readonly number[]> {
    for (let attempt = 0; attempt < 2; attempt++) {
      try {
        return await this.#context.rpc.request(addr, SOCKET_QUERY, partitions);
      } catch (error) {
        if (isNotServed(error) || (error as Partial<UnreachableError>).refused) return [];
      }
    }
    return partitions;
  }
}
