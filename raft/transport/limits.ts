/** Transport limits. Times are in milliseconds and sizes in bytes. */
export interface RaftTransportLimits {
  /** The timeout for opening a stream, including the handshake. @default {2000} */
  readonly openTimeoutMs?: number;
  /** Bytes that wait for the control stream of one member. @default {4194304} */
  readonly maxControlBytes?: number;
  /** Bytes that wait for the append stream of one member. @default {67108864} */
  readonly maxAppendBytes?: number;
  /** The maximum time a write may block before its stream is aborted. @default {5000} */
  readonly writeTimeoutMs?: number;
  /** Pause after a failure to reach a member; it doubles up to {@link maxBackoffMs}. @default {50} */
  readonly minBackoffMs?: number;
  /** Longest such pause. @default {1000} */
  readonly maxBackoffMs?: number;
  /** The rate limit of each snapshot transfer; at least 65536, one chunk. @default {67108864} */
  readonly maxSnapshotBytesPerSecond?: number;
  /** The idle timeout of a snapshot transfer. @default {10000} */
  readonly snapshotSilenceTimeoutMs?: number;
  /** The timeout for the receiver to make a snapshot durable. @default {120000} */
  readonly snapshotInstallTimeoutMs?: number;
  /** Accepted streams open at a time, beside three for each other member of the group. @default {192} */
  readonly maxStreams?: number;
  /** Longest data of an entry accepted. @default {67108864} */
  readonly maxEntryBytes?: number;
}

/** The defaults of {@link RaftTransportLimits}. */
export const defaultTransportLimits: Required<RaftTransportLimits> = {
  openTimeoutMs: 2_000,
  maxControlBytes: 4 * 1024 * 1024,
  maxAppendBytes: 64 * 1024 * 1024,
  writeTimeoutMs: 5_000,
  minBackoffMs: 50,
  maxBackoffMs: 1_000,
  maxSnapshotBytesPerSecond: 64 * 1024 * 1024,
  snapshotSilenceTimeoutMs: 10_000,
  snapshotInstallTimeoutMs: 120_000,
  maxStreams: 192,
  maxEntryBytes: 64 * 1024 * 1024,
};
