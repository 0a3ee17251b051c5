import type { Discovery } from "../../discovery/discovery.ts";
import { hostPort, splitHostPort } from "../../kit/pure/ip.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Registry } from "../../metrics/registry.ts";
import type { ClientTlsOptions } from "../../transport/http2.ts";
import { backendOf, type Coordination } from "../coordination/coordination.ts";
import { MIN_PROTOCOL } from "../coordination/core/levels.ts";
import type { Profile } from "../coordination/core/state.ts";
import type { MemberHooks } from "./hook_calls.ts";
import type { DataProvider } from "./handoff/provider.ts";
import type { ClusterListeners } from "./monitoring/event_map.ts";
import type { Member } from "../coordination/view.ts";
import type { Encryption } from "../../kit/secrets.ts";

/** The attributes that a member advertises. */
export interface MemberOptions {
  /** The failure domain, such as a data centre. Replicas are spread across zones. */
  readonly zone?: string;
  /** The relative share of partitions. With 0 the member hosts none, but still sends requests and votes. 0 to 1,000. @default {1} */
  readonly weight?: number;
  /** Addresses of its other servers by name. `:9000` gets this member's host. */
  readonly services?: Readonly<Record<string, string>>;
  /** Application-defined attributes. At most 4 KiB together with `services`. */
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Validated options with defaults applied. */
export interface ResolvedOptions {
  readonly name: string | undefined;
  readonly clusterName: string;
  /** The host may be missing. */
  readonly advertiseAddr: string;
  readonly coordination: Coordination;
  readonly discovery: Discovery | undefined;
  readonly minClusterSize: number | undefined;
  readonly partitions: number | undefined;
  readonly hash: "xxh64" | "md5" | undefined;
  readonly replicas: number;
  readonly minReplicas: number;
  readonly evictAfterMs: number;
  readonly rebalanceDelayMs: number;
  readonly probationMs: number;
  readonly maxDataBytes: number | undefined;
  readonly jobConcurrency: number;
  readonly maxProtocol: number;
  readonly drainTimeoutMs: number;
  readonly isDrainTimeoutExplicit: boolean;
  readonly hooks: MemberHooks;
  readonly listeners: ClusterListeners;
  readonly provide: DataProvider | undefined;
  readonly secret: string | undefined;
  /** Whether the user chose to admit anyone, by `secret: false` or `CK_SECRET=false`. */
  readonly isOpen: boolean;
  readonly acceptedSecrets: readonly string[];
  readonly encryption: Encryption;
  readonly openStatus: boolean;
  readonly tls: ClientTlsOptions | undefined;
  readonly logger: Logger;
  readonly registry: Registry | undefined;
  readonly member: MemberOptions;
}

/** The profile that a member advertises, once its address is known. */
export function profileOf(
  { replicas, minReplicas, hooks, provide, member, maxProtocol }: ResolvedOptions,
  addr: string,
  durable: boolean,
): Profile {
  const { zone, weight = 1, services = {}, metadata = {} } = member;
  const { host } = splitHostPort(addr)!;
  const whole = Object.entries(services).map(([name, at]) => [
    name,
    at.startsWith(":") ? hostPort(host, Number(at.slice(1))) : at,
  ]);
  return {
    addr,
    ...(zone !== undefined && { zone }),
    weight,
    services: Object.fromEntries(whole),
    metadata,
    replicas,
    minReplicas,
    hasAppData: hasApplicationData({ hooks, provide }),
    durable,
    protocols: [MIN_PROTOCOL, maxProtocol],
  };
}

/** The value of `cluster.self` before startup. */
export function unstartedMember({ member }: ResolvedOptions, name: string, addr: string): Member {
  const { zone, weight = 1, services = {}, metadata = {} } = member;
  return Object.freeze({ name, addr, self: true, live: false, zone, weight, services, metadata });
}

/** The effective configuration, without secrets. */
export function configOf(
  options: ResolvedOptions,
  now: {
    readonly name: string;
    readonly addr: string;
    readonly partitions: number;
    readonly hash?: string | undefined;
  },
): Readonly<Record<string, unknown>> {
  const { coordination, tls, secret, logger: _, registry: __, hooks, provide, ...others } = options;
  const { member, discovery, listeners, acceptedSecrets, isOpen: _isOpen, ...more } = others;
  const { isDrainTimeoutExplicit: ___, ...rest } = more;
  return Object.freeze({
    ...rest,
    weight: 1,
    ...member,
    leaseMs: backendOf(coordination)!.leaseMs,
    hash: now.hash || (rest.hash ?? "xxh64"),
    name: now.name,
    advertiseAddr: now.addr,
    partitions: now.partitions || rest.partitions,
    coordination: coordination.name,
    discovery: discovery?.source,
    hooks: Object.keys(hooks),
    listeners: Object.keys(listeners),
    provide: provide !== undefined,
    tls: tls !== undefined,
    secret: secret !== undefined,
    acceptedSecrets: acceptedSecrets.length,
  });
}

/** Whether the application keeps data of its own in partitions, through hooks or a provider. */
export function hasApplicationData(
  { hooks, provide }: Pick<ResolvedOptions, "hooks" | "provide">,
): boolean {
  return hooks.partitionAssigned !== undefined || provide !== undefined;
}
