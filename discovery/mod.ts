/**
 * Sources of peer addresses: a fixed list, DNS (A, AAAA, SRV), Kubernetes, a file, or a
 * combination. A node queries its source before every attempt to join.
 *
 * @module
 */
export type { DiscoverOptions, Discovery, DiscoveryFailure } from "./discovery.ts";
export { dnsPeers } from "./dns_peers.ts";
export type { DnsPeersOptions } from "./dns_peers.ts";
export { systemResolver } from "./dns_resolver.ts";
export type {
  DnsResolver,
  ResolveOptions,
  SrvRecord,
  SystemResolverOptions,
} from "./dns_resolver.ts";
export { filePeers, parsePeers } from "./file_peers.ts";
export type { FilePeersOptions } from "./file_peers.ts";
export { joinedPeers } from "./joined_peers.ts";
export { resolveAll } from "./resolve_all.ts";
export type { ResolveAllOptions } from "./resolve_all.ts";
export { srvPeers } from "./srv_peers.ts";
export type { SrvPeersOptions } from "./srv_peers.ts";
export { staticPeers } from "./static_peers.ts";
export type { StaticPeersOptions } from "./static_peers.ts";
export { kubernetesPeers } from "./kubernetes/kubernetes_peers.ts";
export type { KubernetesPeers, KubernetesPeersOptions } from "./kubernetes/kubernetes_peers.ts";
