import { encodeFrame, FrameReader } from "../../transport/frame.ts";
import type { Protocols } from "../../transport/protocols/protocols.ts";
import type { Conn, Transport } from "../../transport/transport.ts";

/** The largest packet. */
const MAX_PACKET_BYTES = 65_536;
/** Packets to a peer are dropped while its stream is being dialled. */
const DIAL_TIMEOUT_MS = 10_000;
/** Streams kept open; most members of a large cluster are contacted too rarely for one. */
const MAX_STREAMS = 16;

/** A stream to one member. */
interface PacketStream {
  readonly conn: Promise<Conn>;
  /** Packets that are sent during a write are dropped. */
  isWriting: boolean;
}

/**
 * A transport for gossip among members. Only streams are authenticated with the cluster's secret, so packets travel in streams too.
 *
 * @param onDialError Called when a stream cannot be opened.
 * @param reword Replaces the error with which `dial()` rejects.
 */
export function withPackets(
  protocols: Protocols,
  onDialError: (error: unknown) => void,
  reword: (error: unknown) => unknown,
): Transport {
  const streams = protocols.transport("gossip");
  const packets = protocols.transport("gossip-packets");
  const outgoing = new Map<string, PacketStream>();
  const end = (to: string, stream: PacketStream) => {
    if (outgoing.get(to) === stream) outgoing.delete(to);
    stream.conn.then((conn) => conn.abort(), () => {});
  };
  const open = (to: string): PacketStream => {
    const stream = { conn: packets.dial(to, { timeoutMs: DIAL_TIMEOUT_MS }), isWriting: false };
    outgoing.set(to, stream);
    // The peer sends nothing: the read only detects the end of the stream.
    stream.conn.then((conn) => conn.read()).catch(onDialError).finally(() => end(to, stream));
    const [oldest] = outgoing;
    if (outgoing.size > MAX_STREAMS) end(...oldest!);
    return stream;
  };
  const send = async (to: string, packet: Uint8Array) => {
    const stream = outgoing.get(to) ?? open(to);
    if (stream.isWriting) return;
    stream.isWriting = true;
    try {
      await (await stream.conn).write(encodeFrame(packet));
      stream.isWriting = false;
    } catch {
      end(to, stream);
    }
  };
  const close = async () => {
    await packets.close();
    await streams.close();
  };
  return {
    get stats() {
      return streams.stats;
    },
    serve(handlers) {
      streams.serve({ packet: () => {}, connection: handlers.connection });
      packets.serve({
        packet: () => {},
        connection: async (conn) => {
          const reader = new FrameReader({ maxFrameBytes: MAX_PACKET_BYTES });
          for (let bytes = await conn.read(); bytes !== undefined; bytes = await conn.read()) {
            for (const packet of reader.push(bytes)) handlers.packet(packet, conn.remoteAddr);
          }
          await conn.close();
        },
      });
    },
    send: (to, packet) => void send(to, packet),
    async dial(to, options) {
      try {
        return await streams.dial(to, options);
      } catch (error) {
        onDialError(error);
        throw reword(error);
      }
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
