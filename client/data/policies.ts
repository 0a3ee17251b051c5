import { abortable } from "@std/async";
import type { QueuePolicy } from "../../coordination/core/state.ts";
import type { ClusterError } from "../../coordination/errors.ts";
import { decodeError } from "../../objects/wire/errors.ts";
import { refusalOf } from "./failures.ts";
import type { Link } from "./link.ts";
import type { Session } from "./session.ts";

/** Twice the number of policies that a cluster holds. */
const MAX_DECLARED = 2_048;

interface Declared {
  readonly policy: QueuePolicy;
  committed: Promise<unknown> | undefined;
  /** The id of the cluster that has committed it. */
  clusterId?: string | undefined;
}

/** The policies that a client has declared. It commits each once, and after a failure with the next call. */
export class DeclaredPolicies {
  readonly #session: Pick<Session, "request">;
  readonly #declared = new Map<string, Declared>();
  readonly #restored = new WeakMap<Link, Promise<unknown>>();

  constructor(session: Pick<Session, "request">) {
    this.#session = session;
  }

  get isEmpty(): boolean {
    return this.#declared.size === 0;
  }

  declare(queue: string, policy: QueuePolicy): void {
    const before = this.#declared.get(queue);
    if (JSON.stringify(before?.policy) === JSON.stringify(policy)) return;
    this.#declared.set(queue, { policy, committed: undefined });
    this.#commit(queue, before?.committed);
    if (this.#declared.size > MAX_DECLARED) {
      this.#declared.delete(this.#declared.keys().next().value!);
    }
  }

  /** Calls `send` in call order, once the queue's declared policy is in force. Rejects if that fails. */
  whenInForce<T>(
    queue: string,
    signal: AbortSignal | undefined,
    send: () => Promise<T>,
  ): Promise<T> {
    const sent = this.#commit(queue)?.then(send);
    if (sent === undefined) return send();
    sent.catch(() => {}); // after an abort
    return signal ? abortable(sent, signal) : sent;
  }

  /** Resolves once the link's cluster has the policies that an earlier one had committed. After a failure, the next call tries again. */
  restore(link: Link): Promise<unknown> {
    const known = this.#restored.get(link);
    if (known !== undefined) return known;
    const restored = Promise.all(
      [...this.#declared].map(([queue, one]) => this.#restoreOne(link, queue, one)),
    );
    this.#restored.set(link, restored);
    restored.catch(() => this.#restored.delete(link));
    return restored;
  }

  async #restoreOne(link: Link, queue: string, declared: Declared): Promise<void> {
    const { clusterId } = link;
    if (clusterId === "" || (declared.clusterId ?? clusterId) === clusterId) return;
    const call = { method: "configureIfAbsent", policy: declared.policy } as const;
    const response = await link.request({ type: "queue", queue, call }, true);
    if (response.type === "refused") throw refusalOf(response.why);
    if (response.type === "interrupted") throw refusalOf("closing");
    if (response.type === "threw") {
      const error = decodeError(response) as ClusterError;
      if (error.reason !== "tooLarge") throw error;
      // The next call of this queue reports it, and other queues are not held up.
      declared.committed = undefined;
    }
    declared.clusterId = clusterId;
  }

  #commit(queue: string, previous?: Promise<unknown>): Promise<unknown> | undefined {
    const declared = this.#declared.get(queue);
    if (declared === undefined || declared.committed !== undefined) return declared?.committed;
    // An older member would drop the field silently, but refuses an unknown method.
    const method = declared.policy.ordered === false ? "configureUnordered" : "configure";
    const call = { method, policy: declared.policy } as const;
    const send = () =>
      this.#session.request({ type: "queue", queue, call }, {
        repeat: "deduplicated",
        served: ({ clusterId }) => {
          declared.clusterId = clusterId;
        },
      });
    declared.committed = previous?.then(send, send) ?? send();
    declared.committed.catch(() => declared.committed = undefined);
    return declared.committed;
  }
}
