/**
 * Loads at a member's start what clients, peers and operators can ask of it, since a later import
 * can fail permanently. The runtime's module imports the services of the engine.
 *
 * @module
 */
import { loadClient } from "../../transport/http2/client_for.ts";
import type { ClientTlsOptions } from "../../transport/http2/options.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Loads the larger parts of the HTTP API, and every way of dialling a peer. */
export async function preloadNetworking(tls: ClientTlsOptions | undefined): Promise<void> {
  const [{ connectorFor }] = await Promise.all([
    loadModule("transport/conn/connector", () => import("../../transport/conn/connector.ts")),
    loadModule("transport/http1/client", () => import("../../transport/http1/client.ts")),
    loadClient({ ...tls && { tls }, usesTlsClient: false }),
    loadModule(
      "cluster/member/monitoring/status/gather",
      () => import("../member/monitoring/status/gather.ts"),
    ),
    loadModule(
      "cluster/member/monitoring/status/plans",
      () => import("../member/monitoring/status/plans.ts"),
    ),
  ]);
  await connectorFor(tls);
}
