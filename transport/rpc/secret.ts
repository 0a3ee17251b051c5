/**
 * Authenticates and encrypts streams with a shared secret.
 *
 * @module
 */
import { generatedSecretHint } from "../../kit/files/private_directory.ts";
import type { Encryption } from "../../kit/secrets.ts";
import {
  ACCEPTED,
  CHALLENGE,
  HandshakeStream,
  NEEDS_SECRET,
  NO_SECRET,
  NONCE_BYTES,
  OLD_HANDSHAKE,
  SECRET,
  UNEXPECTED_SECRET,
  WRONG_SECRET,
} from "../secure/handshake_stream.ts";
import { deriveKey } from "../secure/keys.ts";
import {
  acceptNoise,
  dialNoise,
  isOffer,
  newOffer,
  type NoiseSettings,
  type Outcome,
} from "../secure/noise_handshake.ts";
import { routeGuardOf } from "../secure/route_guard.ts";
import { SealedConn } from "../secure/sealed_conn.ts";
import { type Conn, type DialOptions, type Transport, UnreachableError } from "../transport.ts";

const REASONS: ReadonlyMap<number, string> = new Map([
  [NEEDS_SECRET, "needs the cluster's secret: give it as 'secret' or CK_SECRET"],
  [UNEXPECTED_SECRET, "belongs to a cluster without a secret"],
  [WRONG_SECRET, "has another secret"],
  [OLD_HANDSHAKE, "runs a release before 0.4.0: upgrade @ck/cluster on it to 0.9.0 first"],
]);

/**
 * `opening` precedes the dialler's nonce; `shareTransport()` recognizes Raft by its first byte.
 * `maxPending` is below the transport's limit on connections, which strangers thus cannot exhaust.
 */
const PROTOCOLS = {
  cluster: { opening: [SECRET], maxPending: 1_024 },
  gossip: { opening: [SECRET], maxPending: 128 },
  raft: { opening: [0xce, SECRET], maxPending: 64 },
};

/** The peer rejected this member's secret, or failed to authenticate. */
export class SecretError extends UnreachableError {}

/** The peer has answered with the former HMAC handshake, which this release does not speak. */
export class OldHandshakeError extends SecretError {}

/** Options of {@link secured}. */
export interface SecuredOptions {
  /** The primary secret, which this end proves when it dials. */
  readonly secret: string | undefined;
  /** Other secrets that a peer may prove. */
  readonly acceptedSecrets?: readonly string[];
  /** @default {"required"} */
  readonly encryption?: Encryption | undefined;
  /** @default {"cluster"} */
  readonly protocol?: keyof typeof PROTOCOLS;
  /** Whether this end is never dialled, and so need not know the peer's primary secret. @default {false} */
  readonly isClient?: boolean;
  /** Called with a log message for a refused peer; not for a handshake that is interrupted. */
  readonly refused: (from: string, message: string) => void;
  /** Called for each peer that dials with the former HMAC handshake. */
  readonly onOldHandshake?: (from: string) => void;
  /** Receives the packets, which are not authenticated. @default {undefined} they are dropped */
  readonly onPacket?: (bytes: Uint8Array, from: string) => void;
}

/** A transport of authenticated streams. It sends no packets. */
export interface SecuredTransport extends Transport {
  /** The open streams that neither Noise nor TLS encrypts. */
  readonly unencryptedConnections: number;
}

interface Settings extends NoiseSettings {
  readonly opening: readonly number[];
}

