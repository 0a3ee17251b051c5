/**
 * The engine's side of the facade's operations that are more than a command.
 *
 * @module
 */
import type { Endpoint } from "../coordination/engine.ts";
import type { Strategy } from "../coordination/strategy.ts";
import type { Backups } from "./backup/backups.ts";
import type { BackupOptions } from "./backup/types.ts";

type OnProgress = BackupOptions["onProgress"];
type Settings = Pick<BackupOptions, "signal">;

/** The methods of {@link ADMIN}. `Cluster` documents them. */
export interface Admin {
  backup(onProgress: OnProgress, settings: Settings): AsyncGenerator<Uint8Array>;
  restore(
    read: () => Promise<Uint8Array | undefined>,
    onProgress: OnProgress,
    settings: Settings,
  ): Promise<void>;
  cancelRestore(settings: Settings): Promise<void>;
  recover(): Promise<void>;
}

export const ADMIN: Endpoint<Admin> = {
  name: "admin",
  methods: { backup: "stream", restore: "request", cancelRestore: "request", recover: "request" },
};

export function adminOf(
  { backups, strategy }: { readonly backups: Backups; readonly strategy: Strategy },
): Admin {
  return {
    backup: (onProgress, { signal }) => backups.chunks({ onProgress, signal }),
    restore: (read, onProgress, { signal }) => backups.load(read, { onProgress, signal }),
    cancelRestore: ({ signal }) => backups.cancelRestore(signal),
    recover: () => strategy.recover(),
  };
}
