/**
 * Before a new owner serves, it asks every live member whether it has sockets of the partition.
 *
 * @module
 */
import type { MemberContext } from "../../coordination/member_context.ts";

/** The question is a list of partitions; the answer lists those of which a gate has sockets. */
export const CENSUS_TOPIC = "objects-census";

interface Count {
  readonly partition: number;
  readonly awaited: Set<string>;
  readonly changed: () => void;
}

/** Asks each member once for all reigns that begin together. */
export class Census {
  readonly #context: MemberContext;
  readonly #counts: Count[] = [];

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** The names of the members that may have sockets. The set shrinks as they answer. */
  take(partition: number, changed: () => void): ReadonlySet<string> {
    const { view, defer } = this.#context;
    const awaited = new Set(view.members.filter(({ live }) => live).map(({ name }) => name));
    if (this.#counts.push({ partition, awaited, changed }) === 1) {
      defer(() => this.#ask(this.#counts.splice(0)));
    }
    return awaited;
  }

  #ask(counts: readonly Count[]): void {
    const { view, rpc } = this.#context;
    const question = counts.map(({ partition }) => partition);
    for (const { name, addr, self } of view.members) {
      if (!counts.some(({ awaited }) => awaited.has(name))) continue;
      const asked = self
        ? rpc.handle({ topic: CENSUS_TOPIC, question })
        : rpc.request(addr, CENSUS_TOPIC, question);
      // A member without objects has no answer.
      void asked.catch(() => []).then((answer) => {
        const withSockets = new Set(Array.isArray(answer) ? answer : []);
        for (const { partition, awaited, changed } of counts) {
          if (!withSockets.has(partition) && awaited.delete(name)) changed();
        }
      });
    }
  }
}
