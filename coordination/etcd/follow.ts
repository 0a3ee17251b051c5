/**
 * The state of a cluster for a program that is no member. It only reads.
 *
 * @module
 */
import type { KeyValue } from "./client/key_value.ts";
import { Mirror } from "./client/mirror.ts";
import { systemClock } from "../../kit/clock.ts";
import type { State } from "../core/state.ts";
import { DocumentReader, type Keys, sharing, type Stored, textOf } from "./document.ts";

/** Options of {@link follow}. */
export interface FollowOptions {
  readonly clusterName: string;
  readonly signal: AbortSignal;
  /** Told of the state now, after each change, and after a failure is over. After a restore of etcd it is an older one for a moment. */
  readonly changed: (state: State) => void;
  /** etcd is away, refuses, or has no such cluster. It is tried again. */
  readonly failed: (error: Error) => void;
}

/** Resolves when `signal` aborts. */
export async function follow(
  { etcd, keys, leaseMs }: {
    readonly etcd: KeyValue;
    readonly keys: Keys;
    readonly leaseMs: number;
  },
  { signal, changed, failed }: FollowOptions,
): Promise<void> {
  if (signal.aborted) return;
  const reader = new DocumentReader(keys);
  let told: Stored | undefined;
  let state: State | undefined;
  const mirror = new Mirror({
    etcd,
    clock: systemClock(),
    prefix: keys.prefix,
    pulseKey: keys.controller,
    quietMs: leaseMs / 4,
    heard: () => {
      const stored = reader.read(mirror.entries);
      if (stored === told) return;
      told = stored;
      if (typeof stored === "string") failed(new Error(textOf(stored, keys)));
      else changed(state = sharing(stored.state, state));
    },
    failed: (error) => {
      told = undefined;
      failed(error);
    },
  });
  signal.addEventListener("abort", () => mirror.close(), { once: true });
  await mirror.run();
}
