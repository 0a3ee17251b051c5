/**
 * The reconnect loop of a session. Calls do not dial: they wait here, in call order, for a link.
 *
 * @module
 */
import { refusalOf } from "../../member/relay/responses.ts";
import { backoffMs } from "../../member/routing/retry.ts";
import { detached } from "../../../kit/context.ts";
import { shown } from "../../../kit/pure/words.ts";
import { pauseAtMost, within } from "../../../kit/scheduling/clock_waits.ts";
import { NotServedError } from "../../../transport/protocols/protocols.ts";
import { staggerMs } from "../endpoints.ts";
import type { Attempt } from "../scope.ts";
import type { Dialer } from "./dialer.ts";
import { type Failure, failureOf, permanentReasonOf } from "./failures.ts";
import { Link, type LinkOptions } from "./link.ts";
import { Spreader } from "./spreader.ts";

/** A request's destination is dialled at most this often. */
const DETOUR_MS = 2_000;
const PENDING: Failure = { reason: "timeout", why: "it has not responded" };
const RESTARTING: Failure = { reason: "unreachable", why: "it is starting or closing" };

/** Options of {@link Reconnector}. */
export interface ReconnectorOptions
  extends Pick<LinkOptions, "clock" | "wallMs" | "timeoutMs" | "follow" | "supported"> {
  readonly dial: Dialer;
  readonly random: () => number;
  readonly clusterName: string;
  /** Returns the known addresses, best first. */
  readonly addresses: () => readonly string[];
  /** Returns the addresses over which clients are meant to spread. */
  readonly endpoints: () => readonly string[];
  /** Returns whether a link is needed although no call waits. */
  readonly staysConnected: () => boolean;
  /** Gets each link that the loop has chosen, before any call does. A closing member's link stays open until this settles. */
  readonly restore?: (link: Link) => Promise<unknown>;
  /** Gets the current link when it is chosen, and after each probe. */
  readonly onStatus?: (link: Link) => void;
}

/** A call that needs a link. */
export interface Caller {
  readonly destination: string | undefined;
  /** The link of the earlier calls that it must not overtake. */
  readonly pin?: { readonly link: Link | undefined } | undefined;
  /** The call's own failures, by address. It skips the members that lack its objects. */
  readonly failures: ReadonlyMap<string, Failure>;
}

interface Waiter {
  readonly skipped: Map<string, Failure>;
  readonly resolve: (linkOrReason: Link | string) => void;
}

/** Keeps a link to one member that can serve calls, and replaces it when it no longer can. */
export class Reconnector {
  /** The last failure at each address during the current or last outage. */
  readonly failures: Map<string, Failure> = new Map();
  readonly #options: ReconnectorOptions;
  /** The links that may get new calls, by address. */
  readonly #links = new Map<string, Link>();
  readonly #attempts = new Map<string, Promise<Link>>();
  /** Each dial and each open link has one, which ends it. */
  readonly #releases = new Set<AbortController>();
  readonly #waiters = new Set<Waiter>();
  readonly #closed = new AbortController();
  readonly #spreader: Spreader;
  #current: Link | undefined;
  /** The address that failed last is tried last. */
  #suspect: string | undefined;
  #backoff: AbortController | undefined;
  #detourUntilMs = -Infinity;
  #hasConnected = false;
  #isRunning = false;

