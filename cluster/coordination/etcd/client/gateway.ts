/**
 * A client for the JSON gateway of etcd 3.4 and later. The gateway sends numbers as strings and
 * omits zero, false and empty values.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { Durations } from "../../../../kit/pure/durations.ts";
import type { ClientTlsOptions } from "../../../../transport/http2.ts";
import { mergeErrors, networkError, responseError } from "./failures.ts";
import { type Change, KeyValueError, type Swap } from "../../external/key_value.ts";
import type { EtcdClient, Range, RangeResult, Watch } from "./etcd_client.ts";
import { AdaptiveTimeout } from "../../external/adaptive_timeout.ts";
import { post } from "./post.ts";

/** Options of {@link EtcdGateway}. */
export interface EtcdGatewayOptions {
  /** Origins of members of one etcd. */
  readonly endpoints: readonly string[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: ClientTlsOptions | undefined;
  /** Inactivity timeout after which the next endpoint is tried. */
  readonly timeoutMs: number;
  /** Called for etcd events that need no action. */
  readonly notice?: (message: string) => void;
}

interface Pair {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
}

interface GatewayResponse {
  readonly header: { readonly revision?: string; readonly raft_term?: string };
  readonly kvs?: readonly Pair[];
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: GatewayResponse }[];
  readonly token?: string;
  readonly events?: readonly { readonly type?: "DELETE"; readonly kv: Pair }[];
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
}

/** Extends the timeout of large requests. */
const BYTES_PER_MS = 1_000;
/** etcd checks passwords slowly on purpose. */
const LOGIN_MS = 2_000;

/** Stays with one endpoint for as long as it answers. */
export class EtcdGateway implements EtcdClient {
  readonly operations: Map<string, Durations> = new Map();
  readonly #options: EtcdGatewayOptions;
  #endpoint: string;
  /** Empty: none is needed. */
  #token: string | undefined;
  #raftTerm = 0;
  readonly #reads: AdaptiveTimeout = new AdaptiveTimeout(3);
  /** With a slow disk only these are slow. */
  readonly #writes: AdaptiveTimeout = new AdaptiveTimeout(8);

  constructor(options: EtcdGatewayOptions) {
    this.#options = options;
    this.#endpoint = options.endpoints[0]!;
  }

  async range({ key, revision }: Range, signal: AbortSignal): Promise<RangeResult> {
    const { header, kvs = [] } = await this.#call("range", { ...keysOf(key), revision }, signal);
    return { revision: Number(header.revision), entries: new Map(kvs.map(entryOf)) };
  }

