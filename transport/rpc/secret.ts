/**
 * Mutual challenge-response authentication of streams with the cluster's secret.
 *
 * The client starts with {@link NO_SECRET}, or with {@link SECRET} and 16 random bytes. The server responds {@link ACCEPTED}, with a secret followed by
 * 16 random bytes of its own and a proof: HMAC-SHA-256 of its role and both nonces. The client then sends its proof. Any other status is a refusal.
 *
 * Each end proves its primary secret, and accepts a proof of any of its secrets. If the primaries differ, the server confirms the client's proof with
 * another {@link ACCEPTED}, so that a refusal reaches the caller of `dial`. A peer with one secret never gets that far, and sees nothing new.
 *
 * @module
 */
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { PrefixedConn } from "../protocols/prefixed_conn.ts";
import {
  type Conn,
  type DialOptions,
  type Transport,
  type TransportHandlers,
  UnreachableError,
} from "../../transport/transport.ts";

const NO_SECRET = 0xd0;
const SECRET = 0xd1;
const ACCEPTED = 0;
const NEEDS_SECRET = 2;
const UNEXPECTED_SECRET = 3;
const WRONG_SECRET = 4;

const NONCE_BYTES = 16;
const PROOF_BYTES = 32;
/** The timeout of each handshake step. */
const TIMEOUT_MS = 5_000;

const REASONS: ReadonlyMap<number | undefined, string> = new Map([
  [NEEDS_SECRET, "needs the cluster's secret: give it as 'secret' or CLUSTER_SECRET"],
  [UNEXPECTED_SECRET, "belongs to a cluster without a secret"],
  [WRONG_SECRET, "has another secret"],
]);

/** The peer rejected this member's secret, or failed to authenticate. */
export class SecretError extends UnreachableError {}

/** Options of {@link secured}. */
export interface SecuredOptions {
  /** The primary secret, which this end proves. */
  readonly secret: string | undefined;
  /** Other secrets that a peer may prove. */
  readonly acceptedSecrets?: readonly string[];
  /** Fills bytes with cryptographically secure random numbers. @default {crypto.getRandomValues} */
  readonly fill?: (bytes: Uint8Array<ArrayBuffer>) => void;
  /** Called for a peer with a missing or wrong secret; not for a handshake that is interrupted. */
  readonly refused: (from: string) => void;
}

