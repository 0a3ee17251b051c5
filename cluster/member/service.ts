/**
 * The interface between a member and a service. The member knows its services only by this type, and
 * gets them from `cluster/service_table.ts`. Every member runs all of them, since it may lead their
 * data even if its own program uses none. `client_service.ts` is the counterpart for clients.
 *
 * @module
 */
import type { Inventory, InventoryQuery, MemoryStatus } from "../../dashboard/core/inventory.ts";
import type { Connection } from "../../transport/rpc/connection.ts";
import type { Endpoint, Engine, Returned } from "../coordination/engine.ts";
import type { MemberContext } from "../coordination/member_context.ts";
import type { StoreContext, StoreHost } from "../store/caller/member.ts";
import type { StoredFormat } from "./backup/stored_formats.ts";
import type { MetricTables } from "./monitoring/metrics/metric_tables.ts";
import type { ProcedureCheck } from "./relay/operation_checks.ts";
import type { ClientResponse, ServiceRequest } from "./relay/protocol.ts";

/** A feature that is built on partitions. All of its parts run in the member's engine. `Type` names its clients' requests, unless `handlersOf` checks them. */
export interface Service<Type extends string = string> {
  /** The endpoints that its handles call, from this thread or from the application's. */
  readonly endpoints: readonly Implementation[];
  /** Registers its responses to peers, before the member contacts any. It should create nothing large. */
  readonly servePeers?: (context: ServiceContext) => void;
  /** Returns its handlers of clients' requests. It is called once for each member. */
  readonly serveClients: (context: ServiceContext) => ClientHandlers<Type>;
  /** Checks an operation that a client sends to its procedure. Without this, all are refused. */
  readonly checkProcedureCall?: ProcedureCheck;
  /** The formats of the entries that it stores. A backup omits an entry that has none. */
  readonly storedFormats?: readonly StoredFormat[];
  /** Returns its share of this member's part of the status document. */
  readonly inventory?: (context: ServiceContext, query: InventoryQuery) => Returned<InventoryPart>;
  readonly metrics?: (context: ServiceContext) => MetricTables;
  /** Drops the counters of names that are no longer used. It is called every few seconds. */
  readonly expireCounters?: (context: MemberContext) => void;
  /** Returns the reasons for which the cluster is degraded. It is called often, so it must be cheap. */
  readonly health?: (context: MemberContext) => readonly string[];
  /** The operator's commands, by the `type` of their requests. */
  readonly commands?: Readonly<Record<string, OperatorCommand>>;
  /** Deletes all data under a name, by the type of data that the operator gives to `clear`. */
  readonly clear?: Readonly<
    Record<string, (name: string, context: CommandContext) => Promise<void>>
  >;
  /** The same for types of data that have keys. It resolves to the number of deleted keys. */
  readonly clearKeys?: Readonly<
    Record<string, (name: string, selection: Selection, context: CommandContext) => Promise<number>>
  >;
  /** The operations of the HTTP API, by their paths in `ADMIN_OPERATIONS`. */
  readonly admin?: Readonly<
    Record<
      string,
      (body: Readonly<Record<string, unknown>>, context: CommandContext) => Promise<unknown>
    >
  >;
}

/** The running member, as a service may use it. */
export type ServiceContext = StoreContext & Engine & {
  readonly options: { readonly clusterName: string; readonly jobConcurrency: number };
  /** Lets the engine make the calls of a handle, on behalf of a client or an operator. */
  readonly host: StoreHost<ServiceContext>;
};

/** An endpoint, and the function that creates it on first use. */
export interface Implementation {
  readonly endpoint: Endpoint<unknown>;
  readonly create: (context: ServiceContext) => unknown;
}

/** Pairs an endpoint with an implementation of its methods. */
export function implement<T>(
  endpoint: Endpoint<T>,
  create: (context: ServiceContext) => NoInfer<T>,
): Implementation {
  return { endpoint, create };
}

/**
 * Handlers by the `type` of their requests. Each declares the request that it expects, and must check
 * its fields. A string is the result's value.
 */
export type ClientHandlers<Type extends string = string> = Readonly<
  Record<Type, ClientHandler["handle"]>
>;

interface ClientHandler {
  handle(request: ServiceRequest, stream: Connection): Promise<string | ClientResponse>;
}

/** A command of an authenticated operator. */
export interface OperatorCommand {
  /** Yields the results. It declares the request that it expects. */
  run(request: { readonly type: string }, context: CommandContext): AsyncIterable<unknown>;
}

/** One key, or all that have a prefix. */
export type Selection = { readonly key: string } | { readonly prefix: string };

/** The member on which an operator's command runs. */
export interface CommandContext {
  readonly runtime: ServiceContext;
  /** Aborts when the operator disconnects. */
  readonly signal: AbortSignal;
}

/** The fields of the inventory, and of the member's row in its `memory`, that one service fills. */
export interface InventoryPart extends Partial<Omit<Inventory, "memory">> {
  readonly memory?: Partial<MemoryStatus>;
}

/** Collects one kind of named entries from all services. */
export function entriesOf<T>(
  services: readonly Service[],
  select: (service: Service) => Readonly<Record<string, T>> | undefined,
): ReadonlyMap<string, T> {
  return new Map(services.flatMap((service) => Object.entries(select(service) ?? {})));
}
