/**
 * The stream between the command line and a member, which has passed the members' handshake. The
 * client starts with a request. The backup's bytes then flow one way, and progress and the outcome
 * to the client.
 *
 * @module
 */
import type { BackupProgress } from "./types.ts";

/** The name of its protocol. */
export const BACKUP_PROTOCOL = "backup";

/** Bytes of a backup, or a control message. */
export type Message =
  | Uint8Array
  | { readonly type: "backup" | "restore" | "cancel" | "end" }
  | { readonly type: "progress" } & BackupProgress
  | { readonly type: "error"; readonly reason: string; readonly message: string };
