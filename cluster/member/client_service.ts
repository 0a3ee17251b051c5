/**
 * The interface between a client and a service's half in it. That half is a function which takes a
 * {@link ServiceClient}, and returns the methods that it adds to the client. It must import nothing
 * of the engine.
 *
 * @module
 */
import type { Caller, Endpoint } from "../coordination/engine.ts";
import type { MemberContext } from "../coordination/member_context.ts";
import type { Declaration, Declarations } from "../store/caller/declarations.ts";
import type { RequestContext, StoreHost } from "../store/caller/member.ts";
import type { HostInternals } from "./internals.ts";
import type { ClientOrder } from "./relay/order.ts";
import type { ClientRequest, ClientResponse, Served, ServiceRequest } from "./relay/protocol.ts";
import type { LateCopy, SafeRequest } from "./relay/requests.ts";

/** The client, as a service may use it. `Request` is the type of that service's requests. */
export interface ServiceClient<Request> extends Omit<Caller, "data"> {
  readonly data: Caller["data"] & RequestContext["data"];
  readonly requests: RequestContext["requests"];
  readonly environment: ServiceEnvironment;
  /** The host of the handles that members and clients share. */
  readonly host: HostInternals & StoreHost<Caller>;
  /** The session for the program's calls. */
  readonly session: ClientSession<Request>;
  /** A second session, so that no renewal of a lease waits behind the program's calls. */
  readonly leases: ClientSession<Request>;
  readonly order: ClientOrder;
  readonly policies: ClientPolicies<Request>;
  /** The timeout of each call. */
  readonly timeoutMs: number;
  /** The work that `close()` awaits while requests are still served. Afterwards `watchers` end. */
  readonly drains: Set<() => unknown>;
  /** Sets what `connect()` returns for an endpoint. `Lacking` names the methods that only members have. */
  provide<T, Lacking extends keyof T = never>(
    endpoint: Endpoint<T>,
    remote: NoInfer<Omit<T, Lacking>>,
  ): void;
  /** Opens a session whose state lasts as long as a stream. On each new one, all requests wait for `restore`. */
  openSession(
    restore: (link: ClientLink<Request>) => Promise<void>,
    staysConnected: () => boolean,
  ): ClientSession<Request>;
  leaderAddrOf(partition: number): string | undefined;
}

/** The client's clocks, randomness and log. A simulation replaces them. */
export interface ServiceEnvironment
  extends Pick<MemberContext, "clock" | "wallMs" | "random" | "defer" | "logger" | "pacer"> {
  /** Lets virtual time pass while a promise is pending. */
  readonly waiting: <T>(promise: Promise<T>) => Promise<T>;
}

/** Commits the policies that the client declares. */
export interface ClientPolicies<Request> {
  /** @param requestOf Returns the request that commits one. `ifAbsent` is set for a cluster that may have lost it. */
  open<Policy>(
    requestOf: (
      declaration: Declaration<Policy>,
      ifAbsent: boolean,
    ) => SafeRequest<Request | ClientRequest>,
  ): Declarations<Policy>;
}

/** Sends requests to one member, and changes to another when that one cannot serve them. */
export interface ClientSession<Request> {
  /** @throws {ClusterError} With the causes at all addresses; or what the member threw. */
  request(request: SafeRequest<Request | ClientRequest>, options?: RequestOptions): Promise<Served>;
  /** As `request`, for `callsOf`. */
  requestDeclared(
    request: ServiceRequest,
    lateCopy: LateCopy,
    options: RequestOptions,
  ): Promise<Served>;
  close(): void;
}

/** One stream to one member. */
export interface ClientLink<Request = never> {
  readonly clusterId: string;
  readonly isRetired: boolean;
  /** Whether the member has asked the client to move. */
  readonly isClosing: boolean;
  /** Whether the client has moved although the member still serves it. */
  readonly isAbandoned: boolean;
  /** Resolves at that move, or at one from a closing member, in time for a last request. */
  readonly left: Promise<void>;
  request(
    request: SafeRequest<Request | ClientRequest>,
    isMovable?: boolean,
  ): Promise<ClientResponse>;
  /** Makes it unusable, and closes it once its calls have ended. */
  retire(): void;
  close(): void;
}

/** Options of {@link ClientSession.request}. */
export interface RequestOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Keeps it from being sent again after it may have been executed, even if its kind allows that. */
  readonly isSentOnce?: boolean;
  /** The address of the member that the request is for. It goes there directly once that is connected. */
  readonly destination?: string | undefined;
  /** Keeps requests with the same key in order: while one is unfinished, the next takes its stream. */
  readonly orderKey?: string;
  /** Gets the stream on which the request was executed. */
  readonly served?: (link: ClientLink) => void;
}
