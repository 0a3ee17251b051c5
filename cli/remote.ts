/**
 * The cluster that a command talks to.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import process from "node:process";
import { unescape } from "node:querystring";
import { setTimeout as pause } from "node:timers/promises";
import type { MemberStatus, Status } from "../dashboard/status.ts";
import { Failure } from "./failure.ts";
import { addressesOf, hasSecret, readTextFile, secretOf } from "./state_dir.ts";
import { exchange, type ExchangeOptions, type JsonResponse } from "./http.ts";
import type { Invocation } from "./invocation.ts";
import { urlOf } from "./member_url.ts";
import { isLoopbackAddr } from "../kit/pure/ip.ts";
import { readOnlyToken } from "../transport/secure/keys.ts";
import { type Encryption, isEncryption } from "../kit/secrets.ts";

/** The timeout of a read, after which the next member is tried. */
const READ_TIMEOUT_MS = 10_000;
const POLL_MS = 250;

/** Options of {@link Remote.execute}. */
export interface ExecuteOptions {
  readonly secret: string;
  readonly timeoutMs: number;
}

/** Reads from the first member that answers, and stays with it. Admin requests go to that member and are never retried. */
export class Remote {
  /** From `--encryption` or `CK_ENCRYPTION`. */
  readonly encryption: Encryption;
  readonly #invocation: Invocation;
  readonly #tls: ExchangeOptions["tls"];
  readonly #closed = new AbortController();
  /** The read-only token, if the secret is known. */
  readonly #token: string | undefined;
  #urls: readonly URL[];

  /** @throws {Failure} When an address or a file is invalid. */
  constructor(invocation: Invocation, addresses: readonly string[] = addressesOf(invocation)) {
    this.#invocation = invocation;
    const encryption = invocation.all("encryption").at(-1) ??
      (process.env.CK_ENCRYPTION || "required");
    if (!isEncryption(encryption)) {
      throw new Failure(
        "usage",
        "--encryption and CK_ENCRYPTION must be preferred, required or off",
      );
    }
    this.encryption = encryption;
    this.#tls = Object.fromEntries(
      ["ca", "cert", "key"].flatMap((name) =>
        invocation.all(name).map((at) => [name, readTextFile(at)])
      ),
    );
    const hasTls = Object.keys(this.#tls).length > 0;
    this.#urls = addresses.map((address) => urlOf(address, hasTls));
    this.#token = hasSecret(invocation) ? readOnlyToken(secretOf(invocation)) : undefined;
  }

  /** Aborts with {@link close}. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /** The member that responded last, for a stream to it. */
  get endpoint(): { readonly addr: string; readonly tls: ExchangeOptions["tls"] | undefined } {
    const { hostname, port, protocol } = this.#urls[0]!;
    const isSecure = protocol === "https:";
    return {
      addr: `${hostname}:${port || (isSecure ? 443 : 80)}`,
      tls: isSecure ? this.#tls : undefined,
    };
  }