  constructor(options: ReconnectorOptions) {
    this.#options = options;
    this.#spreader = new Spreader({
      ...options,
      closed: this.#closed.signal,
      addresses: options.endpoints,
      current: () => this.#isRunning ? undefined : this.current,
      dial: (addr) => this.#dial(addr),
      moveTo: (link) => this.#moveTo(link),
    });
  }

  get #isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** The link for new calls, if there is one now. */
  get current(): Link | undefined {
    return this.#current?.isUsable() ? this.#current : undefined;
  }

  /** Resolves to a link, or to the reason of a permanent failure. It never settles once `attempt` has aborted. */
  link({ destination, failures, pin }: Caller, attempt: Attempt): Promise<Link | string> {
    if (pin?.link?.isAbandoned && failures.size === 0) return Promise.resolve(pin.link);
    const link = (destination && this.#linkAt(destination)) || this.#current;
    if (link?.isUsable() && !lacksObjects(failures.get(link.addr))) {
      // A periodic probe may have cleared the link before the loop, and earlier calls go first.
      if (this.#waiters.size > 0 && link === this.#current) this.#use(link);
      return Promise.resolve(link);
    }
    return new Promise((resolve) => {
      const waiter = {
        skipped: new Map([...failures].filter(([, one]) => lacksObjects(one))),
        resolve,
      };
      // The first call does not inherit the backoff of attempts that were made without it.
      if (this.#waiters.size === 0) this.#backoff?.abort();
      this.#waiters.add(waiter);
      attempt.signal.addEventListener("abort", () => this.#waiters.delete(waiter));
      this.#start();
    });
  }

  /** Prefers other members after a call's timeout. A silent link may stay open for seconds more. */
  suspect(link: Link): void {
    link.suspect();
    this.#leave(link);
  }

  /** Keeps the client from moving back to a member that lacks its objects. */
  demote(link: Link): void {
    this.#spreader.demote(link);
  }

  /** Gives a link no more calls. Its address is dialled again, as a load balancer may choose another member. */
  retire(link: Link): void {
    link.retire();
    if (this.#links.get(link.addr) === link) this.#links.delete(link.addr);
    this.#leave(link);
  }

  close(): void {
    this.#closed.abort();
    this.#backoff?.abort();
    for (const release of this.#releases) release.abort();
  }

  #leave(link: Link): void {
    if (link !== this.#current) return;
    this.#current = undefined;
    this.#suspect = link.addr;
    if (this.#options.staysConnected()) this.#start();
  }

  #probed(link: Link, refusal: Parameters<LinkOptions["onProbe"]>[0]): void {
    if (refusal !== undefined) {
      this.retire(link);
      if (refusal !== "noMajority") return;
      // While no member is better, the calls are served soonest where they are.
      if (this.#current === undefined) this.#start();
      else link.rejectMovable(refusalOf(refusal));
    } else if (link === this.#current) {
      this.#options.onStatus?.(link);
      this.#spreader.observe(link);
      if (!link.isClosing) return;
      this.#suspect = link.addr;
      this.#start();
    } else if (link.isClosing) this.retire(link);
  }

  /** It dials in the background, as the address may be out of this client's reach. */
  #linkAt(addr: string): Link | undefined {
    const link = this.#links.get(addr);
    if (link?.isUsable()) return link;
    const nowMs = this.#options.clock.now();
    if (nowMs < this.#detourUntilMs || this.#isClosed) return undefined;
    this.#detourUntilMs = nowMs + DETOUR_MS;
    this.#attempt(addr).catch(() => {});
  }

  #start(): void {
    if (!this.#isRunning && !this.#isClosed) void detached(() => this.#run());
  }

  get #isNeeded(): boolean {
    return !this.#isClosed &&
      (this.#waiters.size > 0 || (this.#current?.isClosing ?? this.#options.staysConnected()));
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    this.failures.clear();
    let rounds = 0;
    do {
      const all = this.#addresses(), waiters = [...this.#waiters];
      const wanted = all.filter((addr) =>
        waiters.length === 0 || waiters.some(({ skipped }) => !skipped.has(addr))
      );
      const link = await this.#race(wanted);
      if (link?.isUsable()) {
        this.#use(link);
        if (!link.isClosing) continue;
      }
      for (const waiter of waiters) {
        const reason = permanentReasonOf(
          all.map((addr) => waiter.skipped.get(addr) ?? this.failures.get(addr) ?? PENDING),
        );
        if (reason !== undefined) this.#settle(waiter, reason);
        // A member may have declared its objects by the next round.
        waiter.skipped.clear();
      }
      if (!this.#isNeeded) break;
      this.#backoff = new AbortController();
      const { clock, random } = this.#options;
      await pauseAtMost(clock, backoffMs(rounds++, random), this.#backoff.signal);
    } while (this.#isNeeded);
    this.#isRunning = false;
  }

  #addresses(): readonly string[] {
    const current = this.#current?.isClosing ? undefined : this.#current?.addr;
    const suspect = this.#suspect;
    const all = new Set([current ?? [], this.#options.addresses()].flat());
    if (suspect !== undefined && suspect !== current && all.delete(suspect)) all.add(suspect);
    for (const addr of this.failures.keys()) if (!all.has(addr)) this.failures.delete(addr);
    return [...all];
  }

  #use(link: Link): void {
    const previous = this.#current;
    this.#current = link;
    this.#hasConnected = true;
    if (previous?.isClosing && previous !== link) previous.leave();
    void Promise.allSettled([this.#options.restore?.(link)]).then(() => {
      if (previous?.isClosing && previous !== this.#current) previous.release();
    });
    this.#options.onStatus?.(link);
    this.#spreader.observe(link);
    for (const waiter of this.#waiters) {
      if (!waiter.skipped.has(link.addr)) this.#settle(waiter, link);
    }
  }

  /** The calls on the previous link end there. */
  #moveTo(link: Link): void {
    const previous = this.#current!, known = this.#links.get(link.addr);
    this.#current = link;
    if (known !== undefined) this.retire(known);
    this.retire(previous);
    previous.abandon();
    this.#links.set(link.addr, link);
    this.#use(link);
  }

  #settle(waiter: Waiter, linkOrReason: Link | string): void {
    this.#waiters.delete(waiter);
    waiter.resolve(linkOrReason);
  }

  /** Each address is tried once the previous one has failed or has had its head start. */
  async #race(addresses: readonly string[]): Promise<Link | undefined> {
    const { clock, timeoutMs } = this.#options;
    const won = Promise.withResolvers<void>();
    const attempts: Promise<void>[] = [];
    let winner: Link | undefined;
    for (const addr of addresses) {
      if (winner !== undefined || this.#isClosed) break;
      if (!this.failures.has(addr)) this.failures.set(addr, PENDING);
      const attempt = this.#attempt(addr).then((link) => {
        winner ??= link;
        if (link !== winner && winner.isUsable()) this.retire(link);
        won.resolve();
      }, (error) => {
        // A restarting member looks like one of a release without clients.
        const isRestarting = this.#hasConnected && error instanceof NotServedError;
        this.failures.set(addr, isRestarting ? RESTARTING : failureOf(error));
      });
      attempts.push(attempt);
      await within(clock, staggerMs(timeoutMs), Promise.race([attempt, won.promise]));
    }
    await Promise.race([Promise.all(attempts), won.promise]);
    return winner;
  }

  #attempt(addr: string): Promise<Link> {
    const attempt = this.#attempts.get(addr) ??
      this.#connect(addr).finally(() => this.#attempts.delete(addr));
    this.#attempts.set(addr, attempt);
    return attempt;
  }

  async #connect(addr: string): Promise<Link> {
    const known = this.#links.get(addr);
    // A load balancer may choose another member for the address of one that is closing.
    if (known === undefined || known.isClosing) {
      const link = await this.#dial(addr);
      if (!link.isRetired) this.#links.set(addr, link);
      return link;
    }
    const refusal = await known.probe();
    if (refusal === undefined) return known;
    this.retire(known);
    throw refusalOf(refusal);
  }

  async #dial(addr: string): Promise<Link> {
    const { dial, clusterName } = this.#options;
    const release = new AbortController(), { signal } = release;
    this.#releases.add(release);
    signal.addEventListener("abort", () => this.#releases.delete(release));
    try {
      const conn = await dial(addr, signal);
      signal.throwIfAborted();
      const link: Link = new Link(conn, {
        ...this.#options,
        addr,
        onClose: () => {
          release.abort();
          this.retire(link);
        },
        onProbe: (refusal) => this.#probed(link, refusal),
      });
      signal.addEventListener("abort", () => link.close());
      const [name, refusal] = await Promise.all([link.ping(), link.probe()]);
      if (name !== clusterName) throw new Error(`it belongs to the cluster ${shown(name)}`);
      if (refusal !== undefined) throw refusalOf(refusal);
      if (link.isRetired || (link.isClosing && this.current)) throw refusalOf("closing");
      return link;
    } catch (error) {
      release.abort();
      throw error;
    }
  }
}

function lacksObjects(failure: Failure | undefined): boolean {
  return failure?.reason === "unknownKind";
}
