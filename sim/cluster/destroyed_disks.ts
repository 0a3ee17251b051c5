import { nameOf } from "../../cluster/coordination/core/state.ts";
import { replicaId } from "../../cluster/store/server/assignments.ts";
import { replicaOf } from "./process.ts";
import type { ClusterWorld } from "./world.ts";

/** The faults after which a directory never returns. */
const DESTRUCTIVE = ["loses", "empties", "recovers"];

/** Does what health asks of an operator, if partitions wait for a directory that a fault has destroyed. */
export function giveUpDestroyedDisks(world: ClusterWorld): void {
  if (!DESTRUCTIVE.some((fault) => world.counts[fault] !== undefined)) return;
  const living = [...world.living.values()];
  const operator = living.find(({ cluster, sim }) => sim.awake && cluster.health.ready);
  if (operator === undefined || operator.calls.size > 0) return;
  const [missing] = operator.state!.partitions.flatMap(({ displaced = [] }, partition) =>
    displaced.filter((one) =>
      !living.some((process) => replicaOf(process, partition)?.id === replicaId(one))
    )
  );
  if (missing === undefined) return;
  const name = nameOf(missing.member);
  world.report(`removes the former directory of ${name}`);
  world.durability.harmed();
  world.call(operator, `remove(${name})`, (cluster) => cluster.remove(name, { force: true }));
}
