import { abortable } from "@std/async";
import type { QueuePolicy } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import type { ClientLink } from "../../member/client_service.ts";
import { valueOf } from "../../member/relay/responses.ts";
import type { CallSettings } from "../../store/caller/call.ts";
import type { DeclaredPolicy } from "../../store/caller/policy.ts";
import type { Operation } from "../../store/core/operation.ts";
import type { QueueCallRequest } from "../../services/queues/protocol.ts";
import type { Link } from "./link.ts";
import type { ClientOrder } from "../../member/relay/order.ts";
import type { Session } from "./session.ts";

/** Twice the number of policies that a cluster holds. */
const MAX_DECLARED = 2_048;

interface Declared {
  readonly policy: QueuePolicy;
  committed: Promise<unknown> | undefined;
  /** The id of the cluster that has committed it. */
  clusterId?: string | undefined;
}

interface DeclaredStore extends Pick<Declared, "clusterId"> {
  readonly policy: DeclaredPolicy;
  /** Whether this client has sent no policy of the store yet. */
  isFirst: boolean;
}

/** Whatever became of the policy, the call that waited for it was not sent. */
function throwNotSent(cause: unknown): never {
  if (!(cause instanceof ClusterError) || cause.outcome === "not-done") throw cause;
  const message = `Cannot use a queue as the commit of its policy has failed. ${cause.message}`;
  throw new ClusterError(cause.reason, message, { cause });
}

/** The policies that a client has declared. It commits each once, and after a failure with the next call. */
export class DeclaredPolicies {
  readonly #session: Pick<Session<QueueCallRequest>, "request" | "link">;
  readonly #order: ClientOrder;
  readonly #declared = new Map<string, Declared>();
  readonly #restored = new WeakMap<Link, Promise<unknown>>();
  readonly #complete = new WeakSet<Link>();
  readonly #stores = new Map<string, DeclaredStore>();
  /** The link on which the policies of all stores have been sent. */
  #storesLink: Link | undefined;

  constructor(session: Pick<Session<QueueCallRequest>, "request" | "link">, order: ClientOrder) {
    this.#session = session;
    this.#order = order;
  }

  get isEmpty(): boolean {
    return this.#declared.size === 0;
  }

  declare(queue: string, policy: QueuePolicy): void {
    const before = this.#declared.get(queue);
    if (JSON.stringify(before?.policy) === JSON.stringify(policy)) return;
    this.#declared.set(queue, { policy, committed: undefined });
    this.#commit(queue, before?.committed);
    trimOldest(this.#declared, MAX_DECLARED);
  }

  /** A store's calls need not wait here, as the member holds those that depend on the policy. */
  declareStore(store: string, policy: DeclaredPolicy): void {
    if (JSON.stringify(this.#stores.get(store)?.policy) === JSON.stringify(policy)) return;
    const declared = { policy, isFirst: this.#stores.get(store)?.isFirst ?? true };
    trimOldest(this.#stores.set(store, declared), MAX_DECLARED);
    const { link } = this.#session;
    if (link !== undefined && link === this.#storesLink) this.#sendStore(link, store, declared);
    else this.#storesLink = undefined;
  }

  /** Sends the policies that must precede an operation on this link. Returns whether it must wait for them. */
  holds(link: Link, { type }: Operation): boolean {
    this.sendStores(link);
    if ((type !== "call" && type !== "query") || this.#complete.has(link)) return false;
    this.restore(link);
    return true;
  }

  /** Sends the policies of stores that the link's cluster has not committed. */
  sendStores(link: Link): void {
    if (link === this.#storesLink) return;
    this.#storesLink = link;
    for (const [store, declared] of this.#stores) this.#sendStore(link, store, declared);
  }

  /** Calls `send` in call order, once the queue's declared policy is in force. Rejects if that fails. */
  whenInForce<T>(
    queue: string,
    { signal }: CallSettings,
    send: () => T | Promise<T>,
  ): T | Promise<T> {
    const sent = this.#commit(queue)?.then(send, throwNotSent);
    if (sent === undefined) return send();
    sent.catch(() => {}); // after an abort
    return signal ? abortable(sent, signal) : sent;
  }

  /** Resolves once the link's cluster has the policies that an earlier one had committed. After a failure, the next call tries again. */
  restore(link: Link): Promise<unknown> {
    const known = this.#restored.get(link);
    if (known !== undefined) return known;
    const restored = Promise.all(
      [...this.#declared].map(([queue, one]) => this.#restoreOne(link as ClientLink, queue, one)),
    );
    this.#restored.set(link, restored);
    restored.then(() => this.#complete.add(link), () => this.#restored.delete(link));
    return restored;
  }

  #sendStore(link: Link, store: string, declared: DeclaredStore): void {
    const { clusterId } = link;
    if (clusterId === "" || declared.clusterId === clusterId) return;
    const ifAbsent = declared.clusterId !== undefined;
    const { policy, isFirst } = declared, order = this.#order.next();
    declared.isFirst = false;
    link.request({ type: "storePolicy", store, policy, ifAbsent, isFirst, order }).then(valueOf)
      .then(() => {
        declared.clusterId = clusterId;
      }, () => {
        this.#storesLink = undefined;
      });
  }

  async #restoreOne(
    link: ClientLink<QueueCallRequest>,
    queue: string,
    declared: Declared,
  ): Promise<void> {
    const { clusterId } = link;
    if (clusterId === "" || (declared.clusterId ?? clusterId) === clusterId) return;
    const call = { method: "configureIfAbsent", policy: declared.policy } as const;
    const response = await link.request(
      { type: "queue", queue, call, order: this.#order.next() },
      true,
    );
    try {
      valueOf(response);
    } catch (error) {
      if ((error as ClusterError).reason !== "tooLarge") throw error;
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
      this.#session.request({ type: "queue", queue, call, order: this.#order.next() }, {
        served: ({ clusterId }) => {
          declared.clusterId = clusterId;
        },
      });
    declared.committed = previous?.then(send, send) ?? send();
    declared.committed.catch(() => declared.committed = undefined);
    return declared.committed;
  }
}
