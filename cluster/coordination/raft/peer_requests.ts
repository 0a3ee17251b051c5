/**
 * Responds to the requests that other members send to a member of a `raft()` cluster.
 *
 * @module
 */
import { NoResponseError } from "../../../transport/rpc/method.ts";
import type { PeerRequest } from "../controller/messages.ts";
import { type Hello, readHello } from "../core/bootstrap/hello.ts";
import { type MemberId, memberId, memberOf } from "../core/state.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { BootstrapDriver } from "./bootstrap_driver.ts";
import type { GenerationGuard } from "./generation_guard.ts";
import type { RaftIdentity } from "./identity.ts";
import type { Whereabouts } from "./original.ts";

/** Options of {@link PeerRequests}. */
export interface PeerRequestsOptions extends Pick<StrategyOptions, "handleRequest"> {
  readonly identity: RaftIdentity;
  readonly renewal: { readonly processId: string };
  readonly guard: GenerationGuard;
  readonly bootstrapDriver: BootstrapDriver;
  readonly hasQuorum: () => boolean;
  /** Whether the persisted identity is loaded, and no other process runs with it. */
  readonly isLoaded: () => boolean;
}

/** Passes each request to the part of the member that it is for. */
export class PeerRequests {
  readonly #options: PeerRequestsOptions;

  constructor(options: PeerRequestsOptions) {
    this.#options = options;
  }

  async handle(request: PeerRequest): Promise<unknown> {
    const { identity: { group }, renewal, guard } = this.#options;
    if (request.type === "member") return await this.#options.handleRequest(request.request);
    if (request.type === "who") {
      return request.member === undefined ? renewal.processId : this.#whereabouts(request.member);
    }
    if (request.type === "superseded") {
      const hello = request.cluster === group?.cluster ? readHello(request.hello) : undefined;
      if (hello !== undefined) guard.observe(hello, true);
      return null;
    }
    if (request.type === "hello") return { type: "hello", hello: this.#helloFor(request.hello) };
    // A member from before a re-bootstrap keeps its incarnation and data. A hello makes it rejoin.
    if ("cluster" in request && request.cluster !== group?.cluster) {
      return { type: "notController" };
    }
    return await group?.controller.handle(request) ?? { type: "notController" };
  }

  #whereabouts(member: MemberId): Whereabouts {
    const { identity, hasQuorum, isLoaded } = this.#options;
    const { session, addr } = memberOf(identity.state, member) ?? {};
    return {
      isSelf: isLoaded() && member === identity.member,
      liveAt: hasQuorum() && session !== undefined ? addr : undefined,
    };
  }

  #helloFor(hello: Hello): Hello {
    const { identity: { group, state }, bootstrapDriver, hasQuorum } = this.#options;
    const { name, incarnation, cluster } = hello;
    const own = bootstrapDriver.handleHello(hello);
    if (own === undefined) throw new NoResponseError("another cluster");
    const isOurs = hasQuorum() && cluster?.id === group?.cluster;
    const isRequesterMember = memberOf(state, memberId(name, incarnation)) !== undefined;
    // Followers may not have applied a recent join.
    const isSure = isOurs && (isRequesterMember || group?.controller.active === true);
    return { ...own, ...(isSure && { isRequesterMember }) };
  }
}
