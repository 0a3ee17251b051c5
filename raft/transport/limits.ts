/** Transport limits. Times are in milliseconds and sizes in bytes. */
export interface RaftTransportLimits {
  /**
   * The timeout for opening a stream, including the handshake. The dialling node counts at most
   * 50 ms for each turn of its event loop.
   *
   * @default {2000}
   */
  readonly openTimeoutMs?: number;
  /** Maximum bytes queued for one member's control stream. @default {4194304} */
  readonly maxControlBytes?: number;
  /** Maximum bytes queued for one member's append stream. @default {67108864} */
  readonly maxAppendBytes?: number;
  /** The maximum time a write may block before its stream is aborted. @default {5000} */
  readonly writeTimeoutMs?: number;
  /** The initial reconnect backoff, which doubles up to {@link maxBackoffMs}. @default {50} */
  readonly minBackoffMs?: number;
  /** The maximum reconnect backoff. @default {1000} */
  readonly maxBackoffMs?: number;
  /** The rate limit of each snapshot transfer; at least 65536, one chunk. @default {67108864} */
  readonly maxSnapshotBytesPerSecond?: number;
  /** The idle timeout of a snapshot transfer. @default {10000} */
  readonly snapshotSilenceTimeoutMs?: number;
  /** The timeout for the receiver to make a snapshot durable. @default {120000} */
  readonly snapshotInstallTimeoutMs?: number;
  /** Maximum inbound streams, in addition to three for each other member. @default {192} */
  readonly maxStreams?: number;
  /** The maximum payload size of a received entry. @default {67108864} */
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
