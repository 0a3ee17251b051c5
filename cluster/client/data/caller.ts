/**
 * A client's stand-in for a member's engine. It runs the members' `StoreCaller`, whose operations
 * take the session's link in place of the data plane.
 *
 * @module
 */
import { RELEASE } from "../../../kit/release.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import type { ClientLink, ServiceClient } from "../../member/client_service.ts";
import { MAX_STALLED, type Routing } from "../../member/relay/protocol.ts";
import { NO_STATE, type State } from "../../coordination/core/state.ts";
import { timingOf } from "../../coordination/core/timing.ts";
import type { Caller, Endpoint } from "../../coordination/engine.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { partitioner } from "../../coordination/placement/partitioner.ts";
import { Components } from "../../coordination/components.ts";
import { Calls } from "../../../kit/calls.ts";
import { LogThrottle } from "../../../kit/logger.ts";
import { Watchers } from "../../../kit/watch.ts";
import { StoreCaller } from "../../store/caller/store_caller.ts";
import type { Cause } from "../../store/caller/failures.ts";
import { type Operation, REFUSED, type Result } from "../../store/core/operation.ts";
import { StoreStats } from "../../store/stats.ts";
import type { Callback } from "../../../transport/rpc/method.ts";
import { mayReconnect } from "../../member/handles/client_internals.ts";
import type { ClientContext } from "../scope.ts";
import type { ClientEnvironment } from "./environment.ts";
import type { Link, LinkOptions } from "./link.ts";
import { ClientOrder } from "../../member/relay/order.ts";
import { ClientPolicies } from "./policies.ts";
import { Session } from "./session.ts";

/** The member is asked about the partitions whose calls have waited this long. */
const STALL_MS = 200;
const REPORT_INTERVAL_MS = 1_000;
/** The time to find a member that has a majority, after one has refused for lack of it. */
const OTHER_MEMBERS_MS = 1_000;
const UNEXPLAINED: Cause = ["timeout", "no response came. Check the members' load and connections"];

/** What the handles of a client run on. */
export class ClientCaller implements ServiceClient<never> {
  readonly clock: Caller["clock"];
  readonly wallMs: Caller["wallMs"];
  readonly random: Caller["random"];
  readonly defer: Caller["defer"];
  readonly logger: Caller["logger"];
  readonly pacer: Caller["pacer"];
  readonly components: Components = new Components();
  readonly calls: Calls = new Calls();
  readonly watchers: Watchers = new Watchers();
  /** The remote endpoints, by name. */
  readonly #endpoints = new Map<string, unknown>();
  readonly drains: Set<() => unknown> = new Set();
  readonly environment: ClientEnvironment;
  readonly host: ServiceClient<never>["host"];
  readonly timeoutMs: number;
  readonly session: Session;
  readonly leases: Session;
  readonly order: ClientOrder;
  readonly policies: ClientPolicies;
  readonly requests: StoreCaller;
  readonly data: { readonly clockSkewMs: 0; readonly stats: StoreStats };
  /** It has only the protocol level and the leaders. These three are set by the first link. */
  state: State = NO_STATE;
  local!: Caller["local"];
  partition!: (key: string) => number;
  readonly #reports = new LogThrottle(REPORT_INTERVAL_MS);
  readonly #supported: LinkOptions["supported"] = {};
  #link: Link | undefined;
  #routing: Routing | undefined;
  #isConnecting = false;
  #staysUntilMs = -Infinity;
  /** When a member first refused this client for lack of a majority, since its last link. */
  #refusedSinceMs: number | undefined;

  constructor(context: ClientContext, environment: ClientEnvironment) {
    this.clock = environment.clock;
    this.wallMs = environment.wallMs;
    this.random = environment.random;
    this.defer = environment.defer;
    this.logger = environment.logger;
    this.pacer = environment.pacer;
    this.environment = environment;
    this.timeoutMs = context.settings.timeoutMs;
    this.host = {
      release: RELEASE,
      waiting: environment.waiting,
      onStart: (listener) => listener(this),
      part: (name, make) => this.components.get({ name }, () => make(this.host)),
      partition: (key) => this.partition(key),
      running: (action) => {
        if (this.requests.isClosed) throw new StoppedError(action);
        return this;
      },
    };
    this.leases = new Session(context, environment, {
      supported: this.#supported,
      restore: (link) => this.policies.restore(link),
    });
    this.session = new Session(context, environment, {
      supported: this.#supported,
      detectsFreezes: true,
      restore: (link) => this.policies.restore(link),
      // The workers of other processes need the policies, even while this client is idle.
      staysConnected: () => this.policies.hasServices,
      follow: ({ routing }) => ({
        version: routing?.version ?? 0,
        stalled: [...new Set(this.requests.stalled(STALL_MS))].slice(0, MAX_STALLED),
      }),
      onStatus: (link) => this.#follow(link),
    });
    const id = [0, 1].map(() => Math.floor(this.random() * 2 ** 52).toString(36)).join("_");
    this.order = new ClientOrder(id);
    this.policies = new ClientPolicies(this.session, this.order);
    const route = this.#route.bind(this);
    const data = {
      clockSkewMs: 0 as const,
      stats: new StoreStats(),
      route,
      replica: () => undefined,
    };
    this.data = data;
    this.requests = new StoreCaller(this, data, {
      id,
      timeoutMs: context.settings.timeoutMs,
      isRelayed: true,
      causeOf: (id) => this.session.outage ?? this.#link?.causes.get(id) ?? UNEXPLAINED,
      isCutOff: (nowMs) => this.#isCutOff(nowMs),
      onTimeout: (partition, message) => this.#timedOut(partition, message),
    });
  }

