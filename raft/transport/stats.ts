/** Transport counters since startup, and gauges. */
export interface RaftTransportStats {
  /** Frames written to streams. */
  readonly framesSent: number;
  /** Frame bytes written to streams. */
  readonly bytesSent: number;
  /** Frames dropped because the queue was full or the stream was unavailable or failed. */
  readonly framesDropped: number;
  /** Streams opened to members. */
  readonly streamsOpened: number;
  /** Streams that broke, or could not be opened. */
  readonly streamsFailed: number;
  /** Frames received. */
  readonly framesReceived: number;
  /** Received appends dropped because of the local write backlog. */
  readonly appendsDropped: number;
  /** Bytes of snapshots sent. */
  readonly snapshotBytesSent: number;
  /** Bytes of snapshots received. */
  readonly snapshotBytesReceived: number;
  /** Bytes queued across all peers. */
  readonly queuedBytes: number;
  /** Open inbound streams. */
  readonly streamsAccepted: number;
}
