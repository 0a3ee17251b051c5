/**
 * The transport interface, its HTTP and in-memory implementations, and fault injection.
 *
 * @module
 */
export { certificateFiles, type CertificateFilesOptions } from "./tls/certificate_files.ts";
export { faulty, type FaultyOptions } from "./faulty.ts";
export { encodeFrame, FrameReader, type FrameReaderOptions } from "./frame.ts";
export { type Hono, http2, type Http2Transport } from "./http2.ts";
export type { ClientTlsOptions, Http2Options, TlsCredentials } from "./http2.ts";
export {
  listen,
  type Listener,
  type ListenOptions,
  type ServerTlsOptions,
  type ShutdownOptions,
} from "./server/listen.ts";
export { memoryNetwork } from "./memory/memory.ts";
export type { MemoryNetwork, MemoryTransportOptions } from "./memory/memory.ts";
export { type SharedTransport, shareTransport } from "./shared.ts";
export { ConnResetError, UnreachableError } from "./transport.ts";
export type {
  Conn,
  DialOptions,
  SendOptions,
  Transport,
  TransportHandlers,
  TransportStats,
  UnreachableErrorOptions,
} from "./transport.ts";
