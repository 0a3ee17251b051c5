/** Clients in rooms or documents. Each message carries the time at which it was sent. */
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { WebSocket } from "ws";
import { forEachBelow, openLoop, timingOf } from "./load.ts";
import { requirePeer } from "./peers/packages.ts";
import { eventually } from "../../tests/support/program.ts";
import { serveCalls } from "../../tests/support/remote.ts";

type Send = (text: string) => void;

const Y: typeof import("yjs") = requirePeer("yjs"); // the one that Hocuspocus has
const senders: Send[] = [];
let samplesMs: number[] = [];

function onMessage(text: unknown): void {
  for (const sentMs of String(text).split(";").slice(0, -1)) {
    samplesMs.push(performance.now() - Number(sentMs));
  }
}

async function open(url: string, message: (data: Uint8Array) => void): Promise<WebSocket> {
  for (let tries = 1;; tries++) {
    const socket = new WebSocket(url, { perMessageDeflate: false }).on("message", message);
    try {
      await once(socket, "open");
      return socket;
    } catch (error) {
      if (tries === 30) throw error;
      await delay(300); // a member takes 1,000 a second
    }
  }
}

function typist(doc: import("yjs").Doc): Send {
  const text = doc.getText();
  text.observe(({ delta }, { local }) => local || delta.forEach(({ insert }) => onMessage(insert)));
  return (word) => text.insert(text.length, word);
}

async function editor(url: string): Promise<Send> {
  const doc = new Y.Doc();
  const socket = await open(url, (data) => Y.applyUpdate(doc, data, "server"));
  doc.on("update", (update, from) => from === "server" || socket.send(update));
  return typist(doc);
}

const connect = {
  async room(url, key) {
    const socket = await open(`${url}/room/${key}`, onMessage);
    return (text) => socket.send(text);
  },
  doc: (url, key) => editor(`${url}/doc/${key}`),
  draft: (url, key) => editor(`${url}/draft/${key}`),
  async socketIo(url, room) {
    const options = { transports: ["websocket"], forceNew: true, query: { room } };
    const socket = requirePeer("socket.io-client").io(url, options).on("m", onMessage);
    await once(socket, "connect");
    return (text) => socket.emit("m", text);
  },
  async hocuspocus(url, name) {
    const document = new Y.Doc();
    const { HocuspocusProvider } = requirePeer("@hocuspocus/provider");
    await new Promise((onSynced) =>
      new HocuspocusProvider({
        url,
        name,
        document,
        onSynced,
        awareness: null,
        WebSocketPolyfill: WebSocket,
      })
    );
    return typist(document);
  },
} satisfies Record<string, (url: string, key: string) => Promise<Send>>;

/** The clients' protocols. */
export type Protocol = keyof typeof connect;

serveCalls({
  connect: (protocol: Protocol, ports: readonly number[], keys: number, each: number) =>
    forEachBelow(keys * each, 20, async (i) => {
      const port = ports[Math.floor(i / keys) % ports.length];
      senders[i] = await connect[protocol](`ws://127.0.0.1:${port}`, `k${i % keys}`);
    }),
  async send(perSecond: number, forMs: number, receivers: number) {
    samplesMs = [];
    const send = (i: number) => senders[i % senders.length]!(`${performance.now().toFixed(2)};`);
    const sent = await openLoop(perSecond, AbortSignal.timeout(forMs), send);
    await eventually("every message has arrived once", () => samplesMs.length === sent * receivers);
    return { ...timingOf(samplesMs, forMs), count: sent };
  },
});
