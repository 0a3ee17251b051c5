/**
 * The list and watch requests to the Kubernetes API server, with the pod's service account.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { splitHostPort } from "../../kit/pure/ip.ts";
import { decodeText } from "../../kit/text.ts";
import type { ReflectorEffect, ReflectorInput, RequestFailure } from "./core/reflector.ts";
import { objectsOf, type Slice } from "./core/slices.ts";

/** Options of {@link ApiServer}. */
export interface ApiServerOptions {
  /** `host:port` */
  readonly addr: string;
  readonly accountDir: string;
  readonly namespace: string | undefined;
  readonly service: string;
}

/** The maximum length of a list or an event, enough for about 40,000 pods. */
const MAX_LENGTH = 16 * 1024 * 1024;

const remedies: Readonly<Record<number, string>> = {
  401: ": the pod's token is not accepted, start the pod again",
  403: ": bind the pod's service account to a Role that may list and watch endpointslices",
};

class StatusError extends Error implements RequestFailure {
  readonly status: number;
  readonly retryAfterMs: number;

  constructor(status: number, detail: unknown, retryAfterMs = 0) {
    super(
      `the API server responded with ${status} (${String(detail).slice(0, 400)})${
        remedies[status] ?? ""
      }`,
    );
    this.status = status;
    this.retryAfterMs = retryAfterMs;
  }
}

/** Requests the EndpointSlices of one Service. */
export class ApiServer {
  readonly #options: ApiServerOptions;
  readonly #lastRead = new Map<string, string>();

  constructor(options: ApiServerOptions) {
    this.#options = options;
  }

  /** All pages of the list. @throws {RequestFailure} */
  async list(signal: AbortSignal): Promise<ReflectorInput> {
    const slices: Slice[] = [];
    for (let query = {};;) {
      const { items, metadata } = parsed(await textOf(await this.#get(query, signal)));
      const version = metadata?.resourceVersion;
      if (typeof version !== "string") throw new StatusError(200, "not a list of EndpointSlices");
      slices.push(...objectsOf(items));
      if (!metadata?.continue) return { type: "listed", slices, version };
      query = { continue: metadata.continue };
    }
  }

  /** Yields the events of one watch until it ends. @throws {RequestFailure} */
  async *watch(
    { version, timeoutSeconds }: Extract<ReflectorEffect, { readonly type: "watch" }>,
    signal: AbortSignal,
  ): AsyncIterable<ReflectorInput> {
    const response = await this.#get({
      watch: "true",
      resourceVersion: version,
      allowWatchBookmarks: "true",
      timeoutSeconds: String(timeoutSeconds),
    }, signal);
    yield { type: "watching" };
    let rest = "";
    for await (const chunk of response.setEncoding("utf8")) {
      const lines = (chunk as string).split("\n");
      lines[0] = bounded(rest + lines[0]);
      rest = lines.pop()!;
      for (const line of lines.filter(Boolean)) {
        const { type, object } = parsed(line);
        if (!object) throw new StatusError(200, "not a watch event");
        if (type === "ERROR") throw new StatusError(Number(object.code), object.message);
        yield { type: "event", kind: type, slice: object };
      }
    }
    if (rest !== "") throw new Error("the watch was cut off");
    yield { type: "ended" };
  }

  async #get(query: Record<string, string>, signal: AbortSignal): Promise<IncomingMessage> {
    const { addr, service, namespace = await this.#read("namespace") } = this.#options;
    const [token, ca] = [await this.#read("token"), await this.#read("ca.crt")];
    const labelSelector = `kubernetes.io/service-name=${service}`;
    const path = `/apis/discovery.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}` +
      `/endpointslices?${new URLSearchParams({ labelSelector, ...query })}`;
    const headers = { authorization: `Bearer ${token}`, accept: "application/json" };
    signal.throwIfAborted();
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request({ ...splitHostPort(addr), path, headers, ca, agent: false }, resolve);
      signal.addEventListener("abort", () => sent.destroy(), { once: true });
      sent.on("error", reject).end();
    });
    if (response.statusCode === 200) return response;
    const text = await textOf(response);
    const retryAfterMs = 1_000 * (Number(response.headers["retry-after"]) || 0);
    throw new StatusError(response.statusCode!, parsed(text).message ?? text.trim(), retryAfterMs);
  }

  /** Reads the file for each request, as the kubelet rotates it. */
  async #read(name: string): Promise<string> {
    const path = `${this.#options.accountDir}/${name}`;
    try {
      const text = decodeText(await readFile(path), "the file").trim();
      if (text === "") throw new Error("it is empty");
      this.#lastRead.set(name, text);
    } catch (cause) {
      if (!this.#lastRead.has(name)) {
        const { message } = cause as Error;
        throw new Error(`${path} cannot be read (${message}): set automountServiceAccountToken`);
      }
    }
    return this.#lastRead.get(name)!;
  }
}

/** A list, an event or a Status. */
interface ApiResponse {
  readonly items?: readonly Slice[];
  readonly metadata?: { readonly resourceVersion?: unknown; readonly continue?: string };
  readonly message?: unknown;
  readonly type?: unknown;
  readonly object?: Slice & { readonly code?: unknown; readonly message?: unknown };
}

function parsed(text: string): ApiResponse {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) text = bounded(text + chunk);
  return text;
}

function bounded(text: string): string {
  if (text.length > MAX_LENGTH) throw new StatusError(200, "more than 16 MiB at once");
  return text;
}
