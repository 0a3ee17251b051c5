import type { OldPeersOptions } from "../controller/old_peers.ts";
import { votersOf } from "../core/bootstrap/evidence.ts";
import { isOldPeer } from "../core/migration.ts";
import type { Strategy } from "../strategy.ts";
import type { BootstrapDriver } from "./bootstrap_driver.ts";

/**
 * Finds old peers by their hellos, among the seeds and every member that a log or a peer names.
 *
 * @param loaded Resolves once this member may send hellos.
 */
export function helloSurvey(
  strategy: Pick<Strategy, "remembered">,
  driver: () => BootstrapDriver,
  loaded: Promise<void>,
  clusterName: string,
): Pick<OldPeersOptions, "addrs" | "ask"> {
  return {
    addrs: () => [
      ...driver().seeds,
      ...strategy.remembered!.members.map(({ addr }) => addr),
      ...driver().answering.flatMap(({ cluster }) => votersOf(cluster).map(([, addr]) => addr)),
    ],
    async ask(addr) {
      await loaded;
      const hello = await driver().requestHello(addr);
      return hello?.clusterName === clusterName && isOldPeer(hello) ? hello.name : undefined;
    },
  };
}
