/**
 * Streams on which both ends have proved that they know the cluster's secret, without showing it.
 *
 * The one who dials begins with {@link OPEN}, or with {@link SECRET} and 16 random bytes. The other answers {@link YES}, with a secret followed by
 * 16 random bytes of its own and a proof: HMAC-SHA-256 of its role and both numbers. The first then sends its proof. Any other answer is a refusal.
 *
 * @module
 */
import { nodeCrypto } from "../../kit/node_crypto.ts";
import { BegunConn } from "../../transport/protocols/begun_conn.ts";
import {
  type Conn,
  type DialOptions,
  type Transport,
  type TransportHandlers,
  UnreachableError,
} from "../../transport/transport.ts";

const OPEN = 0xd0;
const SECRET = 0xd1;
const YES = 0;
const NEEDS_SECRET = 2;
const HAS_NONE = 3;
const OTHER_SECRET = 4;

const NONCE_BYTES = 16;
const PROOF_BYTES = 32;
/** How long the other end may take for each part. */
const TIMEOUT_MS = 5_000;

const REASONS: ReadonlyMap<number | undefined, string> = new Map([
  [NEEDS_SECRET, "needs the cluster's secret: give it as 'secret' or CLUSTER_SECRET"],
  [HAS_NONE, "belongs to a cluster without a secret"],
  [OTHER_SECRET, "has another secret"],
]);

/** The other end did not accept the own secret, or has not proved its own. */
export class SecretError extends UnreachableError {}

/** Options of {@link secured}. */
export interface SecuredOptions {
  readonly secret: string | undefined;
  /** Fills bytes with random numbers that nobody can guess. @default {crypto.getRandomValues} */
  readonly fill?: (bytes: Uint8Array<ArrayBuffer>) => void;
  /** Called for a peer with a missing or wrong secret; not for a handshake that is interrupted. */
  readonly refused: (from: string) => void;
}

/** A transport whose streams are open only between those who know one secret. Without a secret: between all who have none. */
export function secured(transport: Transport, options: SecuredOptions): Transport {
  const { secret, refused, fill = (bytes) => void crypto.getRandomValues(bytes) } = options;
  const key = secret === undefined ? undefined : new TextEncoder().encode(secret);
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
        packet: () => {}, // packets prove nothing, and members send none
        connection: async (conn) => {
          const reader = new Reader(conn);
          const answer = await accepted(reader, key, nonce);
          if (answer !== YES) {
            refused(conn.remoteAddr);
            await conn.write(Uint8Array.of(answer));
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
        const answer = await proved(reader, key, nonce);
        if (answer === YES) return reader.rest();
        throw new SecretError(to, `${to} ${REASONS.get(answer) ?? "is no member of a cluster"}`);
      } catch (error) {
        conn.abort(error);
        if (error instanceof UnreachableError) throw error;
        throw new UnreachableError(to, `${to} ended the stream before it was open`, {
          cause: error,
        });
      }
    },
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}

type Nonce = () => Uint8Array<ArrayBuffer>;

/** The part of the one who dials. @returns The answer of the other end, or that this one refuses. */
async function proved(reader: Reader, key: Uint8Array | undefined, nonce: Nonce): Promise<number> {
  const { conn } = reader;
  if (key === undefined) {
    await conn.write(Uint8Array.of(OPEN));
    return (await reader.take(1))[0]!;
  }
  const own = nonce();
  await conn.write(Uint8Array.of(SECRET, ...own));
  const [answer] = await reader.take(1);
  if (answer !== YES) return answer!;
  const other = await reader.take(NONCE_BYTES);
  if (!equal(await reader.take(PROOF_BYTES), proof(key, "accepts", own, other))) {
    // A blank proof reveals nothing, and lets the other end tell a wrong secret from a peer that shuts down.
    await conn.write(new Uint8Array(PROOF_BYTES)).then(() => reader.take(1)).catch(() => {});
    return OTHER_SECRET;
  }
  await conn.write(proof(key, "dials", own, other));
  return YES;
}

/** The part of the one who is dialled. */
async function accepted(
  reader: Reader,
  key: Uint8Array | undefined,
  nonce: Nonce,
): Promise<number> {
  const { conn } = reader;
  const [kind] = await reader.take(1);
  if (kind !== OPEN && kind !== SECRET) throw new Error("This stream is no member's");
  if (key === undefined) {
    if (kind === SECRET) return HAS_NONE;
    await conn.write(Uint8Array.of(YES));
    return YES;
  }
  if (kind === OPEN) return NEEDS_SECRET;
  const other = await reader.take(NONCE_BYTES);
  const own = nonce();
  await conn.write(Uint8Array.of(YES, ...own, ...proof(key, "accepts", other, own)));
  if (!equal(await reader.take(PROOF_BYTES), proof(key, "dials", other, own))) return OTHER_SECRET;
  return YES;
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

/** Compares in equal time, whatever differs. */
function equal(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < b.length; i++) difference |= (a[i] ?? 0) ^ b[i]!;
  return difference === 0;
}

/** Reads exact numbers of bytes; what came behind them is the stream's. */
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
      if (more === undefined) throw new Error("The stream ended before it was open");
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
    return new BegunConn(this.conn, this.#bytes, () => {});
  }
}
