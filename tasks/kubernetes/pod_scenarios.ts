/**
 * Scenarios in which pods are replaced, crash or are lost.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { PodWorker } from "./pod_worker.ts";
import { until } from "./processes.ts";
import type { Shop } from "./shop.ts";

/** Longer than the `minReadySeconds` that the manual asks for. */
const BAKE_MS = 75_000;

/** A new image replaces all pods. */
export async function rollout(shop: Shop): Promise<void> {
  await release(shop, "shop:next");
  await until("all pods run the new image", () => allRun(shop, "shop:next"), 420_000);
}

/** A release that crashes after it was ready stops its own rollout, and is rolled back. */
export async function crashingRelease(shop: Shop): Promise<void> {
  const old = shop.running;
  const kept = shop.manifest === "deployment" ? 3 : 2;
  await release(shop, "shop:crashing");
  const bad = await until(
    "a pod of the release is ready",
    () => shop.running.find((pod) => !old.includes(pod) && pod.readyAtMs !== undefined),
  );
  await until("it has crashed three times", () => {
    const running = old.filter(({ state }) => state === "running");
    assertEquals(running.length, kept, "The rollout went on, and stopped an old pod");
    return bad.exits.length >= 3 && performance.now() > bad.readyAtMs! + BAKE_MS;
  });
  await shop.kubectl("rollout", "undo", `${shop.manifest}/shop`);
  await until("all pods run the old image", () => allRun(shop, "shop"));
}

/** Two of three pods are deleted at once, which no disruption budget prevents. */
export async function twoPods(shop: Shop): Promise<void> {
  const pods = (await shop.controllerFirst()).slice(0, 2);
  // A StatefulSet starts a pod only after its predecessor has ended, and writes need two replicas.
  if (shop.manifest === "statefulset") await shop.outage(() => replace(shop, pods));
  else await replace(shop, pods);
}

/** The controller's node fails. Its replacement waits for a new node, while two pods serve. */
export async function lostNode(shop: Shop): Promise<void> {
  const lost = (await shop.controllerFirst()).slice(0, 1);
  await loseNodes(shop, lost);
  // A StatefulSet replaces no pod that may still run.
  if (shop.manifest === "statefulset") await forceDelete(shop, lost);
  await until("the scheduler refuses to put two pods on a node", () => {
    assertEquals(shop.running.length, 2, "The replacement shares a node");
    return shop.kubelet.pods.flatMap(({ status }) => status.conditions ?? [])
      .some(({ message }) => message?.includes("topology spread constraints"));
  });
  await shop.load.writesEverywhere();
  await shop.kubelet.addNode();
}

/** Two nodes fail, and the runbook's remedy restores the cluster with all its data. */
export async function lostMajority(shop: Shop): Promise<void> {
  const lost = (await shop.controllerFirst()).slice(0, 2);
  await Promise.all(lost.map(() => shop.kubelet.addNode()));
  await shop.outage(async () => {
    await loseNodes(shop, lost);
    assert(shop.load.failures.some(({ ip }) => ip === undefined), "A minority stayed ready");
    await forceDelete(shop, lost);
  });
}

/** Deletes pods, and waits until they have exited. */
export async function replace(shop: Shop, pods: readonly PodWorker[]): Promise<void> {
  await shop.kubectl("delete", "pod", "--wait=false", ...pods.map(({ name }) => name));
  await until("the deleted pods have exited", () => pods.every(({ exits }) => exits.length > 0));
}

/** Sets the image once all pods count as available, as in a cluster that has run for a while. */
async function release(shop: Shop, image: string): Promise<void> {
  const path = `/apis/apps/v1/namespaces/${shop.namespace}/${shop.manifest}s/shop`;
  await until("all pods are available", async () => {
    const { status } = await shop.plane.api.get<{ status: { availableReplicas?: number } }>(path);
    return status.availableReplicas === 3;
  });
  await shop.kubectl("set", "image", `${shop.manifest}/shop`, `shop=${image}`);
}

function allRun({ running }: Shop, image: string): boolean {
  return running.length === 3 && running.every((pod) => pod.image === image);
}

async function loseNodes({ kubelet }: Shop, pods: readonly PodWorker[]): Promise<void> {
  await Promise.all(pods.map(({ node }) => kubelet.loseNode(node)));
  await until(
    "Kubernetes evicts the lost pods",
    () =>
      pods.every(({ name }) =>
        kubelet.pods.find(({ metadata }) => metadata.name === name)?.metadata
          .deletionGracePeriodSeconds
      ),
  );
}

async function forceDelete(shop: Shop, pods: readonly PodWorker[]): Promise<void> {
  await shop.kubectl("delete", "pod", "--force", ...pods.map(({ name }) => name));
}
