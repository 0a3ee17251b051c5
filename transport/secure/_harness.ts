// @ts-nocheck: test code
import { Buffer } from "node:buffer";
import { type Logger, SILENT } from "../../kit/logger.ts";
import { PrefixedConn } from "../protocols/prefixed_conn.ts";
import type { Conn, Transport } from "../transport.ts";

export const OLD = "an old secret of some length", NEW = "a new secret of some length";

/** Records, and can alter, everything that transports send. */
export class Wire {
  readonly writes: Uint8Array[] = [];
  alter: (bytes: Uint8Array, index: number) => Uint8Array = (bytes) => bytes;

  shows(text: string): boolean {
    return Buffer.concat(this.writes).includes(text);
  }

  tap(base: Transport): Transport {
    const pass = (bytes: Uint8Array) =>
      this.alter(bytes.slice(), this.writes.push(bytes.slice()) - 1);
    const tapped = (conn: Conn) =>
      Object.assign(new PrefixedConn(conn, undefined, () => {}), {
        write: (bytes: Uint8Array) => conn.write(pass(bytes)),
      });
    return {
      stats: base.stats,
      serve: (handlers) =>
        base.serve({ ...handlers, connection: (conn) => handlers.connection(tapped(conn)) }),
      send: (to, packet, options) => base.send(to, pass(packet), options),
      dial: (to, options) => base.dial(to, options).then(tapped),
      close: () => base.close(),
      [Symbol.asyncDispose]: () => base.close(),
    };
  }
}

/** A logger that keeps the warnings about secrets. */
export function secretWarnings(): Logger & { readonly lines: readonly string[] } {
  const lines: string[] = [];
  return { ...SILENT, lines, warn: (line) => void (/secret/.test(line) && lines.push(line)) };
}
