import type { ClientSession, RequestOptions } from "../../member/client_service.ts";
import type {
  ClientRequest,
  ClientResponse,
  Served,
  ServiceRequest,
} from "../../member/relay/protocol.ts";
import { refusalOf, thrownBy } from "../../member/relay/responses.ts";
import { backoffMs } from "../../member/routing/retry.ts";
import type { Clock } from "../../../kit/clock.ts";
import { pause, pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import { type ClientContext, Scope, type TimedOptions } from "../scope.ts";
import type { Cause } from "../../store/caller/failures.ts";
import type { ClientEnvironment } from "./environment.ts";
import { describe, errorOf, type Failure, failureOf, outageReasonOf } from "./failures.ts";
import type { Link } from "./link.ts";
import { Pin } from "./pin.ts";
import { Reconnector, type ReconnectorOptions } from "./reconnector.ts";
import {
  hasRule,
  type LateCopy,
  type Repeat,
  repeatOf,
  REPEATS,
  type SafeRequest,
} from "../../member/relay/requests.ts";

const DRAIN_TIMEOUT_MS = 2_000;
const DRAIN_INTERVAL_MS = 1;

/** Options of {@link Session}. */
export interface SessionOptions
  extends
    Pick<ReconnectorOptions, "supported">,
    Partial<Pick<ReconnectorOptions, "follow" | "onStatus" | "restore" | "staysConnected">> {
  /** Whether a call after a freeze first waits for a probe. Renewals of leases cannot afford that. */
  readonly detectsFreezes?: boolean;
  /** Whether all requests wait for `restore`. Otherwise only those that need policies do. */
  readonly restoresFirst?: boolean;
}

/** Sends requests to one member, and changes to another when that one cannot serve them. */
export class Session<Request extends ServiceRequest = never> implements ClientSession<Request> {
  readonly context: ClientContext;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #options: SessionOptions;
  readonly #reconnector: Reconnector;
  readonly #pins = new Map<string, Pin>();
  /** The number of unfinished requests that {@link drain} waits for. */
  #undrained = 0;

  constructor(
    context: ClientContext,
    { clock, dial, random, wallMs }: ClientEnvironment,
    options: SessionOptions,
  ) {
    const { settings: { tls, endpoints, discover, timeoutMs }, cache } = context;
    const given = endpoints.map((url) => new URL(url))
      .filter(({ protocol }) => protocol === (tls ? "https:" : "http:"))
      .map(({ hostname, port }) => `${hostname}:${port || (tls ? 443 : 80)}`);
    this.context = context;
    this.#clock = clock;
    this.#random = random;
    this.#options = options;
    // The order is random, so that clients spread over the members, also after a failure.
    const shuffled = (addresses: readonly string[]) =>
      addresses.map((addr) => ({ addr, rank: random() })).sort((a, b) => a.rank - b.rank).map((
        { addr },
      ) => addr);
    const discovered = () =>
      cache.view.members.filter(({ live }) => live && discover).map(({ addr }) => addr);
    this.#reconnector = new Reconnector({
      staysConnected: () => false,
      ...options,
      dial,
      random,
      clock,
      wallMs: options.detectsFreezes ? wallMs : undefined,
      timeoutMs,
      clusterName: cache.received!.cluster,
      // Endpoints come before members, whose own addresses a script may not reach.
      addresses: () => [...shuffled(given), ...shuffled(discovered())],
      endpoints: () => shuffled(given.length > 0 ? given : discovered()),
    });
  }

  /** The link for new calls, if there is one now. */
  get link(): Link | undefined {
    return this.#reconnector.current;
  }

  /** Why there is no link. */
  get outage(): Cause | undefined {
    const { current, failures } = this.#reconnector;
    if (current !== undefined || failures.size === 0) return undefined;
    return [outageReasonOf([...failures.values()]), describe(failures)];
  }

  suspect(link: Link): void {
    this.#reconnector.suspect(link);
  }

  request(
    request: SafeRequest<Request | ClientRequest>,
    options: RequestOptions = {},
  ): Promise<Served> {
    return this.#send(request, options.isSentOnce ? undefined : repeatOf(request), options);
  }

  requestDeclared(
    request: ServiceRequest,
    lateCopy: LateCopy,
    options: RequestOptions,
  ): Promise<Served> {
    return this.#send(request, REPEATS[lateCopy], options);
  }

  async #send(
    request: ServiceRequest,
    repeat: Repeat,
    options: RequestOptions,
  ): Promise<Served> {
    const reconnector = this.#reconnector;
    const scope = new Scope(this.context, options as TimedOptions);
    const failures = new Map<string, Failure>();
    const { orderKey } = options;
    const pin = orderKey === undefined
      ? undefined
      : this.#pins.get(orderKey) ?? new Pin(reconnector.current);
    if (pin !== undefined && pin.count++ === 0) this.#pins.set(orderKey!, pin);
    const caller = {
      pin,
      failures,
      destination: this.context.settings.discover ? options.destination : undefined,
    };
    const isMovable = repeat === "read" || repeat === "deduplicated";
    const restore = this.#options.restoresFirst || hasRule(request, "needsPolicies")
      ? this.#options.restore
      : undefined;
    let mayHaveRun = false;
    const isDrained = !hasRule(request, "undrained");
    const mayLast = repeat !== "read" && !hasRule(request, "isUndone");
    const failure = (reason: string) => errorOf(reason, failures, mayHaveRun && mayLast);
    if (isDrained) this.#undrained++;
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
          const turn = pin?.turnOn(link, this.#clock);
          if (turn !== undefined) await scope.run(() => turn);
          if (restore) await scope.run(() => restore(link));
          response = await scope.run(() => {
            mayHaveRun = true;
            const sent = link.request(request as SafeRequest, isMovable);
            pin?.add(link, sent);
            return sent;
          });
        } catch (error) {
          if (scope.ended === "stopped") throw error;
          // Only `restore` fails for this reason, which no retry overcomes.
          if (Object(error).reason === "overloaded") throw error;
          if (scope.ended === undefined || !hasFailedHere) failures.set(addr, failureOf(error));
          if (scope.ended === "timeout") {
            // The member may have lost its majority while the request waited there.
            const latest = link.isRetired ? reconnector.failures.get(addr) : undefined;
            if (latest !== undefined) failures.set(addr, latest);
            reconnector.suspect(link);
            throw failure(failures.get(addr)!.reason);
          }
        }
        if (response?.type === "refused" || response?.type === "interrupted") {
          const why = response.type === "refused" ? response.why : "closing";
          if (response.type === "refused") mayHaveRun = mayHaveRunBefore;
          failures.set(addr, failureOf(refusalOf(why)));
          if (why === "noObjects") reconnector.demote(link);
          else reconnector.retire(link);
        } else if (response !== undefined) {
          if (response.type !== "threw") {
            options.served?.(link);
            return response;
          }
          throw thrownBy(response, mayHaveRunBefore && mayLast);
        }
        if (mayHaveRun && repeat === undefined) throw failure("unreachable");
        // A member may pass every probe and still fail this request. The next step reports the scope's end.
        if (hasFailedHere) {
          const pauseMs = backoffMs(rounds++, this.#random);
          await scope.run(({ signal }) => pauseAtMost(this.#clock, pauseMs, signal)).catch(
            () => {},
          );
        }
      }
    } finally {
      if (isDrained) this.#undrained--;
      if (pin !== undefined && --pin.count === 0) this.#pins.delete(orderKey!);
      scope.dispose();
    }
  }

  /** Waits briefly for unfinished calls. It polls, as a call such as `update` is no request between its steps. */
  async drain(isBusy: () => boolean): Promise<void> {
    const untilMs = this.#clock.now() + DRAIN_TIMEOUT_MS;
    do await pause(this.#clock, DRAIN_INTERVAL_MS); while (
      (this.#undrained > 0 || isBusy()) && this.#clock.now() < untilMs
    );
  }

  close(): void {
    this.#reconnector.close();
  }
}