  /** Whether that member's API is where `Cluster.join()` mounts it. */
  get hasDefaultPath(): boolean {
    return /^\/cluster\/?$/.test(this.#urls[0]!.pathname);
  }

  /** Whether a request to that member may carry the secret itself. */
  get isPrivate(): boolean {
    const { addr, tls } = this.endpoint;
    return tls !== undefined || isLoopbackAddr(addr);
  }

  /** The same cluster, at a member's own address. */
  at(addr: string): Remote {
    return new Remote(this.#invocation, [addr]);
  }

  /** Aborts all requests. */
  close(): void {
    this.#closed.abort();
  }

  /** @throws {Failure} When no member gives it. */
  async status(): Promise<Status> {
    const failures: Failure[] = [];
    for (const url of this.#urls) {
      try {
        const status = await this.#statusAt(url);
        this.#prefer(url);
        return status;
      } catch (error) {
        if (!(error instanceof Failure) || error.outcome === "usage") throw error;
        failures.push(error);
      }
    }
    throw failures.find(({ outcome }) => outcome !== "unreachable") ?? new Failure(
      "unreachable",
      `${
        failures.map(({ message }) => message).join("; ")
      }. Name a running member with --url or CLUSTER_URL`,
    );
  }

  /** The same, for commands that make no sense for a `Node`. */
  async clusterStatus(): Promise<Status> {
    const status = await this.status();
    if (status.kind === "cluster") return status;
    throw new Failure("failed", `${status.self} is a Node, for which only status and top work`);
  }

  /** Polls until the status satisfies a condition, or returns the last one on timeout. Tolerates unreachable members until then. */
  async until(holds: (status: Status) => boolean, timeoutMs: number): Promise<Status> {
    const endMs = performance.now() + timeoutMs;
    for (;; await pause(POLL_MS, undefined, { signal: this.signal })) {
      try {
        const status = await this.status();
        if (holds(status) || performance.now() >= endMs) return status;
      } catch (error) {
        if ((error as Failure).outcome !== "unreachable" || performance.now() >= endMs) throw error;
      }
    }
  }

  /** Talks to one certain member from now on: at a given URL, or at its own address with the same path. */
  async connectTo({ name, addr }: MemberStatus, clusterName: string): Promise<Status> {
    const own = new URL(this.#urls[0]!);
    own.host = addr;
    for (const url of [this.#urls[0]!, own, ...this.#urls.slice(1)]) {
      const status = await this.#statusAt(url).catch(() => undefined);
      if (status?.self !== name || status.clusterName !== clusterName) continue;
      this.#prefer(url);
      return status;
    }
    throw new Failure(
      "unreachable",
      `this must run on ${name}, which does not answer at ${
        baseOf(own)
      }: give its api() with --url`,
    );
  }

  /** Reads a route, with the URL's login or else the read-only token. */
  read(path: string, url: URL = this.#urls[0]!): Promise<JsonResponse["json"]> {
    const login = Buffer.from(unescape(`${url.username}:${url.password}`)).toString("base64");
    const bearer = this.#token && `Bearer ${this.#token}`;
    return this.#request(url, path, {
      authorization: url.username + url.password === "" ? bearer : `Basic ${login}`,
      timeoutMs: Math.min(this.#invocation.timeoutMs(Infinity), READ_TIMEOUT_MS),
    });
  }

  /** Sends an admin request with the secret, and waits for its completion. Check {@link isPrivate} first. */
  async execute(path: string, body: object, { secret, timeoutMs }: ExecuteOptions): Promise<void> {
    const authorization = `Bearer ${encodeURIComponent(secret)}`;
    try {
      await this.#request(this.#urls[0]!, path, { authorization, body, timeoutMs });
    } catch (error) {
      if (!(error instanceof Failure) || error.outcome !== "unreachable") throw error;
      throw new Failure("failed", `${error.message}. It may still be carried out: see status`);
    }
  }

  #prefer(url: URL): void {
    this.#urls = [url, ...this.#urls.filter((other) => other !== url)];
  }

  async #statusAt(url: URL): Promise<Status> {
    const json = await this.read("/status", url);
    const lists = [json?.members, json?.partitions, json?.moves, json?.events];
    if (json?.format === 1 && lists.every(Array.isArray)) return json as unknown as Status;
    if (Number(json?.format) > 1) {
      throw new Failure("failed", `${baseOf(url)} is newer than this command: update it`);
    }
    throw new Failure("unreachable", `${baseOf(url)}: no api() of a member is there`);
  }

  async #request(
    url: URL,
    path: string,
    options: Omit<ExchangeOptions, "tls" | "signal">,
  ): Promise<JsonResponse["json"]> {
    const base = baseOf(url);
    const { code, json } = await exchange(base + path, {
      ...options,
      tls: this.#tls,
      signal: this.signal,
    })
      .catch((error) => {
        const why = error.code === "ECONNREFUSED" ? "connection refused" : error.message;
        throw new Failure("unreachable", `${base}: ${why || error.code}`);
      });
    if (code === 200 && json !== undefined) return json;
    const serverError = typeof json?.error === "string" ? json.error : undefined;
    if (code === 401 || code === 403) {
      throw new Failure(
        "denied",
        `${base} ${denial(options, code, serverError)}`,
      );
    }
    if (serverError !== undefined && path !== "/status") throw new Failure("failed", serverError);
    const why = code < 500 ? "no api() of a member is there" : serverError ?? "it fails";
    throw new Failure("unreachable", `${base}: ${why} (HTTP ${code})`);
  }
}

/** The member's refusals name its secret or token. Any other comes from the application's login. */
function denial(
  { authorization, body }: Pick<ExchangeOptions, "authorization" | "body">,
  code: number,
  serverError: string = "",
): string {
  if (!/secret|read-only token/.test(serverError)) {
    return body === undefined
      ? "wants a login: set CLUSTER_URL to the URL with USER:PASSWORD@ before the host"
      : "wants a login for POST, which has the secret in its place: guard only GET";
  }
  if (code === 403) return `refuses: ${serverError}`;
  return authorization === undefined
    ? "needs the cluster's secret: set CK_SECRET, or give --secret-file"
    : "has another secret";
}

/** Without user and password. */
function baseOf({ origin, pathname }: URL): string {
  return origin + pathname.replace(/\/$/, "");
}
