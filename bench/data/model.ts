/**
 * The store's message pattern over HTTP/2 with no bookkeeping: caller, leader, two followers and
 * back, in one binary frame per peer and turn. It has no leases, log or retries, so it is a lower bound.
 */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, createServer } from "node:http2";
import type { Readable, Writable } from "node:stream";
import { setImmediate } from "node:timers";
import { serveCalls } from "../../tests/support/remote.ts";
import { flatOut, VALUE } from "./load.ts";

const WRITE = 1, DONE = 2, APPEND = 3, ACK = 4;
const HEADER_BYTES = 10;

interface Peer {
  readonly buffer: Buffer;
  stream: Writable | undefined;
  end: number;
  acknowledged: number;
}

const peers = [0, 1, 2].map((): Peer => ({
  buffer: Buffer.allocUnsafe(1 << 20),
  stream: undefined,
  end: 4,
  acknowledged: 0,
}));
const data = new Map<string, string>();
const waiting = new Map<number, () => void>();
const log: { from: number; id: number; key: string; text: string }[] = [];
let others: readonly Peer[];
let self = 0, lastIndex = 0, commitIndex = 0, lastId = 0;
let isFlushDue = false;

function flush(): void {
  isFlushDue = false;
  for (const peer of others) {
    if (peer.end === 4) continue;
    peer.buffer.writeUInt32LE(peer.end - 4, 0);
    peer.stream!.write(Buffer.from(peer.buffer.subarray(0, peer.end)));
    peer.end = 4;
  }
}

function send(peer: Peer, type: number, id: number, key = "", text = ""): void {
  const { buffer, end } = peer;
  const keyBytes = key ? buffer.write(key, end + HEADER_BYTES) : 0;
  const textBytes = text ? buffer.write(text, end + HEADER_BYTES + keyBytes) : 0;
  buffer[end] = type;
  buffer[end + 1] = self;
  buffer.writeUInt32LE(id, end + 2);
  buffer.writeUInt16LE(keyBytes, end + 6);
  buffer.writeUInt16LE(textBytes, end + 8);
  peer.end += HEADER_BYTES + keyBytes + textBytes;
  if (!isFlushDue) setImmediate(flush);
  isFlushDue = true;
}

function finish(id: number): void {
  waiting.get(id)!();
  waiting.delete(id);
}

function lead(from: number, id: number, key: string, text: string): void {
  log.push({ from, id, key, text });
  lastIndex++;
  for (const peer of others) send(peer, APPEND, lastIndex, key, text);
}

function commit(): void {
  const index = Math.min(others[0]!.acknowledged, others[1]!.acknowledged);
  for (const { from, id, key, text } of log.splice(0, index - commitIndex)) {
    data.set(key, text);
    if (from === self) finish(id);
    else send(peers[from]!, DONE, id);
  }
  commitIndex = index;
}

function receive(frame: Buffer): void {
  const from = frame[1]!;
  let appended = 0;
  for (let at = 0; at < frame.length;) {
    const type = frame[at], id = frame.readUInt32LE(at + 2);
    const keyEnd = at + HEADER_BYTES + frame.readUInt16LE(at + 6);
    const end = keyEnd + frame.readUInt16LE(at + 8);
    if (type === DONE) finish(id);
    else if (type === ACK) {
      peers[from]!.acknowledged = id;
      commit();
    } else {
      const key = frame.toString("utf8", at + HEADER_BYTES, keyEnd);
      const text = frame.toString("utf8", keyEnd, end);
      if (type === WRITE) lead(from, id, key, text);
      else {
        data.set(key, text);
        appended = id;
      }
    }
    at = end;
  }
  if (appended > 0) send(peers[from]!, ACK, appended);
}

function read(stream: Readable): void {
  let rest: Buffer = Buffer.alloc(0);
  stream.on("error", () => {}).on("data", (chunk: Buffer) => {
    rest = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk;
    while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32LE(0)) {
      const end = 4 + rest.readUInt32LE(0);
      receive(rest.subarray(4, end));
      rest = rest.subarray(end);
    }
  });
}

export const functions = {
  async listen(index: number, port: number) {
    self = index;
    others = peers.filter((_, i) => i !== index);
    const server = createServer().on("stream", (stream) => {
      stream.respond();
      read(stream);
    });
    await once(server.listen(port, "127.0.0.1"), "listening");
  },
  connect(ports: readonly number[]) {
    for (const peer of others) {
      peer.stream = connect(`http://127.0.0.1:${ports[peers.indexOf(peer)]}`).on("error", () => {})
        .request({ ":method": "POST" }).on("error", () => {});
    }
  },
  write: (callers: number, ms: number) =>
    flatOut(callers, ms, (key, number) =>
      new Promise<void>((resolve) => {
        waiting.set(++lastId, resolve);
        if (number % 3 === self) lead(self, lastId, key, JSON.stringify(VALUE));
        else send(peers[number % 3]!, WRITE, lastId, key, JSON.stringify(VALUE));
      })),
};

serveCalls(functions);
