import type { Status } from "../../dashboard/status.ts";
import type { Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { eventsOf, screenOf } from "../screen.ts";
import { print, printJson } from "../terminal.ts";

/** `status`: the exit code tells the health. */
export async function status(invocation: Invocation): Promise<Outcome> {
  const waitMs = invocation.has("wait") ? invocation.timeoutMs(60) : 0;
  const found = await new Remote(invocation).until(isHealthy, waitMs);
  if (invocation.has("json")) printJson(found);
  else print([...screenOf(found), ...eventsOf(found, 5)]);
  if (isHealthy(found)) return "done";
  return found.health.status === "degraded" ? "degraded" : "critical";
}

function isHealthy({ health }: Status): boolean {
  return health.status === "healthy";
}
