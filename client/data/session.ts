import {
  CLIENT_PROTOCOL,
  type ClientRequest,
  type ClientResponse,
  REFUSALS,
} from "../../cluster/clients/protocol.ts";
import { backoffMs, pause, rootMessageOf } from "../../cluster/http/retry.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import { decodeError } from "../../objects/wire/errors.ts";
import { dialWithin } from "../../transport/conn/dial_within.ts";
import { DirectStreams } from "../../transport/direct/direct_streams.ts";
import { http2 } from "../../transport/http2.ts";
import { NotServedError, Protocols } from "../../transport/protocols/protocols.ts";
import { SecretError, secured } from "../../transport/rpc/secret.ts";
import type { Conn, Transport } from "../../transport/transport.ts";
import { type ClientContext, Scope, type TimedOptions } from "../scope.ts";
import { Link } from "./link.ts";

/** An HTTP proxy may leave the preface of a direct stream unanswered. */
const DIRECT_DIAL_TIMEOUT_MS = 500;
/** A request's destination is dialled at most this often. */
const DETOUR_MS = 2_000;
/** By then the stream of a silent member has closed, so a destination that is still connected works. */
const SUSPECT_MS = 10_000;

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

/** Why an address did not serve a request. */
interface Failure {
  readonly reason: string;
  readonly why: string;
}

/** Sends requests to one member, and changes to another when that one cannot serve them. */
export class Session {
  readonly context: ClientContext;
  readonly #protocols: Protocols[] = [];
  readonly #direct: Transport | undefined;
  readonly #transport: Transport;
  readonly #links = new Map<string, Promise<Link>>();
  readonly #open = new Set<Link>();
  readonly #endpoints: readonly string[];
  /** The addresses whose links have responded. */
  readonly #connected = new Set<string>();
  #detourUntilMs = -Infinity;
  #isClosed = false;
  #preferred: string | undefined;
  /** The address at which a request last timed out. Its stream may stay open for seconds more. */
  #suspect: string | undefined;
  #suspectUntilMs = -Infinity;

  /** @param lowLatency Whether to try a plain TCP stream before HTTP. */
  constructor(context: ClientContext, lowLatency: boolean = false) {
    const { secret, encryption, tls, endpoints } = (this.context = context).settings;
    const over = (base: Transport) => {
      const protocols = new Protocols(
        secured(base, { secret, encryption, isClient: true, refused() {} }),
      );
      this.#protocols.push(protocols);
      return protocols.transport(CLIENT_PROTOCOL);
    };
    this.#transport = over(http2(tls && { tls }));
    if (lowLatency && !tls) this.#direct = over(new DirectStreams(tls).over(http2(), () => true));
    this.#endpoints = endpoints.map((url) => new URL(url))
      .filter(({ protocol }) => protocol === (tls ? "https:" : "http:"))
      .map(({ hostname, port }) => `${hostname}:${port || (tls ? 443 : 80)}`);
  }