  async swap(swap: Swap, signal: AbortSignal): Promise<boolean> {
    const { expected, value, changes } = swap;
    const key = base64(swap.key);
    const { succeeded, responses } = await this.#call("txn", {
      compare: [
        expected === undefined
          ? { key, result: "EQUAL", target: "CREATE", create_revision: "0" }
          : { key, result: "EQUAL", target: "VALUE", value: base64(expected) },
      ],
      success: [[swap.key, value] as const, ...changes].map(([key, value]) =>
        value === undefined
          ? { request_delete_range: { key: base64(key) } }
          : { request_put: { key: base64(key), value: base64(value) } }
      ),
      failure: [{ request_range: { key } }],
    }, signal);
    return succeeded === true || responses?.[0]?.response_range?.kvs?.[0]?.value === base64(value);
  }

  async watch({ key, fromRevision, changed }: Watch, signal: AbortSignal): Promise<never> {
    const endpoint = this.#endpoint;
    const body = { create_request: { ...keysOf(key), start_revision: fromRevision } };
    await this.#asUser(
      endpoint,
      signal,
      () =>
        this.#post(endpoint, "watch", body, signal, ({ events = [], canceled, cancel_reason }) => {
          if (canceled) {
            throw responseError(endpoint, 503, cancel_reason ?? "it has been compacted");
          }
          // The revision in the header is etcd's latest, also when older events follow.
          for (const [revision, all] of Map.groupBy(events, ({ kv }) => Number(kv.mod_revision))) {
            const changes = all.map(({ type, kv }): Change =>
              type === "DELETE" ? [entryOf(kv)[0], undefined] : entryOf(kv)
            );
            if (!signal.aborted) changed(revision, changes);
          }
        }),
    );
    throw new KeyValueError("away", `etcd at ${endpoint} ended the watch`);
  }

  /** Tries each endpoint at most once. */
  async #call(op: string, body: object, signal: AbortSignal): Promise<GatewayResponse> {
    const { endpoints, notice } = this.#options;
    const first = endpoints.indexOf(this.#endpoint);
    const errors: KeyValueError[] = [];
    for (const endpoint of [...endpoints.slice(first), ...endpoints.slice(0, first)]) {
      try {
        const ask = () => this.#post(endpoint, `kv/${op}`, body, signal);
        const response = await this.#asUser(endpoint, signal, ask);
        if (errors.length > 0 && this.#endpoint !== endpoint) {
          this.#endpoint = endpoint;
          notice?.(`failed over to ${endpoint}, as ${errors[0]!.message}`);
        }
        return response;
      } catch (error) {
        const isLocal = error instanceof KeyValueError && /away|refused|login/.test(error.reason);
        if (!isLocal) throw error;
        errors.push(error);
      }
    }
    this.#timeoutOf(op).failed();
    throw mergeErrors(errors);
  }

  /** Authenticates first if needed, and again if the token has expired. */
  async #asUser(
    endpoint: string,
    signal: AbortSignal,
    ask: () => Promise<GatewayResponse>,
  ): Promise<GatewayResponse> {
    const { username: name, password } = this.#options;
    if (name === undefined) return await ask();
    try {
      if (this.#token !== undefined) return await ask();
    } catch (error) {
      if ((error as KeyValueError).reason !== "login") throw error;
    }
    try {
      const response = await this.#post(endpoint, "auth/authenticate", { name, password }, signal);
      this.#token = response.token ?? "";
    } catch (error) {
      if (!String(error).includes("authentication is not enabled")) throw error;
      this.#token = "";
    }
    return await ask();
  }

  async #post(
    endpoint: string,
    path: string,
    request: object,
    signal: AbortSignal,
    each?: (response: GatewayResponse) => void,
  ): Promise<GatewayResponse> {
    const { tls, timeoutMs } = this.#options;
    const op = path.split("/").at(-1)!;
    const isLogin = op === "authenticate";
    const body = JSON.stringify(request);
    const usualMs = timeoutMs + (isLogin ? LOGIN_MS : body.length / BYTES_PER_MS);
    const beganMs = performance.now();
    let response: GatewayResponse | undefined;
    try {
      const status = await post(`${endpoint}/v3/${path}`, {
        body,
        token: isLogin ? "" : this.#token ?? "",
        tls,
        timeoutMs: Math.floor(usualMs * this.#timeoutOf(op).factor),
        endless: each !== undefined,
        signal,
        line: (text, status) => {
          const isFirst = response === undefined;
          response = parseResponse(endpoint, text, status);
          if (isFirst) this.#count(op, beganMs);
          this.#observeTerm(Number(response.header.raft_term ?? 0));
          each?.(response);
        },
      });
      if (response === undefined) throw responseError(endpoint, status === 200 ? 503 : status, "");
      if (!each) this.#timeoutOf(op).answered((performance.now() - beganMs) / usualMs);
      return response;
    } catch (error) {
      signal.throwIfAborted();
      if (response === undefined) this.#count(op, beganMs);
      throw error instanceof KeyValueError ? error : networkError(endpoint, error);
    }
  }

  #timeoutOf(op: string): AdaptiveTimeout {
    return op === "txn" ? this.#writes : this.#reads;
  }

  #count(op: string, beganMs: number): void {
    if (!this.operations.has(op)) this.operations.set(op, new Durations());
    this.operations.get(op)!.add(performance.now() - beganMs);
  }

  #observeTerm(term: number): void {
    if (!(term > this.#raftTerm)) return;
    if (this.#raftTerm > 0) this.#options.notice?.(`etcd has elected a leader (term ${term})`);
    this.#raftTerm = term;
  }
}

/** A watch has results and errors one level deeper. */
function parseResponse(endpoint: string, text: string, status: number): GatewayResponse {
  let line;
  try {
    line = JSON.parse(text);
  } catch {
    // Some refusals are plain text.
  }
  const response = line?.result ?? line;
  if (status === 200 && response?.header instanceof Object) return response;
  const detail = line?.error?.message ?? line?.message ?? text;
  throw responseError(endpoint, line?.error?.message === undefined ? status : 503, String(detail));
}

function base64(value: string | Uint8Array): string {
  return Buffer.from(value).toString("base64");
}

function keysOf(key: string): object {
  const end = `${key.slice(0, -1)}0`; // "0" follows "/"
  return { key: base64(key), ...(key.endsWith("/") && { range_end: base64(end) }) };
}

function entryOf({ key, value = "" }: Pair): readonly [string, Uint8Array] {
  return [Buffer.from(key, "base64").toString(), Buffer.from(value, "base64")];
}
