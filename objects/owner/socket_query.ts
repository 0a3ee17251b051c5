/**
 * Before a new owner serves, it asks every live member whether it has sockets of the partition.
 *
 * @module
 */
import { hasFeature } from "../../coordination/core/features.ts";
import { jsonMethod, type Method } from "../../transport/rpc/method.ts";
import { isNotServed } from "../../transport/protocols/negotiation.ts";
import type { UnreachableError } from "../../transport/transport.ts";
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
    const partitions = queries.map(({ partition }) => partition);
    for (const { name, addr } of this.#context.view.members) {
      if (!queries.some(({ awaited }) => awaited.has(name))) continue;
      void this.#ask(addr, partitions).then((response) => {
        const withSockets = new Set(Array.isArray(response) ? response : []);
        for (const { partition, awaited, changed } of queries) {
          if (!withSockets.has(partition) && awaited.delete(name)) changed();
        }
      });
    }
  }

  /**
   * A member that does not respond may have sockets: gateways rely on an owner waiting for them.
   * The retry tells a broken stream from a process that has ended.
   */
  async #ask(addr: string, partitions: readonly number[]): Promise<readonly number[]> {
    for (let attempt = 0; attempt < 2; attempt++) {
      try {
        return await this.#context.rpc.request(addr, SOCKET_QUERY, partitions);
      } catch (error) {
        if (isNotServed(error) || (error as Partial<UnreachableError>).refused) return [];
      }
    }
    // Protocol 1 reports a member without objects like any other failure.
    return !hasFeature(this.#context.state, "binaryRpc") ? [] : partitions;
  }
}
