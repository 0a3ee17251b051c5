// @ts-nocheck: test code
import { connect, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { readAll } from "../tests/_harness_conformance.ts";
import { NodeStreamConn } from "./node_stream_conn.ts";

describe("a connection over node:http2", needs("net"), () => {
  it("leaks no listeners on its session", async () => {
    const server = createServer();
    server.on("stream", (stream) => {
      stream.respond({ ":status": 200 });
      stream.resume();
      stream.on("end", () => stream.end());
    });
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    const listening = () => session.listenerCount("timeout");
    const before = listening();
    for (let i = 0; i < 3; i++) {
      const onClose = Promise.withResolvers<void>();
      const stream = session.request({ ":method": "POST" }, { endStream: false });
      await new Promise((resolve) => stream.once("response", resolve));
      const conn = new NodeStreamConn(stream, {
        remoteAddr: "",
        lingerCode: 0,
        lingerMs: 30_000,
        abortBytes: new Uint8Array(1),
        onClosed: onClose.resolve,
      });
      await conn.close();
      await onClose.promise;
    }
    await new Promise((resolve) => setImmediate(resolve)); // lets all close listeners run
    assertEquals(listening(), before);
    session.destroy();
    await new Promise((resolve) => server.close(resolve));
  });

  it("reads the whole response after the server stops the request", async () => {
    const server = createServer();
    server.on("stream", (stream) => {
      stream.respond({ ":status": 200 });
      stream.end(new Uint8Array(100_000)); // more than is read ahead
      stream.on("finish", () => stream.close(0));
    });
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    const stream = session.request({ ":method": "POST" }, { endStream: false });
    const stopped = new Promise((resolve) => stream.once("aborted", resolve));
    const conn = new NodeStreamConn(stream, {
      remoteAddr: "",
      lingerCode: 0,
      lingerMs: 30_000,
      abortBytes: new Uint8Array(1),
      isClient: true,
      onClosed: () => {},
    });
    await stopped;
    assertEquals((await readAll(conn)).length, 100_000);
    session.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
});