/** A transport that connects only peers that accept each other's primary secret, or that both have none. */
export function secured(transport: Transport, options: SecuredOptions): Transport {
  const { secret, refused, fill = (bytes) => void crypto.getRandomValues(bytes) } = options;
  const keys = (secret === undefined ? [] : [secret, ...options.acceptedSecrets ?? []])
    .map((one) => new TextEncoder().encode(one));
  const nonce = () => {
    const bytes = new Uint8Array(NONCE_BYTES);
    fill(bytes);
    return bytes;
  };
  return {
    get stats() {
      return transport.stats;
    },
    serve: (handlers: TransportHandlers) =>
      transport.serve({
        packet: () => {}, // packets are not authenticated, and members send none
        connection: async (conn) => {
          const reader = new Reader(conn);
          const status = await serverHandshake(reader, keys, nonce);
          if (status !== ACCEPTED) {
            refused(conn.remoteAddr);
            await conn.write(Uint8Array.of(status));
            return await conn.close();
          }
          return handlers.connection(reader.rest());
        },
      }),
    send: () => {},
    dial: async (to: string, dialOptions?: DialOptions) => {
      const conn = await transport.dial(to, dialOptions);
      const reader = new Reader(conn);
      try {
        const status = await clientHandshake(reader, keys, nonce);
        if (status === ACCEPTED) return reader.rest();
        throw new SecretError(to, `${to} ${REASONS.get(status) ?? "is not a cluster member"}`);
      } catch (error) {
        conn.abort(error);
        if (error instanceof UnreachableError) throw error;
        throw new UnreachableError(to, `${to} ended the stream during the handshake`, {
          cause: error,
        });
      }
    },
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}

type Nonce = () => Uint8Array<ArrayBuffer>;

/** @returns The server's status, or `WRONG_SECRET` if its proof is invalid. */
async function clientHandshake(
  reader: Reader,
  keys: readonly Uint8Array[],
  nonce: Nonce,
): Promise<number> {
  const { conn } = reader;
  const [key] = keys;
  if (key === undefined) {
    await conn.write(Uint8Array.of(NO_SECRET));
    return (await reader.take(1))[0]!;
  }
  const own = nonce();
  await conn.write(Uint8Array.of(SECRET, ...own));
  const [status] = await reader.take(1);
  if (status !== ACCEPTED) return status!;
  const other = await reader.take(NONCE_BYTES);
  const given = await reader.take(PROOF_BYTES);
  const proven = keys.findIndex((one) => equal(given, proof(one, "accepts", own, other)));
  if (proven < 0) {
    // A blank proof reveals nothing, and lets the other end tell a wrong secret from a peer that shuts down.
    await conn.write(new Uint8Array(PROOF_BYTES)).then(() => reader.take(1)).catch(() => {});
    return WRONG_SECRET;
  }
  await conn.write(proof(key, "dials", own, other));
  return proven === 0 ? ACCEPTED : (await reader.take(1))[0]!;
}

/** @returns The status. The caller sends a refusal. */
async function serverHandshake(
  reader: Reader,
  keys: readonly Uint8Array[],
  nonce: Nonce,
): Promise<number> {
  const { conn } = reader;
  const [key] = keys;
  const [kind] = await reader.take(1);
  if (kind !== NO_SECRET && kind !== SECRET) throw new Error("The peer is not a cluster member");
  if (key === undefined) {
    if (kind === SECRET) return UNEXPECTED_SECRET;
    await conn.write(Uint8Array.of(ACCEPTED));
    return ACCEPTED;
  }
  if (kind === NO_SECRET) return NEEDS_SECRET;
  const other = await reader.take(NONCE_BYTES);
  const own = nonce();
  await conn.write(Uint8Array.of(ACCEPTED, ...own, ...proof(key, "accepts", other, own)));
  const given = await reader.take(PROOF_BYTES);
  const proven = keys.findIndex((one) => equal(given, proof(one, "dials", other, own)));
  if (proven < 0) return WRONG_SECRET;
  if (proven > 0) await conn.write(Uint8Array.of(ACCEPTED));
  return ACCEPTED;
}

function proof(
  key: Uint8Array,
  role: "accepts" | "dials",
  dialler: Uint8Array,
  other: Uint8Array,
): Uint8Array {
  const digest = nodeCrypto().createHmac("sha256", key).update(role).update(dialler).update(other);
  return Uint8Array.from(digest.digest());
}

/** Compares in constant time. */
function equal(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < b.length; i++) difference |= (a[i] ?? 0) ^ b[i]!;
  return difference === 0;
}

/** Reads exact numbers of bytes, and keeps the surplus for the stream. */
class Reader {
  readonly conn: Conn;
  #bytes: Uint8Array = new Uint8Array();

  constructor(conn: Conn) {
    this.conn = conn;
  }

  async take(count: number): Promise<Uint8Array> {
    this.conn.setReadDeadline(TIMEOUT_MS);
    while (this.#bytes.length < count) {
      const more = await this.conn.read();
      if (more === undefined) throw new Error("The stream ended during the handshake");
      const all = new Uint8Array(this.#bytes.length + more.length);
      all.set(this.#bytes);
      all.set(more, this.#bytes.length);
      this.#bytes = all;
    }
    this.conn.setReadDeadline(undefined);
    const taken = this.#bytes.subarray(0, count);
    this.#bytes = this.#bytes.subarray(count);
    return taken;
  }

  /** The stream from here on. */
  rest(): Conn {
    return new PrefixedConn(this.conn, this.#bytes, () => {});
  }
}
