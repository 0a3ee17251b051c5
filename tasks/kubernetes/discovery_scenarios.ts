/**
 * Scenarios that break the members' watch. The API server's audit log shows how each recovers.
 *
 * @module
 */
import { assert } from "@std/assert";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { Api, type List, slicesPath } from "./api.ts";
import type { AuditEvent } from "./control_plane.ts";
import { replace } from "./pod_scenarios.ts";
import type { PodWorker } from "./pod_worker.ts";
import { until } from "./processes.ts";
import type { Shop } from "./shop.ts";

/** The cluster serves while the API server is down, and follows it again afterwards. */
export async function apiRestart(shop: Shop): Promise<void> {
  const before = shop.running.map(failedLookups);
  await shop.plane.killApiServer();
  await until(
    "every member has logged the outage",
    () => shop.running.every((pod, i) => failedLookups(pod) > before[i]!),
  );
  await shop.load.writesEverywhere();
  await shop.plane.startApiServer();
  await followsChanges(shop);
}

/** The members cannot reach the API server until it has dropped the events that they missed. */
export async function expiredWatch(shop: Shop): Promise<void> {
  for (const { network } of shop.running) await network.blockApiServer();
  const version = await changeSlice(shop);
  // The watch cache keeps at least 100 events, and those of the last 75 s.
  await until("the members' version has expired", async () => {
    for (let i = 0; i < 3; i++) await changeSlice(shop);
    return await hasExpired(shop, version);
  }, 420_000);
  const sinceMs = Date.now();
  for (const { network } of shop.running) await network.unblockApiServer();
  await followsChanges(shop, async ({ name, network }) => {
    const [first, ...later] = shop.plane.requestsFrom(network.ip, sinceMs);
    assert(first!.verb === "watch", `${name} did not try to resume its watch`);
    assert(await hasExpired(shop, versionOf(first!)), `The watch of ${name} had not expired`);
    assert(later.some(({ verb }) => verb === "list"), `${name} did not list the pods again`);
  });
}

/** The kubelet replaces the tokens, and the old ones stop working. */
export async function rotatedToken(shop: Shop): Promise<void> {
  const path = slicesPath(shop.namespace, "shop-members");
  const old = shop.running.map(({ token }) => new Api(shop.plane.api.ca, token));
  const allGet = async (expected: number): Promise<boolean> =>
    (await Promise.all(old.map((api) => api.request("GET", path))))
      .every(({ status }) => status === expected);
  assert(await allGet(200), "The first tokens do not work");
  // A token lasts at least ten minutes, but no longer than its service account.
  await shop.kubectl("delete", "serviceaccount", "shop");
  await shop.apply("base");
  for (const pod of shop.running) await pod.rotateToken();
  await until("the API server rejects the old tokens", () => allGet(401));
  await followsChanges(shop, ({ name, network, token }) => {
    const { jti } = JSON.parse(Buffer.from(token.split(".")[1]!, "base64url").toString());
    const used = shop.plane.requestsFrom(network.ip, 0)
      .flatMap(({ user }) => user.extra?.["authentication.kubernetes.io/credential-id"] ?? []);
    assert(used.includes(`JTI=${jti}`), `${name} did not use its new token`);
  });
}

/** Waits until each member has seen a new change, and checks it. Then a pod is replaced. */
async function followsChanges(shop: Shop, check?: (pod: PodWorker) => unknown): Promise<void> {
  const version = await changeSlice(shop);
  for (const pod of shop.running) {
    await until(
      `${pod.name} watches from version ${version}`,
      () => shop.plane.requestsFrom(pod.network.ip, 0).some((one) => versionOf(one) >= version),
    );
    await check?.(pod);
  }
  await replace(shop, shop.running.slice(0, 1));
}

/** Annotates the members' EndpointSlice, and returns its new resource version. */
async function changeSlice({ plane: { api }, namespace }: Shop): Promise<number> {
  type Slice = { readonly metadata: { readonly name: string; readonly resourceVersion: string } };
  const path = slicesPath(namespace, "shop-members");
  const { items: [slice] } = await api.get<List<Slice>>(path);
  const { metadata } = await api.send<Slice>(
    "PATCH",
    path.replace(/\?.*/, `/${slice!.metadata.name}`),
    { metadata: { annotations: { change: crypto.randomUUID() } } },
  );
  return Number(metadata.resourceVersion);
}

async function hasExpired({ plane, namespace }: Shop, version: number): Promise<boolean> {
  const query = `&watch=true&timeoutSeconds=1&resourceVersion=${version}`;
  const { text } = await plane.api.request("GET", slicesPath(namespace, "shop-members") + query);
  return text.includes('"reason":"Expired","code":410');
}

function versionOf({ requestURI }: AuditEvent): number {
  return Number(/resourceVersion=(\d+)/.exec(requestURI)?.[1]);
}

function failedLookups({ logFile }: PodWorker): number {
  return readFileSync(logFile, "utf8").split("could not look for members").length - 1;
}
