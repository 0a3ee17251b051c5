/**
 * The pods of a Kubernetes Service.
 *
 * @module
 */
import { type Clock, systemClock } from "../../kit/clock.ts";
import { hostPort, isPort, parseIp, splitHostPort } from "../../kit/pure/ip.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { checkOptions, misuse } from "../_options.ts";
import { reported, untilAborted } from "../_outcome.ts";
import type { Discovery } from "../discovery.ts";
import { podsOf } from "./core/slices.ts";
import { Informer } from "./informer.ts";
import { assertSupportedRuntime } from "../../kit/runtime_version.ts";

/** Options of {@link kubernetesPeers}. */
export interface KubernetesPeersOptions {
  /** The name of a Service that selects the members' pods. */
  readonly service: string;
  /** The members' port in their pods, 1 to 65535. */
  readonly port: number;
  /**
   * A named port of the Service, which overrides `port` in the pods that have it.
   *
   * @default {undefined}
   */
  readonly portName?: string;
  /** The namespace of the Service. @default {the pod's own} */
  readonly namespace?: string;
  /** The address family to use for a dual-stack pod. @default {that of the API server's address} */
  readonly family?: 4 | 6;
  /** `host:port` of the API server. @default {KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT} */
  readonly apiServer?: string;
  /** The folder with `token`, `ca.crt` and `namespace`. @default {"/var/run/secrets/kubernetes.io/serviceaccount"} */
  readonly accountDir?: string;
  /** For tests. @default {systemClock()} */
  readonly clock?: Clock;
}

/** A discovery that keeps a watch open while it is in use. */
export interface KubernetesPeers extends Discovery, AsyncDisposable {
  /**
   * Ends the watch, which otherwise ends 10 s after the last `discover()`. Later calls throw
   * `StoppedError`.
   */
  close(): Promise<void>;
}

const KNOWN = [
  "service",
  "port",
  "portName",
  "namespace",
  "family",
  "apiServer",
  "accountDir",
  "clock",
];

/**
 * Discovers the pods of a Kubernetes Service from its EndpointSlices, without the delay of DNS
 * caches. It includes pods that are not ready or are terminating. The pod's service account must be
 * allowed to `list` and `watch` `endpointslices`.
 *
 * While the API server is unreachable, `discover()` returns the last known pods, and reports the
 * cause to `onFailure`.
 *
 * @throws {TypeError} When an option is missing or unknown, or outside of a pod without `apiServer`.
 * @throws {RangeError} When a name is not valid in Kubernetes, or `port` or `family` is out of range.
 * @throws {Error} On a runtime that is too old.
 *
 * @example Usage
 * ```ts
 * import { kubernetesPeers } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * // In a pod leave `apiServer` out, then: Cluster.join({ discovery, minClusterSize: 3 })
 * await using discovery = kubernetesPeers({ service: "shop", port: 7946, apiServer: "127.0.0.1:6443" });
 * assertEquals(discovery.source, "kubernetes service shop:7946");
 * ```
 */
export function kubernetesPeers(options: KubernetesPeersOptions): KubernetesPeers {
  checkOptions(options, KNOWN);
  assertSupportedRuntime("discover peers");
  const { service, port, portName, namespace, clock = systemClock() } = options;
  checkLabel("service", service);
  if (namespace !== undefined) checkLabel("namespace", namespace);
  if (portName !== undefined) checkLabel("portName", portName);
  if (port === undefined) throw misuse(TypeError, "'port' must be given", port);
  const { apiServer: addr = apiServerOfPod() } = options;
  if (typeof addr !== "string" || splitHostPort(addr)?.port === undefined) {
    throw misuse(TypeError, "this must be a pod, or 'apiServer' be host:port", addr);
  }
  const { accountDir = "/var/run/secrets/kubernetes.io/serviceaccount" } = options;
  const { family = addr.startsWith("[") ? 6 : 4 } = options;
  const source = `kubernetes service ${service}:${port}`;
  const informer = new Informer({ addr, accountDir, namespace, service }, clock);
  let closed = false;
  const close = () => {
    closed = true;
    return Promise.resolve(informer.close());
  };
  return Object.freeze<KubernetesPeers>({
    source,
    async discover(given = {}) {
      given.signal?.throwIfAborted();
      if (closed) throw new StoppedError("discover peers");
      return await reported(source, given, async () => {
        const { slices, failure } = await untilAborted(informer.query(), given.signal);
        const error = failure && new Error(failure.message, { cause: failure });
        if (slices === undefined) throw error ?? new StoppedError("discover peers");
        if (error !== undefined) given.onFailure?.(Object.freeze({ source, error }));
        const addrs = podsOf(slices, { port, portName, family })
          .filter((pod) => parseIp(pod.host) !== undefined && isPort(pod.port))
          .map((pod) => hostPort(pod.host, pod.port));
        return Object.freeze([...new Set(addrs)].sort());
      });
    },
    close,
    [Symbol.asyncDispose]: close,
  });
}

function checkLabel(option: string, name: unknown): void {
  if (typeof name !== "string") throw misuse(TypeError, `'${option}' must be a string`, name);
  if (/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) return;
  throw misuse(
    RangeError,
    `'${option}' must have 1 to 63 lowercase letters, digits and hyphens`,
    name,
  );
}

function apiServerOfPod(): string | undefined {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = globalThis.process.env;
  return host ? hostPort(host, Number(port ?? 443)) : undefined;
}
