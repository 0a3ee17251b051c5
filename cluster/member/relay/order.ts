import type { ClusterError } from "../../coordination/errors.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import type { Served } from "./protocol.ts";

/** Numbers the requests of one client that it may repeat. Each copy of a request has the same number. */
export class ClientOrder {
  readonly id: string;
  #lastSequence = 0;

  constructor(id: string) {
    this.id = id;
  }

  next(): RequestOrder {
    return [this.id, ++this.#lastSequence];
  }
}

/**
 * Numbers requests that are never repeated. They share a number until one ends with an unknown outcome,
 * so they can overtake each other, but a request that was given up cannot follow a later one.
 */
export class SingleSends {
  #order: RequestOrder;

  constructor(clientId: string) {
    this.#order = [clientId, 0];
  }

  async run(send: (order: RequestOrder) => Promise<Served>): Promise<Served> {
    for (;;) {
      const order = this.#order;
      try {
        const response = await send(order);
        if (response.type !== "late") return response;
      } catch (error) {
        const isGivenUp = (error as ClusterError | undefined)?.outcome === "unknown";
        if (isGivenUp && order === this.#order) this.#order = [order[0], order[1] + 1];
        throw error;
      }
    }
  }
}