  readonly fail = (error: unknown): void => this.logger.error("a client's step failed", { error });

  /** A client has no health of its own, so its member shows the problem. */
  readonly monitor: Caller["monitor"] = {
    raise: (key, message) => {
      if (this.#reports.pass(key, this.clock.now()) === undefined) return;
      this.session.link?.request({ type: "timedOut", message }).catch(() => {});
    },
  };

  uniqueName(): string {
    return this.requests.uniqueName();
  }

  connect<T>({ name }: Endpoint<T>): T {
    return this.#endpoints.get(name) as T;
  }

  provide<T, Lacking extends keyof T = never>(
    { name }: Endpoint<T>,
    remote: NoInfer<Omit<T, Lacking>>,
  ): void {
    this.#endpoints.set(name, remote);
  }

  openSession(
    restore: (link: ClientLink) => Promise<void>,
    staysConnected: () => boolean,
  ): Session {
    return new Session(this.session.context, this.environment, {
      supported: this.#supported,
      restore,
      restoresFirst: true,
      staysConnected,
      follow: () => ({}),
    });
  }

  leaderAddrOf(partition: number): string | undefined {
    const { cache, source } = this.session.context;
    source.touch?.();
    return cache.view.partitions[partition]?.leader?.addr;
  }

  close(): void {
    this.calls.stop();
    this.requests.close();
    this.watchers.end();
    this.session.close();
    this.leases.close();
  }

  #route(partition: number, operation: Operation, callback: Callback<Result>): void {
    const { link } = this.session;
    // A member without consensus sends no routing, and responds to `ready` with the error.
    if (link?.routing === undefined) {
      this.#reconnect();
      callback.resolve(REFUSED.notLeader);
    } else if (this.policies.holds(link, operation)) callback.resolve(REFUSED.busy);
    else link.execute({ partition, operation }, callback);
  }

  /** One request waits for a link on behalf of all operations. */
  #reconnect(): void {
    if (this.#isConnecting) return;
    this.#isConnecting = true;
    this.session.request({ type: "ready" }).catch((error) => {
      if (!(error instanceof ClusterError) || mayReconnect(error)) return;
      this.requests.failAll((mayHaveRun) =>
        mayHaveRun
          ? new ClusterError(
            error.reason,
            "Cannot learn the call's outcome, as no member serves this client any more",
            { cause: error, outcome: "unknown" },
          )
          : error
      );
    }).finally(() => {
      this.#isConnecting = false;
    });
  }

  #isCutOff(nowMs: number): boolean {
    if (this.session.outage?.[0] !== "noMajority") return false;
    return nowMs - (this.#refusedSinceMs ??= nowMs) >= OTHER_MEMBERS_MS;
  }

  #follow(link: Link): void {
    this.#refusedSinceMs = undefined;
    const hasMoved = link !== this.#link;
    if (link.routing === undefined || (!hasMoved && link.routing === this.#routing)) return;
    this.#link = link;
    this.#routing = link.routing;
    const { hash, leaseMs, failoverMs, level, leaders } = link.routing;
    // A client cannot tell a lost majority from a failover, so only the calls of caches fail early.
    this.local = { leaseMs, failoverMs, timing: timingOf(leaseMs), hasQuorum: true };
    this.partition = partitioner(leaders.length, hash as "xxh64");
    const partitions = leaders.map((leader) => ({
      version: 0,
      inSync: [],
      lagging: [],
      ...leader && { leader: { member: `${leader[0]}`, session: 0, epoch: leader[1] } },
    }));
    this.state = { ...NO_STATE, level, partitions };
    this.requests.update(this.state, hasMoved);
  }

  /** Another member may reach the leader that this one cannot. */
  #timedOut(partition: number, message: string): void {
    const { link, context: { settings: { timeoutMs } } } = this.session;
    if (link === undefined || this.clock.now() < this.#staysUntilMs) return;
    this.#staysUntilMs = this.clock.now() + timeoutMs;
    // A shorter timeout, or one during a freeze of this process, is no sign of a fault in the cluster.
    if (link.causes.has(partition) && timeoutMs > this.local.failoverMs) {
      this.monitor.raise("timeouts", message);
    }
    this.session.suspect(link);
  }
}
