import { PARTITIONS, type Process } from "./process.ts";

/** Whether a reason is a true shortfall. No scenario promises to replace an evicted member. */
export function isTrueShortfall({ members, config }: Process["cluster"], reason: string): boolean {
  return reason.includes("evicted and not replaced") &&
    members.filter(({ weight }) => weight > 0).length < (config.replicas as number);
}

/** Why the cluster has not converged; `undefined` if it has. */
export function unsettled(
  living: readonly Process[],
  isExpected: (reason: string) => boolean,
): string | undefined {
  const names = living.map(({ name }) => name).sort().join();
  for (const process of living) {
    const { cluster, name, calls } = process;
    if (!process.sim.awake) return `${name} is paused`;
    const { status, ready, reasons } = cluster.health;
    const isExcused = status === "degraded" && reasons.length > 0 &&
      reasons.every((reason) => isExpected(reason) || isTrueShortfall(cluster, reason));
    if ((status !== "healthy" && !isExcused) || !ready) {
      return `${name} is ${status}: ${reasons.join("; ")}`;
    }
    const seen = cluster.members.map((member) => member.name).join();
    if (seen !== names) return `${name} sees ${seen} instead of ${names}`;
    if (calls.size > 0) return `${name} waits for ${[...calls].join(", ")}`;
    const violation = unbalanced(process);
    if (violation !== undefined) return `${name} ${violation}`;
  }
  return undefined;
}

/** Checks that the members of a zone have equal shares, and that partitions span all zones unless health explains why not. */
function unbalancedInZone(
  { members, partitions, self, config, health }: Process["cluster"],
): string | undefined {
  const holders = members.filter(({ weight }) => weight > 0);
  const counts = holders.filter(({ zone }) => zone === self.zone).map(({ name }) =>
    partitions.filter(({ replicas }) => replicas.some((one) => one.name === name)).length
  );
  if (Math.max(...counts) > Math.min(...counts) + 1) return `sees ${counts} replicas in its zone`;
  const zonesOf = (some: typeof members) => new Set(some.map(({ zone }) => zone)).size;
  const replicaCount = Math.min(config.replicas as number, holders.length);
  const isLimited = health.reasons.some((reason) => reason.includes("only two zones"));
  const minZones = Math.min(zonesOf(holders), isLimited ? 2 : replicaCount);
  const misplaced = partitions.find(({ replicas, adding }) =>
    adding !== undefined || replicas.length !== replicaCount || zonesOf(replicas) < minZones
  );
  return misplaced && `sees a partition in ${misplaced.replicas.map(({ zone }) => zone)}`;
}

/** Checks that members with weight have a fair share of leaderships and replicas, and others none. */
function unbalanced({ cluster, drained, strategy, state }: Process): string | undefined {
  const holders = cluster.members.filter(({ weight }) => weight > 0).length;
  const { weight } = cluster.self;
  if (drained !== undefined && drained === strategy?.member && weight > 0) {
    return "was drained, and holds partitions again";
  }
  if (cluster.self.zone !== undefined && weight > 0) return unbalancedInZone(cluster);
  const led = cluster.partitions.filter(({ leader }) => leader?.self).length;
  const held =
    cluster.partitions.filter(({ replicas }) => replicas.some(({ self }) => self)).length;
  const isFair = (count: number, all: number) =>
    weight === 0
      ? count === 0
      : count >= Math.floor(all / holders) && count <= Math.ceil(all / holders);
  if (!state?.pinned?.length && !isFair(led, PARTITIONS)) {
    return `leads ${led} of ${PARTITIONS} partitions`;
  }
  if (!isFair(held, PARTITIONS * Math.min(cluster.config.replicas as number, holders))) {
    return `holds ${held} replicas`;
  }
  return undefined;
}
