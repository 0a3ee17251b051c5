import { backendOf } from "../../coordination/coordination.ts";
import { detached } from "../../../kit/context.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { Gateway } from "./gateway/gateway.ts";
import type { Kind } from "./kind.ts";
import { DRAIN_TIMEOUT_MS, TICK_MS } from "./limits.ts";
import { memoryOf, Owner } from "./owner/owner.ts";
import { HighestSequences } from "../../../kit/pure/request_order.ts";
import { refuseLateCalls } from "./wire/late_calls.ts";
import { type Link, LocalLink } from "./wire/link.ts";
import { serveLinks } from "./wire/pipe_link.ts";
import type { MemberEngine } from "../../member/runtime_context.ts";
import { type LiveObjects, OBJECT_QUERIES } from "./engine/queries.ts";
import { callForClient } from "./gateway/client_call.ts";

const DRAIN_POLL_MS = 5;

/** The objects of one running member, which is a gateway for all keys and the owner of some. */
export class Host {
  readonly gateway: Gateway;
  readonly owner: Owner;
  readonly #context: MemberEngine;
  #cancelTick: () => void = () => {};
  #hasWarned = false;

  constructor(context: MemberEngine) {
    const { watchers, drains } = context;
    this.#context = context;
    this.owner = new Owner(context);
    const clients = new HighestSequences();
    const accept = (link: Link): void => {
      this.owner.accept(link);
      refuseLateCalls(link, clients);
    };
    const connect = serveLinks(context, accept);
    this.gateway = new Gateway(context, () => memoryOf(context), (addr) => {
      if (addr !== undefined) return connect(addr);
      const link = new LocalLink(context);
      accept(link.other);
      return link;
    });
    const { kinds, of, forgetAlarms } = liveObjectsOf(this.owner);
    context.connect(OBJECT_QUERIES).serve(
      (partitions) => this.gateway.partitionsWithSockets(partitions),
      (request, partition) => callForClient(this.gateway, partition, request),
      kinds,
      of,
      forgetAlarms,
    ).catch(() => {}); // the engine has ended
    this.#joinShutdown();
    drains.add((signal) => this.#drain(signal));
    detached(() => this.#tick());
    watchers.subscribe(() => {
      this.gateway.update();
      this.#closeSocketsIfDraining();
    }, () => this.#close());
  }

  declare(kind: Kind): void {
    this.owner.pools.declare(kind);
    const { coordination, logger, monitor } = this.#context;
    monitor.declareKind(kind.name);
    const { durable, persists, simulatedHost } = backendOf(coordination)!;
    if (!kind.storage || durable || persists || simulatedHost !== undefined || this.#hasWarned) {
      return;
    }
    this.#hasWarned = true;
    logger.warn(
      `the data of objects is only in memory: to keep it through a crash of all members, give each a directory, as in ${coordination.name}({ dir })`,
      { kind: kind.name },
    );
  }

  #tick(): void {
    const { clock } = this.#context;
    this.#cancelTick = clock.setTimer(TICK_MS, () => {
      this.#tick();
      this.#closeSocketsIfDraining();
      this.gateway.tick(clock.now());
      this.owner.tick(clock.now());
    });
  }

  /** A server that drains waits for its WebSockets, or closes them with another code. */
  #closeSocketsIfDraining(): void {
    if (this.#context.isShutdownPending) this.gateway.closeSockets();
  }

  /** Keeps the partitions that no member took over open for the calls of running handlers. */
  #joinShutdown(): void {
    const { gateway, owner } = this;
    const { shutdown } = this.#context;
    let busyPartitions = 0;
    shutdown.add("closeFrames", { isRunning: () => gateway.closing.isAwaited });
    shutdown.add("quiet", {
      stop: () => {
        busyPartitions = owner.ownedPartitions.size;
        owner.ownedPartitions.forEach(({ hold }) =>
          hold.whenQuiet("shutdown", () => busyPartitions--)
        );
      },
      isRunning: () => busyPartitions > 0,
    });
    const stop = () => {
      gateway.isDraining = true;
      const partitions = [...owner.ownedPartitions.values()];
      for (const owned of partitions) owned.retain();
      shutdown.add("objects", { stop: () => partitions.forEach((owned) => owned.release()) });
    };
    shutdown.add("handlers", { stop, isRunning: () => owner.isBusy });
  }

  /** Runs after handoff: completes the requests in flight, then stops the remaining objects. */
  async #drain(signal: AbortSignal): Promise<void> {
    const { gateway, owner } = this;
    const { clock, shutdown } = this.#context;
    const waitWhile = async (isBusy: () => boolean) => {
      do {
        gateway.closeSockets();
        await pause(clock, DRAIN_POLL_MS);
      } while (isBusy() && !signal.aborted);
    };
    gateway.isDraining = true;
    const isResponding = () =>
      owner.gateways.values().some(({ activeFetches }) => activeFetches.size > 0);
    // A stream may never end, so the timeout counts from the last response, within the shutdown's time.
    let untilMs = clock.now() + DRAIN_TIMEOUT_MS;
    const latestMs = Math.max(untilMs, shutdown.deadlineMs - DRAIN_TIMEOUT_MS);
    await waitWhile(() => {
      if (gateway.awaitsResponse) untilMs = Math.min(clock.now() + DRAIN_TIMEOUT_MS, latestMs);
      return clock.now() < untilMs && (gateway.isBusy || isResponding());
    });
    owner.leave();
    await waitWhile(() => owner.ownedPartitions.size > 0 || gateway.closing.isAwaited);
  }

  #close(): void {
    this.#cancelTick();
    this.owner.close();
    this.gateway.close();
  }
}

function liveObjectsOf({ pools, ownedPartitions, services }: Owner): Omit<LiveObjects, "call"> {
  return {
    async forgetAlarms(kind) {
      for (const { alarms } of [...ownedPartitions.values()]) {
        await services.loads.run(alarms.forget(kind), () => pools.get(kind) === undefined);
      }
    },
    kinds: () =>
      [...pools.values()].map(({ kind, live, events }) => ({
        name: kind.name,
        members: 1,
        live,
        events,
      })),
    of: (name) =>
      [...ownedPartitions.values()].flatMap(({ slots }) => slots)
        .flatMap(({ kind, key, activation, sockets }) =>
          kind === name && activation
            ? { key, events: activation.events, sockets: sockets?.size ?? 0 }
            : []
        ),
  };
}
