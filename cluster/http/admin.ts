/**
 * The admin routes, which require the cluster's secret.
 *
 * @module
 */
import type { Context } from "hono";
import { abortable } from "@std/async";
import { decodeText } from "../../kit/text.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import { ClusterError } from "../coordination/errors.ts";
import { type AdminOperation, runAdminOperation } from "../member/operator/admin_operations.ts";
import { hasBearerSecret } from "./bearer.ts";
import type { ApiOptions } from "./limits.ts";
import { shortSecretRefusal } from "./read_access.ts";
import type { MonitoringContext } from "../member/monitoring/monitoring_context.ts";

/** Authenticates, validates and executes a request. */
export async function handleAdminRequest(
  c: Context,
  operation: AdminOperation,
  { cluster, options, runtime }: MonitoringContext,
  limits: Required<ApiOptions>,
): Promise<Response> {
  if (options.secret === undefined) {
    return c.json({ error: "admin requests need a cluster with a 'secret'" }, 403);
  }
  const refusal = shortSecretRefusal(c, options);
  if (refusal !== undefined) return refusal;
  if (!hasBearerSecret(c.req.header("authorization"), options)) {
    return c.json({ error: "give the cluster's secret as 'authorization: Bearer …'" }, 401, {
      "www-authenticate": "Bearer",
    });
  }
  const body = await readBody(c, limits);
  if ("status" in body) return body;
  try {
    // Deno prints a warning when a request's signal is read, and the signal would only cancel the wait.
    const { signal } = "Deno" in globalThis ? new AbortController() : c.req.raw;
    const result = await runAdminOperation(operation, decodeText(body, "the body"), {
      cluster,
      runtime: runtime(),
      signal,
    });
    return c.json({ success: true, result, epoch: cluster.version });
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    if (error instanceof ClusterError) {
      const { reason, outcome } = error;
      return c.json({ error: message, reason, outcome }, reason === "noMajority" ? 503 : 409);
    }
    const isMisuse = error instanceof TypeError || error instanceof RangeError;
    return c.json({ error: message }, isMisuse ? 400 : 503);
  }
}

/** Returns the body, or an error response if it is too large or too slow. */
async function readBody(
  c: Context,
  { maxBodyBytes, bodyTimeoutMs }: Required<ApiOptions>,
): Promise<Uint8Array | Response> {
  const tooLarge = () => c.json({ error: `the body must have at most ${maxBodyBytes} bytes` }, 413);
  if (Number(c.req.header("content-length")) > maxBodyBytes) return tooLarge();
  const reader = c.req.raw.body?.getReader();
  if (reader === undefined) return new Uint8Array();
  const late = new AbortController();
  const timer = timeout(bodyTimeoutMs, () => late.abort());
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  try {
    for (let bytes = 0; bytes <= maxBodyBytes;) {
      const { done, value } = await abortable(reader.read(), late.signal);
      if (done) return await new Blob(chunks).bytes();
      chunks.push(value);
      bytes += value.length;
    }
    return tooLarge();
  } catch {
    return late.signal.aborted
      ? c.json({ error: `the body must come within ${bodyTimeoutMs} ms` }, 408)
      : c.json({ error: "the body was truncated" }, 400);
  } finally {
    clearTimeout(timer);
    reader.releaseLock(); // after cancel(), some servers would disconnect without responding
  }
}
