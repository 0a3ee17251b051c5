/**
 * Before a new owner serves, it asks every live member whether it has sockets of the partition.
 *
 * @module
 */
import { jsonMethod, type Method } from "../../transport/rpc/method.ts";
import type { MemberContext } from "../../coordination/member_context.ts";

/** The request lists partitions; the response lists those for which the gateway has sockets. */
export const SOCKET_QUERY: Method<readonly number[], readonly number[]> = jsonMethod(
  "objects-census",
  "control",
);

interface Query {
  readonly partition: number;
  readonly awaited: Set<string>;
  readonly changed: () => void;
}

/** Sends one request to each member for all partitions that start in the same turn. */
export class SocketQuery {
  readonly #context: MemberContext;
  readonly #queries: Query[] = [];

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** The names of the members that may have sockets. The set shrinks as they respond. */
  start(partition: number, changed: () => void): ReadonlySet<string> {
    const { view, defer } = this.#context;
    const awaited = new Set(view.members.filter(({ live }) => live).map(({ name }) => name));
    if (this.#queries.push({ partition, awaited, changed }) === 1) {
      defer(() => this.#send(this.#queries.splice(0)));
    }
    return awaited;
  }

  #send(queries: readonly Query[]): void {
    const { view, rpc } = this.#context;
    const question = queries.map(({ partition }) => partition);
    for (const { name, addr, self } of view.members) {
      if (!queries.some(({ awaited }) => awaited.has(name))) continue;
      const request = self
        ? rpc.handle(SOCKET_QUERY.name, question)
        : rpc.request(addr, SOCKET_QUERY, question);
      // A member without objects does not serve the topic.
      void request.catch(() => []).then((response) => {
        const withSockets = new Set(Array.isArray(response) ? response : []);
        for (const { partition, awaited, changed } of queries) {
          if (!withSockets.has(partition) && awaited.delete(name)) changed();
        }
      });
    }
  }
}
