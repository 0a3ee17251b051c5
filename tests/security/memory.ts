/** The memory that unfinished requests without the secret hold, on every route. */
import { assertLess } from "@std/assert";
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:http2";
import type { Writable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { runtime, type RuntimeName } from "../../tasks/runtimes.ts";
import {
  ID_HEADER,
  MAX_UPLOAD_BYTES,
  OFFSET_HEADER,
  OPEN_PATH,
  PACKETS_PATH,
  UPLOAD_PATH,
} from "../../transport/http1/protocol.ts";
import { CONTENT_TYPE, MESSAGE_PATH, STREAM_PATH } from "../../transport/http2/protocol.ts";
import { freePorts } from "../_free_ports.ts";
import { Program } from "../support/program.ts";

const CALLERS = 10;
const MAX_HELD_MB = 8;
const PIECE = new Uint8Array(2 ** 16).fill(1);
/** The headers of a frame of 32 MiB, and of a record of 1 MiB. */
const FRAME = Uint8Array.of(0xcd, 2, 0, 0, 0), RECORD = Uint8Array.of(1, 16, 0, 0);

/** Uses the port of `Cluster.join()`, which serves both versions of HTTP on every runtime. */
export async function checkMemory(name: RuntimeName): Promise<string> {
  await using member = Program.of(new URL("../support/store_member_main.ts", import.meta.url), {
    runtime: await runtime(name),
  });
  const [port] = await freePorts(1);
  await member.call("join", { port, seeds: [port], secret: crypto.randomUUID() });
  const origin = `http://127.0.0.1:${port}`, type = { "content-type": CONTENT_TYPE };
  const held: string[] = [];
  for (const path of [PACKETS_PATH, UPLOAD_PATH, MESSAGE_PATH, STREAM_PATH, "/cluster/drain"]) {
    using stack = new DisposableStack();
    const http1 = (path: string, headers: object) =>
      stack.adopt(
        request(origin + path, { method: "POST", agent: false, headers: { ...type, ...headers } })
          .on("error", () => {}),
        (one) => one.destroy(),
      );
    const call = async () => {
      if (path === MESSAGE_PATH || path === STREAM_PATH) {
        const session = stack.adopt(connect(origin).on("error", () => {}), (one) => one.destroy());
        return await fill(
          session.request({ ":method": "POST", ":path": path, ...type }),
          FRAME,
          160,
        );
      }
      if (path !== UPLOAD_PATH) {
        return await fill(http1(path, { "content-length": 2 ** 25 + 5 }), FRAME, 160);
      }
      const [{ headers }] = await once(http1(OPEN_PATH, {}).end(), "response");
      await fill(
        http1(path, {
          [ID_HEADER]: headers[ID_HEADER],
          [OFFSET_HEADER]: 0,
          "content-length": MAX_UPLOAD_BYTES,
        }),
        RECORD,
        15,
      );
    };
    const before = await member.call<number>("liveBytes");
    // A server may stop reading, and the measurement must precede the handshake's timeout.
    await Promise.race([Promise.all(Array.from({ length: CALLERS }, call)), delay(3_000)]);
    const megabytes = (await member.call<number>("liveBytes") - before) / 1e6;
    assertLess(megabytes, MAX_HELD_MB, `${path} holds ${megabytes} MB`);
    held.push(megabytes.toFixed(1));
  }
  return `${held.join(", ")} MB`;
}

async function fill(body: Writable, header: Uint8Array, pieces: number): Promise<void> {
  body.on("error", () => {}).write(header);
  for (let i = 0; i < pieces && !body.destroyed; i++) {
    await new Promise((done) => body.write(PIECE, done));
  }
}