/** Connects only members that accept each other's primary secret, or that both have none. */
export function secured(transport: Transport, options: SecuredOptions): SecuredTransport {
  const { secret, protocol = "cluster", refused, onPacket = () => {} } = options;
  const { opening, maxPending } = PROTOCOLS[protocol];
  const secrets = secret === undefined ? [] : [secret, ...options.acceptedSecrets ?? []];
  const guard = routeGuardOf(transport);
  if (guard !== undefined && secret !== undefined) guard.hasSecret = true;
  const settings: Settings = {
    opening,
    keys: secrets.map((one) => deriveKey(one, protocol)),
    encryption: options.encryption ?? "required",
    hasTls: guard?.hasVerifiedTls ?? false,
    isClient: options.isClient ?? false,
  };
  const pending = new Set<Conn>();
  let unencryptedConnections = 0;

  function established(stream: HandshakeStream, { protection }: Outcome, signal?: AbortSignal) {
    if (protection === "tls") return stream.rest();
    if (protection !== undefined) return new SealedConn(stream.rest(), protection);
    let isOpen = true;
    const onDone = () => {
      if (isOpen) unencryptedConnections--;
      isOpen = false;
      signal?.removeEventListener("abort", onDone);
    };
    unencryptedConnections++;
    signal?.addEventListener("abort", onDone);
    return stream.rest(onDone);
  }

  async function accept(conn: Conn, handle: (conn: Conn) => void): Promise<void> {
    // Refusing the newest instead would let idle strangers lock the members out.
    if (pending.add(conn).size > maxPending) {
      const [oldest] = pending;
      pending.delete(oldest!);
      oldest!.abort(new Error("Too many handshakes are pending"));
    }
    const stream = new HandshakeStream(conn);
    let outcome: Outcome;
    try {
      outcome = await acceptHandshake(stream, settings);
      if (outcome.status !== ACCEPTED) {
        refused(conn.remoteAddr, refusalMessage(outcome.status));
        if (outcome.status === OLD_HANDSHAKE) options.onOldHandshake?.(conn.remoteAddr);
        await conn.write(Uint8Array.of(outcome.status));
        // The peer ends the stream once it has the status. After close(), it could send on and on.
        // Its nonce may still be unread.
        await stream.take(NONCE_BYTES + 1).catch(() => {});
        return conn.abort();
      }
    } finally {
      pending.delete(conn);
    }
    return handle(established(stream, outcome));
  }

  async function dial(to: string, dialOptions?: DialOptions): Promise<Conn> {
    const conn = await transport.dial(to, dialOptions);
    const stream = new HandshakeStream(conn);
    try {
      const outcome = await dialHandshake(stream, settings);
      if (outcome.status === ACCEPTED) return established(stream, outcome, dialOptions?.signal);
      const reason = REASONS.get(outcome.status) ??
        (protocol === "cluster" ? "is not a cluster member" : "has no secret");
      throw new (outcome.status === OLD_HANDSHAKE ? OldHandshakeError : SecretError)(
        to,
        `${to} ${reason}${generatedSecretHint(to)}`,
      );
    } catch (cause) {
      conn.abort(cause);
      if (cause instanceof UnreachableError) throw cause;
      const hint = protocol === "cluster" ? "" : ", as a node without a secret does";
      const message = `${to} ended the stream during the handshake${hint}`;
      throw new UnreachableError(to, message, { cause });
    }
  }

  return {
    get stats() {
      return transport.stats;
    },
    get unencryptedConnections() {
      return unencryptedConnections;
    },
    serve: (handlers) =>
      transport.serve({
        packet: onPacket,
        connection: (conn) => accept(conn, (conn) => handlers.connection(conn)),
      }),
    send: () => {},
    dial,
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}

async function dialHandshake(stream: HandshakeStream, settings: Settings): Promise<Outcome> {
  const { keys, opening } = settings;
  if (keys.length === 0) {
    await stream.conn.write(Uint8Array.of(NO_SECRET));
    return withoutNoise((await stream.take(1))[0]!, settings);
  }
  const offer = newOffer();
  await stream.conn.write(Uint8Array.of(...opening, ...offer));
  const status = (await stream.take(1))[0]!;
  if (status === CHALLENGE) return await dialNoise(stream, settings, offer);
  return { status: status === ACCEPTED ? OLD_HANDSHAKE : status };
}

/** The caller sends a refusal. */
async function acceptHandshake(stream: HandshakeStream, settings: Settings): Promise<Outcome> {
  const { keys, opening } = settings;
  const first = await stream.take(opening.length);
  const hasSecret = opening.every((byte, at) => first[at] === byte);
  if (keys.length === 0) {
    if (hasSecret) return { status: UNEXPECTED_SECRET };
    if (first[0] !== NO_SECRET) throw new Error("The peer is not a cluster member");
    await stream.conn.write(Uint8Array.of(ACCEPTED));
    return withoutNoise(ACCEPTED, settings);
  }
  if (!hasSecret) return { status: NEEDS_SECRET };
  const nonce = await stream.take(NONCE_BYTES);
  return isOffer(nonce) ? await acceptNoise(stream, settings, nonce) : { status: OLD_HANDSHAKE };
}

function withoutNoise(status: number, { hasTls }: Settings): Outcome {
  return { status, protection: hasTls ? "tls" : undefined };
}

function refusalMessage(status: number): string {
  return status === OLD_HANDSHAKE
    ? `refused a peer that ${REASONS.get(status)}`
    : "refused a stream without the cluster's secret";
}
