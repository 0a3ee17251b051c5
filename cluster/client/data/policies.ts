import type { ClusterError } from "../../coordination/errors.ts";
import type { ClientOrder } from "../../member/relay/order.ts";
import type { ClientRequest } from "../../member/relay/protocol.ts";
import type { SafeRequest } from "../../member/relay/requests.ts";
import { valueOf } from "../../member/relay/responses.ts";
import {
  type Declaration,
  Declarations,
  type DeclaredPolicy,
  noRoomForPolicy,
  withEarlierLimits,
} from "../../store/caller/declarations.ts";
import type { Operation } from "../../store/core/operation.ts";
import type { Link } from "./link.ts";
import type { Session } from "./session.ts";

type Request = SafeRequest<ClientRequest>;
type RequestOf = (declaration: Declaration<never>, ifAbsent: boolean) => Request;

/** Commits a client's policies through a member, and declares them again in a new cluster. */
export class ClientPolicies {
  readonly stores: Declarations<DeclaredPolicy> = new Declarations({
    commit: (declaration, previous) => this.#commitStore(declaration, previous),
    merge: withEarlierLimits,
  });
  readonly #session: Pick<Session, "request">;
  readonly #order: ClientOrder;
  readonly #kinds = new Map<{ readonly all: ReadonlyMap<string, Declaration> }, RequestOf>();
  /** The cluster that has committed each declaration. It is empty until one has. */
  readonly #clusterIds = new WeakMap<object, string>();
  /** The last commit of each store's policy, until it has ended. */
  readonly #storeCommits = new WeakMap<object, { setsPersist: boolean; ended: AbortController }>();
  readonly #restored = new WeakMap<Link, Promise<unknown>>();
  readonly #complete = new WeakSet<Link>();

  constructor(session: Pick<Session, "request">, order: ClientOrder) {
    this.#session = session;
    this.#order = order;
    this.#kinds.set(this.stores, (one, ifAbsent) => this.#storeRequest(one, ifAbsent));
  }

  /** Whether a service has declared a policy. */
  get hasServices(): boolean {
    return this.#kinds.keys().some((kind) => kind !== this.stores && kind.all.size > 0);
  }

  /** Creates the declarations of a service. */
  open<Policy>(
    requestOf: (declaration: Declaration<Policy>, ifAbsent: boolean) => Request,
  ): Declarations<Policy> {
    const declarations = new Declarations<Policy>({
      commit: async (declaration, previous) => {
        if (previous !== undefined) await previous;
        return await this.#commit(declaration, requestOf(declaration, declaration.version > 0));
      },
    });
    this.#kinds.set(declarations, requestOf);
    return declarations;
  }

  /** Whether an operation must wait for {@link restore}. */
  holds(link: Link, { type }: Operation): boolean {
    if (this.#complete.has(link) || type === "get") return false;
    this.restore(link);
    return !this.#complete.has(link);
  }

  /** Resolves once the link's cluster has the policies that an earlier one had committed. After a failure, the next call tries again. */
  restore(link: Link): Promise<unknown> {
    const known = this.#restored.get(link);
    if (known !== undefined) return known;
    const isLost = (declaration: object) =>
      (this.#clusterIds.get(declaration) || link.clusterId) !== link.clusterId;
    const lost = [...this.#kinds].flatMap(([{ all }, requestOf]) =>
      [...all.values()].filter(isLost).map((one) => [one as Declaration<never>, requestOf] as const)
    );
    // Leaders refuse a write that names the version of a policy which they lack.
    if (lost.every(([{ version }]) => version > 0)) this.#complete.add(link);
    const requests = lost.map(([one, requestOf]) =>
      this.#restoreOne(link, one, requestOf(one, true))
    );
    const restored = Promise.all(requests);
    this.#restored.set(link, restored);
    restored.then(() => this.#complete.add(link), () => this.#restored.delete(link));
    return restored;
  }

  async #restoreOne(link: Link, declaration: Declaration, request: Request): Promise<void> {
    const { policy } = declaration;
    try {
      const version = versionOf(valueOf(await link.request(request, true)));
      if (declaration.policy === policy && declaration.isInForce) declaration.version = version;
    } catch (error) {
      if ((error as ClusterError).reason !== "tooLarge") throw error;
      // The next call with this policy reports it, and the others are not held up.
      declaration.isInForce = false;
    }
    this.#clusterIds.set(declaration, link.clusterId);
  }

  async #commit(declaration: object, request: Request, signal?: AbortSignal): Promise<number> {
    const { value } = await this.#session.request(request, {
      signal,
      served: ({ clusterId }) => this.#clusterIds.set(declaration, clusterId),
    });
    return versionOf(value);
  }

  async #commitStore(
    declaration: Declaration<DeclaredPolicy>,
    previous: Promise<void> | undefined,
  ): Promise<number> {
    const request = this.#storeRequest(declaration, declaration.version > 0);
    const last = this.#storeCommits.get(declaration), ended = new AbortController();
    const setsPersist = declaration.policy.persist !== undefined;
    const followsLast = last?.setsPersist === true && !setsPersist;
    this.#storeCommits.set(declaration, { setsPersist: setsPersist || followsLast, ended });
    // A policy that this one replaces as a whole must not be sent again after it.
    if (followsLast) await previous;
    else last?.ended.abort();
    try {
      return await this.#commit(declaration, request, ended.signal);
    } finally {
      if (this.#storeCommits.get(declaration)?.ended === ended) {
        this.#storeCommits.delete(declaration);
      }
    }
  }

  #storeRequest(declaration: Declaration<DeclaredPolicy>, ifAbsent: boolean): Request {
    const { name: store, policy, version: declaredVersion } = declaration;
    const isFirst = !this.#clusterIds.has(declaration);
    if (isFirst) this.#clusterIds.set(declaration, "");
    return {
      type: "storePolicy",
      store,
      policy,
      ifAbsent,
      isFirst,
      declaredVersion,
      order: this.#order.next(),
    };
  }
}

/** A member of 0.9.0 responds with -1 if a store's policy has found no room. */
function versionOf(value: string): number {
  if (Number(value) < 0) throw noRoomForPolicy();
  return Number(value);
}
