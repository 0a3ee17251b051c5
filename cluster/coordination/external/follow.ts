/**
 * Read-only access to the cluster state, for clients.
 *
 * @module
 */
import type { KeyValue } from "./key_value.ts";
import { systemClock } from "../../../kit/clock.ts";
import type { State } from "../core/state.ts";
import { DocumentReader, type Keys, shareUnchanged, type Stored, textOf } from "./document.ts";
import { timingOf } from "../core/timing.ts";

/** Options of {@link follow}. */
export interface FollowOptions {
  readonly clusterName: string;
  readonly signal: AbortSignal;
  /**
   * Called initially, after each change and after an outage. After a restore the state is
   * briefly an older one.
   */
  readonly changed: (state: State) => void;
  /** Called when the service is unavailable, denies access or has no such cluster. A retry follows. */
  readonly failed: (error: Error) => void;
}

/** Resolves when `signal` aborts. */
export async function follow(
  { keyValue, keys, leaseMs }: {
    readonly keyValue: KeyValue;
    readonly keys: Keys;
    readonly leaseMs: number;
  },
  { signal, changed, failed }: FollowOptions,
): Promise<void> {
  if (signal.aborted) return;
  const reader = new DocumentReader(keys);
  let reported: Stored | undefined;
  let state: State | undefined;
  const mirror = keyValue.mirror({
    clock: systemClock(),
    prefix: keys.prefix,
    heartbeatKey: keys.controller,
    quietMs: timingOf(leaseMs).renewalMs,
    onUpdate: () => {
      const stored = reader.read(mirror.entries);
      if (stored === reported) return;
      reported = stored;
      if (typeof stored === "string") failed(new Error(textOf(stored, keys, keyValue.service)));
      else changed(state = shareUnchanged(stored.state, state));
    },
    failed: (error) => {
      reported = undefined;
      failed(error);
    },
  });
  signal.addEventListener("abort", () => mirror.close(), { once: true });
  await mirror.run();
}
