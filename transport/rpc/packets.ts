import { encodeFrame, FrameReader } from "../../transport/frame.ts";
import type { Protocols } from "../../transport/protocols/protocols.ts";
import type { Conn, Transport } from "../../transport/transport.ts";

/** The largest packet. */
const MOST_BYTES = 65_536;
/** A stream carries packets for so long; then another one does, so that none is trusted that leads nowhere. */
const STREAM_MS = 10_000;
/** Streams kept open; most members of a large cluster are met too rarely for one. */
const MOST_STREAMS = 16;

/** A stream to one member. */
interface Line {
  readonly conn: Promise<Conn>;
  /** Whether something is being written: what comes meanwhile is dropped, as packets are. */
  busy: boolean;
}

/**
 * A transport for gossip among members. What proves that both ends know the cluster's secret are streams, so packets travel in streams, too.
 *
 * @param failed Told of what keeps a stream from being opened.
 */
export function withPackets(protocols: Protocols, failed: (error: unknown) => void): Transport {
  const streams = protocols.transport("gossip");
  const packets = protocols.transport("gossip-packets");
  const lines = new Map<string, Line>();
  const end = (to: string, line: Line) => {
    if (lines.get(to) === line) lines.delete(to);
    line.conn.then((conn) => conn.abort(), () => {});
  };
  const open = (to: string): Line => {
    const line = { conn: packets.dial(to, { timeoutMs: STREAM_MS }), busy: false };
    lines.set(to, line);
    // Nothing comes back but the end.
    line.conn.then((conn) => conn.read()).catch(failed).finally(() => end(to, line));
    const [oldest] = lines;
    if (lines.size > MOST_STREAMS) end(...oldest!);
    return line;
  };
  const send = async (to: string, packet: Uint8Array) => {
    const line = lines.get(to) ?? open(to);
    if (line.busy) return;
    line.busy = true;
    try {
      await (await line.conn).write(encodeFrame(packet));
      line.busy = false;
    } catch {
      end(to, line);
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
          const reader = new FrameReader({ maxFrameBytes: MOST_BYTES });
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
        failed(error);
        throw error;
      }
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
