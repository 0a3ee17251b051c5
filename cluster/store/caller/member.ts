import type { MemberContext } from "../../coordination/member_context.ts";
import type { DataPlane } from "../server/data_plane.ts";
import type { StoreCaller } from "./store_caller.ts";
import type { Caller, Engine } from "../../coordination/engine.ts";

/** A running member, with both sides of its data plane. */
export interface StoreContext extends MemberContext {
  readonly data: DataPlane;
  readonly requests: StoreCaller;
}

/** The part of {@link StoreContext} that sends operations. A client has it too, without replicas. */
export interface RequestContext
  extends Pick<Caller, "clock" | "defer" | "local" | "pacer" | "components" | "state"> {
  readonly data: Pick<DataPlane, "stats"> & Partial<Pick<DataPlane, "localReads">>;
  readonly requests: StoreCaller;
}

/** What a handle needs of its client, or of its member, which may not have started yet. */
export interface StoreHost<Context extends Caller = Engine> {
  /** @throws {Error} Before the start and after `close()`. */
  readonly running: (action: string) => Context;
  readonly onStart: (listener: (context: Caller) => void) => void;
  readonly partition: (key: string) => number;
  /** Lets virtual time pass while a promise is pending. */
  readonly waiting: <T>(promise: Promise<T>) => Promise<T>;
  /** Set if user code gets the results. Those for clients and operators wait for no handler. */
  readonly isPaced?: boolean;
}

/** The promise that the caller of a handle gets. */
export function delivered<T>(
  host: Pick<StoreHost, "waiting" | "isPaced">,
  context: Pick<Engine, "pacer">,
  result: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  return host.waiting(host.isPaced ? context.pacer.pace(result, signal) : result);
}
