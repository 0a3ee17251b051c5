import type { ClientRequest, ClientResponse } from "../../cluster/clients/protocol.ts";
import { backoffMs } from "../../cluster/http/retry.ts";
import { type Clock, systemClockOf } from "../../kit/clock.ts";
import { REAL_TIMERS } from "../../kit/real_timers.ts";
import { pause, pauseAtMost } from "../../kit/scheduling/clock_waits.ts";
import { decodeError } from "../../objects/wire/errors.ts";
import { type ClientContext, Scope, type TimedOptions } from "../scope.ts";
import type { Dialer } from "./dialer.ts";
import { errorOf, type Failure, failureOf, outageReasonOf, refusalOf } from "./failures.ts";
import type { Link } from "./link.ts";
import { Reconnector } from "./reconnector.ts";

const DRAIN_TIMEOUT_MS = 2_000;
const DRAIN_INTERVAL_MS = 1;

/** A response to a request that was executed. */
export type Served = ClientResponse & { readonly type: "result" | "conflict" };

/** Options of {@link Session.request}. */
export interface RequestOptions extends TimedOptions {
  /** Whether it may be sent again after it may have been executed. */
  readonly repeat?: "read" | "deduplicated" | "atLeastOnce" | undefined;
  /** The address of the member that the request is for. It goes there directly once that is connected. */
  readonly destination?: string | undefined;
  /** Gets the stream on which the request was executed. */
  readonly served?: (link: Link) => void;
}

/** Options of {@link Session}. */
export interface SessionOptions {
  readonly dial: Dialer;
  readonly clock?: Clock;
  /** If given, a call after a freeze first waits for a probe. Renewals of leases cannot afford that. */
  readonly wallMs?: () => number;
  /** Restores the policies of queues. The calls of queues and workers wait for it. */
  readonly restore?: (link: Link) => Promise<unknown>;
  /** Returns whether to reconnect although no call waits. */
  readonly staysConnected?: () => boolean;
}

/** Sends requests to one member, and changes to another when that one cannot serve them. */
export class Session {
  readonly context: ClientContext;
  readonly #clock: Clock;
  readonly #restore: SessionOptions["restore"];
  readonly #reconnector: Reconnector;
  /** The number of unfinished requests that {@link drain} waits for. */
  #undrained = 0;

  constructor(context: ClientContext, options: SessionOptions) {
    const { settings: { tls, endpoints, discover, timeoutMs }, cache } = context;
    const { dial, restore, wallMs, staysConnected = () => false } = options;
    const given = endpoints.map((url) => new URL(url))
      .filter(({ protocol }) => protocol === (tls ? "https:" : "http:"))
      .map(({ hostname, port }) => `${hostname}:${port || (tls ? 443 : 80)}`);
    this.context = context;
    this.#clock = options.clock ?? systemClockOf(undefined, REAL_TIMERS);
    this.#restore = restore;
    this.#reconnector = new Reconnector({
      dial,
      clock: this.#clock,
      wallMs,
      timeoutMs,
      staysConnected,
      clusterName: cache.received!.cluster,
      // Endpoints come before members, whose own addresses a script may not reach.
      addresses: () => [
        ...given,
        ...cache.view.members.filter(({ live }) => live && discover).map(({ addr }) => addr),
      ],
      onConnect: (link) => void restore?.(link).catch(() => {}),
    });
  }

  /** @throws {ClusterError} With the causes at all addresses; or what the member threw. */
  async request(request: ClientRequest, options: RequestOptions = {}): Promise<Served> {
    const { repeat } = options, reconnector = this.#reconnector;
    const scope = new Scope(this.context, options);
    const failures = new Map<string, Failure>();
    const caller = {
      failures,
      destination: this.context.settings.discover ? options.destination : undefined,
    };
    const isMovable = repeat === "read" || repeat === "deduplicated";
    const restore = needsPolicies(request) ? this.#restore : undefined;
    let mayHaveRun = false;
    const failure = (reason: string) => errorOf(reason, failures, mayHaveRun && repeat !== "read");
    if (isDrained(request)) this.#undrained++;
    try {
      for (let rounds = 0;;) {
        const link = await scope.run((attempt) => reconnector.link(caller, attempt)).catch(
          (error) => {
            if (scope.ended !== "timeout") throw error;
          },
        );
        if (typeof link !== "object") {
          for (const [addr, one] of reconnector.failures) {
            if (one.reason !== "timeout" || !failures.has(addr)) failures.set(addr, one);
          }
          throw failure(link ?? outageReasonOf([...failures.values()]));
        }
        link.assertWritable();
        const { addr } = link, hasFailedHere = failures.has(addr);
        const mayHaveRunBefore: boolean = mayHaveRun;
        let response: ClientResponse | undefined;
        try {
          if (restore) await scope.run(() => restore(link));
          response = await scope.run(() => {
            mayHaveRun = true;
            return link.request(request, isMovable);
          });
        } catch (error) {
          if (scope.ended === "stopped") throw error;
          if (scope.ended === undefined || !hasFailedHere) failures.set(addr, failureOf(error));
          if (scope.ended === "timeout") {
            reconnector.suspect(link);
            throw failure(failures.get(addr)!.reason);
          }
        }
        if (response?.type === "refused" || response?.type === "interrupted") {
          const why = response.type === "refused" ? response.why : "closing";
          if (response.type === "refused") mayHaveRun = mayHaveRunBefore;
          failures.set(addr, failureOf(refusalOf(why)));
          if (why !== "noObjects") reconnector.retire(link);
        } else if (response !== undefined) {
          if (response.type !== "threw") {
            options.served?.(link);
            return response;
          }
          const isOpen = mayHaveRunBefore && repeat !== "read";
          const { outcome } = response;
          const error = decodeError(response);
          throw outcome ? Object.assign(error, { outcome: isOpen ? "unknown" : outcome }) : error;
        }
        if (mayHaveRun && repeat === undefined) throw failure("unreachable");
        // A member may pass every probe and still fail this request. The next step reports the scope's end.
        if (hasFailedHere) {
          await scope.run(({ signal }) => pauseAtMost(this.#clock, backoffMs(rounds++), signal))
            .catch(() => {});
        }
      }
    } finally {
      if (isDrained(request)) this.#undrained--;
      scope.dispose();
    }
  }

  /** Sends a read, and resolves to the stream that served it. @throws As {@link request} does. */
  async linkFor(request: ClientRequest): Promise<Link> {
    let served: Link | undefined;
    await this.request(request, { repeat: "read", served: (link) => served = link });
    return served!;
  }

  /** Waits briefly for unfinished calls. It polls, as a call such as `update` is no request between its steps. */
  async drain(): Promise<void> {
    const untilMs = this.#clock.now() + DRAIN_TIMEOUT_MS;
    do await pause(this.#clock, DRAIN_INTERVAL_MS); while (
      this.#undrained > 0 && this.#clock.now() < untilMs
    );
  }

  close(): void {
    this.#reconnector.close();
  }
}

function needsPolicies({ type }: ClientRequest): boolean {
  return type === "queue" || type === "addTask" || type === "worker";
}

/** A task's result may take any time. Reads count, as an `update` begins with one. */
function isDrained(request: ClientRequest): boolean {
  return request.type !== "queue" || request.call.method !== "result";
}