  /** @throws {ClusterError} With the causes at all addresses; or what the member threw. */
  async request(request: ClientRequest, options: RequestOptions = {}): Promise<Served> {
    const { repeat } = options;
    const scope = new Scope(this.context, options);
    const failures = new Map<string, Failure>();
    let mayHaveRun = false;
    const failure = (reason: string) => errorOf(reason, failures, mayHaveRun && repeat !== "read");
    try {
      for (let rounds = 0;; rounds++) {
        for (const addr of this.#addresses(options.destination)) {
          const failed = (error: unknown): undefined => {
            if (scope.ended === "stopped") throw error;
            if (scope.ended === undefined || !failures.has(addr)) {
              failures.set(addr, failureOf(error));
            }
            if (this.#preferred === addr) this.#preferred = undefined;
            if (scope.ended !== "timeout") return;
            this.#suspect = addr;
            this.#suspectUntilMs = performance.now() + SUSPECT_MS;
            throw failure(failures.get(addr)!.reason);
          };
          const link = await scope.run(() => this.#link(addr)).catch(failed);
          if (!link) continue;
          link.assertWritable();
          const mayHaveRunBefore: boolean = mayHaveRun;
          const response = await scope.run(() => (mayHaveRun = true, link.request(request)))
            .catch(failed);
          if (response?.type === "refused") {
            mayHaveRun = mayHaveRunBefore;
            failed(new ClusterError(REASONS[response.why], REFUSALS[response.why]));
          } else if (response === undefined || response.type === "interrupted") {
            if (response !== undefined) failed(new Error(REFUSALS.closing));
            if (repeat === undefined) throw failure("unreachable");
          } else {
            this.#preferred = addr;
            options.served?.(link);
            if (response.type !== "threw") return response;
            const isOpen = mayHaveRunBefore && repeat !== "read";
            const { outcome } = response;
            const error = decodeError(response);
            throw outcome ? Object.assign(error, { outcome: isOpen ? "unknown" : outcome }) : error;
          }
        }
        const reasons = [...failures.values()].map(({ reason }) => reason);
        if (reasons.includes("otherSecret")) throw failure("otherSecret");
        if (reasons.every((reason) => reason === "unknownKind" || reason === "upgradePending")) {
          throw failure(reasons[0] ?? "unreachable");
        }
        await scope.run(({ signal }) => pause(backoffMs(rounds), signal)).catch((error) => {
          throw scope.ended === "timeout" ? failure(reasons.at(-1)!) : error;
        });
      }
    } finally {
      scope.dispose();
    }
  }

  /** Sends a read, and resolves to the stream that served it. @throws As {@link request} does. */
  async linkFor(request: ClientRequest): Promise<Link> {
    let served: Link | undefined;
    await this.request(request, { repeat: "read", served: (link) => served = link });
    return served!;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const link of this.#open) link.close();
    await Promise.all(this.#protocols.map((protocols) => protocols.close()));
  }

  /** Endpoints come before members, whose own addresses a script may not reach. */
  #addresses(destination: string | undefined): ReadonlySet<string> {
    const { settings, cache } = this.context;
    const members = cache.view.members.filter(({ live }) => live && settings.discover);
    const first = this.#preferred === undefined ? [] : [this.#preferred];
    if (settings.discover && destination !== undefined && this.#isConnected(destination)) {
      if (destination === this.#suspect && performance.now() >= this.#suspectUntilMs) {
        this.#suspect = undefined;
      }
      first.unshift(destination);
    }
    const all = new Set([...first, ...this.#endpoints, ...members.map(({ addr }) => addr)]);
    const suspect = this.#suspect;
    return suspect && suspect !== this.#preferred && all.delete(suspect) ? all.add(suspect) : all;
  }

  /** If not, it dials in the background, as the address may be out of this client's reach. */
  #isConnected(addr: string): boolean {
    if (this.#connected.has(addr)) return true;
    const nowMs = performance.now();
    if (nowMs < this.#detourUntilMs || this.#isClosed) return false;
    this.#detourUntilMs = nowMs + DETOUR_MS;
    this.#link(addr).catch(() => {});
    return false;
  }

  #link(addr: string): Promise<Link> {
    const known = this.#links.get(addr);
    if (known !== undefined) return known;
    const forget = () => void (this.#links.get(addr) === link && this.#links.delete(addr));
    const link = this.#dial(addr, forget);
    this.#links.set(addr, link);
    link.catch(forget);
    return link;
  }

  #connect(addr: string): Promise<Conn> {
    const overHttp = () =>
      dialWithin(this.#transport, addr, this.context.settings.connectTimeoutMs);
    return this.#direct
      ? dialWithin(this.#direct, addr, DIRECT_DIAL_TIMEOUT_MS).catch(overHttp)
      : overHttp();
  }

  async #dial(addr: string, forget: () => void): Promise<Link> {
    const { settings: { timeoutMs }, cache } = this.context;
    const conn = await this.#connect(addr);
    const link = new Link(conn, timeoutMs, () => {
      this.#open.delete(link);
      this.#connected.delete(addr);
      forget();
    });
    this.#open.add(link);
    try {
      const name = await link.ping();
      if (name !== cache.received!.cluster) {
        throw new Error(`it belongs to the cluster ${shown(name)}`);
      }
      if (this.#open.has(link)) this.#connected.add(addr);
      return link;
    } catch (error) {
      link.close();
      throw error;
    }
  }
}

const REASONS = {
  noSecret: "otherSecret",
  closing: "unreachable",
  noMajority: "noMajority",
  noObjects: "unknownKind",
} as const;

function failureOf(error: unknown): Failure {
  if (error instanceof ClusterError) return { reason: error.reason, why: error.message };
  if (error instanceof SecretError) return { reason: "otherSecret", why: error.message };
  return error instanceof NotServedError
    ? { reason: "upgradePending", why: "it serves no clients: upgrade @ck/cluster on it" }
    : { reason: "unreachable", why: rootMessageOf(error) };
}

function errorOf(
  reason: string,
  failures: ReadonlyMap<string, Failure>,
  mayHaveRun: boolean,
): ClusterError {
  const causes = [...failures].map(([addr, { why }]) =>
    why.startsWith(addr) ? why : `${addr}: ${why}`
  );
  const why = listed(causes, "; ") ||
    "no address is known: give a member's own port in 'endpoints'";
  const done = mayHaveRun ? "it may have been done" : "nothing was done";
  return new ClusterError(reason, `Cannot finish the call to the cluster, ${done}: ${why}`, {
    outcome: mayHaveRun ? "unknown" : "not-done",
  });
}
