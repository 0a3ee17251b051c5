/**
 * Links the workers of a client to the leaders. A client has no session that could cover its claims, so
 * each claim has a lease. Any member relays the requests, and a change of member loses no claim.
 *
 * @module
 */
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import type { ServiceClient } from "../../../member/client_service.ts";
import { encodeCommand } from "../core/commands.ts";
import type { QueueClientRequest } from "../protocol.ts";
import { WatchBatches } from "../worker/watch_batches.ts";
import type { WorkerCommand } from "../worker/worker_host.ts";
import type { LinkFactory } from "../worker/workers.ts";
import { CommandOrder } from "./command_order.ts";
import { Heartbeats, type HeartbeatsOptions } from "./heartbeats.ts";
import { clientPoliciesOf } from "./policies.ts";

const MIN_TIMEOUT_MS = 1_000;
const MAX_TIMEOUT_MS = 10_000;
/** A member retries a write for at most this long. */
const LATE_CLAIM_MS = 60_000;

/** Returns the factory of a client's links, which share their heartbeats and watches. */
export function leaseLinks(client: ServiceClient<QueueClientRequest>): LinkFactory {
  const { leases, environment: { clock, defer, logger, random } } = client;
  const send: HeartbeatsOptions["send"] = async (request) => {
    const relay = () => leases.request({ type: "worker", request }, { timeoutMs: MAX_TIMEOUT_MS });
    // A worker claims nothing before its first heartbeat, so that waits for the queue's policy.
    const sent = request.kind === "heartbeat"
      ? clientPoliciesOf(client).whenInForce(request.queue, {}, relay)
      : relay();
    return (await sent).value;
  };
  const commands = new CommandOrder(client.order.id);
  const sendCommand = (partition: number, command: WorkerCommand, timeoutMs: number) =>
    commands.run(partition, command, async (order, oldest) => {
      const text = encodeCommand(command);
      const own = command.type === "claim"
        ? clientPoliciesOf(client).all.get(command.queue)
        : undefined;
      const declared = own?.version ? [own.policy, own.version] as const : undefined;
      const request = { kind: "command", partition, text, oldest, declared } as const;
      // A claim whose response is lost is cancelled instead.
      const options = { timeoutMs, isSentOnce: command.type === "claim" };
      return (await leases.request({ type: "worker", request, order }, options)).value;
    });
  const heartbeats = new Heartbeats({ clock, logger, send });
  const { watch } = new WatchBatches(
    (request) => send({ kind: "watch", ...request }).then(JSON.parse).catch(() => null),
    defer,
    (what, error) => logger.error(`${what} failed`, { error }),
  );

  return ({ queue, stalledAfterMs }) => {
    const session = MIN_CLIENT_SESSION + Math.floor(random() * MIN_CLIENT_SESSION);
    // A quarter of the lease leaves time to try other members before it ends.
    const timeoutMs = Math.max(
      MIN_TIMEOUT_MS,
      Math.min(Math.ceil(stalledAfterMs / 4), MAX_TIMEOUT_MS),
    );
    const fail = (error: unknown): void =>
      logger.error("a worker failed: restart it, and report this error", { queue, error });
    let leaders: readonly number[] = [];
    let lastClaimId = 0;
    return {
      canClaim: true,
      sessionLeaseMs: Infinity,
      lateClaimMs: LATE_CLAIM_MS,
      get leaders() {
        return leaders;
      },
      fail,
      open(signal, changed) {
        const received = (latest: readonly number[]): void => {
          if (latest === leaders) return;
          leaders = latest;
          changed();
        };
        signal.addEventListener("abort", () => {
          send({ kind: "leave", queue, session }).catch(() => {});
        });
        heartbeats.keepAlive({ identity: { queue, session }, signal, received }).catch(fail);
      },
      nextClaim: () => ({ session, id: ++lastClaimId }),
      // The relaying member counts only the reports that come alone.
      canReportInClaim: () => false,
      coverOf: () => 0,
      watch,
      send: (partition, command) => sendCommand(partition, command, timeoutMs),
    };
  };
}
