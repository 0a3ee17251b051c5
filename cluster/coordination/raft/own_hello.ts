import type { LocalStatus } from "../core/bootstrap/contract.ts";
import type { MemberStorage } from "../storage/member_storage.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { RaftIdentity } from "./identity.ts";

/** The part of a hello that describes its sender. */
export function ownHello(
  options: StrategyOptions & { readonly stores: MemberStorage },
  identity: RaftIdentity,
  processId: string,
  hasQuorum: boolean,
): LocalStatus["hello"] {
  const { clusterName, profile, minClusterSize = 1, stores } = options;
  const cluster = identity.summary(hasQuorum);
  const { addr, protocols, weight } = profile();
  const { name, formerCluster, incarnation } = identity;
  return {
    name: name.value,
    incarnation,
    processId,
    addr,
    ...(protocols !== undefined && { protocols }),
    clusterName,
    minClusterSize,
    disk: stores.durable,
    weight,
    ...(cluster !== undefined && { cluster }),
    ...(formerCluster !== undefined && { formerCluster }),
  };
}
