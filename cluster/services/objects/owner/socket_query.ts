/**
 * Before a new owner serves, it asks every live member whether it has sockets of the partition.
 *
 * @module
 */
import type { Engine } from "../../../coordination/engine.ts";
import { OBJECT_QUERIES } from "../engine/queries.ts";

interface Query {
  readonly partition: number;
  readonly awaited: Set<string>;
  readonly changed: () => void;
}

/** Sends one request to each member for all partitions that start in the same turn. */
export class SocketQuery {
  readonly #context: Engine;
  readonly #queries: Query[] = [];

  constructor(context: Engine) {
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
      this.#context.connect(OBJECT_QUERIES).askForSockets(addr, partitions).catch(() => partitions)
        .then((response) => {
          const withSockets = new Set(Array.isArray(response) ? response : []);
          for (const { partition, awaited, changed } of queries) {
            if (!withSockets.has(partition) && awaited.delete(name)) changed();
          }
        }).catch(this.#context.fail);
    }
  }
}
