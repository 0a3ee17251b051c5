/**
 * A client of the API server, and the fields of its objects that the check reads.
 *
 * @module
 */
import { API_HOST, API_PORT } from "./network.ts";

export const API_URL = `https://${API_HOST}:${API_PORT}`;

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface EnvVar {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly name: string; readonly key: string };
  };
}

export interface ContainerSpec {
  readonly image: string;
  readonly env: readonly EnvVar[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly lifecycle?: { readonly preStop?: { readonly sleep?: { readonly seconds: number } } };
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    /** Set while the pod is terminating. */
    readonly deletionGracePeriodSeconds?: number;
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly serviceAccountName: string;
    readonly containers: readonly [ContainerSpec];
    readonly volumes: readonly {
      readonly name: string;
      readonly persistentVolumeClaim?: { readonly claimName: string };
    }[];
  };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly message?: string;
    }[];
  };
}

export interface EndpointSlice {
  readonly ports: readonly { readonly port: number }[] | null;
  readonly endpoints:
    | readonly {
      readonly addresses: readonly string[];
      readonly conditions: { readonly ready: boolean };
    }[]
    | null;
}

export interface List<T> {
  readonly items: readonly T[];
}

/** Whether the API server lists a pod as ready. */
export function isReady({ status }: Pod): boolean {
  return status.conditions?.find(({ type }) => type === "Ready")?.status === "True";
}

/** The path that lists the EndpointSlices of a Service. */
export function slicesPath(namespace: string, service: string): string {
  return `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices` +
    `?labelSelector=kubernetes.io/service-name=${service}`;
}

/** Sends requests with one token. */
export class Api {
  /** The certificate authority, as PEM. */
  readonly ca: string;
  readonly #token: string;
  readonly #client: Deno.HttpClient;

  constructor(ca: string, token: string) {
    this.ca = ca;
    this.#token = token;
    this.#client = Deno.createHttpClient({ caCerts: [ca] });
  }

  async request(
    method: string,
    path: string,
    body?: object,
  ): Promise<{ status: number; text: string }> {
    const response = await fetch(API_URL + path, {
      method,
      client: this.#client,
      signal: AbortSignal.timeout(30_000),
      body: body ? JSON.stringify(body) : null,
      headers: {
        authorization: `Bearer ${this.#token}`,
        "content-type": `application/${method === "PATCH" ? "strategic-merge-patch+" : ""}json`,
      },
    });
    return { status: response.status, text: await response.text() };
  }

  /** @throws {Error} Unless the request succeeds. */
  async send<T>(method: string, path: string, body?: object): Promise<T> {
    const { status, text } = await this.request(method, path, body);
    if (status >= 300) throw new Error(`${method} ${path} failed with ${status}: ${text}`);
    return JSON.parse(text);
  }

  get<T>(path: string): Promise<T> {
    return this.send("GET", path);
  }
}
