// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Requests } from "./requests.ts";

/** A tracker whose drain began at the time 1,000, with a log of what it did. */
function draining() {
  const log = [];
  const requests = new Requests();
  requests.control = { abort: () => log.push("abort"), cut: () => log.push("cut") };
  requests.drain(1_000);
  const at = (elapsedMs) => (requests.drain(1_000 + elapsedMs), log.splice(0));
  /** Resolves to the server's reader, once that has read the first chunk. */
  const stream = async (method, more = {}) => {
    const source = new ReadableStream({
      start: (sink) => sink.enqueue(new Uint8Array(1)),
      cancel: () => void log.push("cancel"),
    });
    const headers = { "content-type": "text/event-stream", ...more };
    const respond = requests.tracking(() => new Response(source, { headers }));
    const reader = respond(new Request("http://a/", { method })).body.getReader();
    await reader.read();
    return reader;
  };
  return { requests, log, at, stream };
}

describe("the requests of a drain", () => {
  it("include a GET's event stream for 3 s, and for 1 s more if its client stalls", async () => {
    const { requests, at, stream } = draining();
    const reader = await stream("GET");
    assertEquals([at(2_999), at(3_000), at(3_999)], [[], ["abort", "cancel"], []]);
    assertEquals([requests.isBusy, requests.stalledStreams], [true, 0]);
    assertEquals([at(4_000), at(9_000)], [["cut"], []]);
    assertEquals([requests.isBusy, requests.stalledStreams], [false, 1]);
    assertEquals([(await reader.read()).done, requests.stalledStreams], [true, 0]);
  });

  it("include other event streams until they are broken off", async () => {
    for (const args of [["POST"], ["GET", { "content-length": "2" }]]) {
      const { requests, log, at, stream } = draining();
      const read = (await stream(...args)).read();
      await setImmediate();
      assertEquals([at(60_000), requests.isBusy], [[], true]);
      requests.failEventStreams();
      await assertRejects(() => read, Error, "closed before");
      assertEquals([log, requests.isBusy], [["abort", "cancel"], false]);
    }
  });

  it("exclude an event stream whose source has failed", async () => {
    const { requests } = draining();
    const source = new ReadableStream({ pull: (sink) => sink.error(new Error("lost")) });
    const headers = { "content-type": "text/event-stream" };
    const respond = requests.tracking(() => new Response(source, { headers }));
    await assertRejects(
      () => respond(new Request("http://a/")).body.getReader().read(),
      Error,
      "lost",
    );
    assertEquals(requests.isBusy, false);
  });

  it("are the last on their HTTP/1 connections, and keep their own responses", () => {
    const requests = new Requests();
    const response = new Response("a");
    const respond = () =>
      requests.tracking(() => response)(new Request("http://a/"), {
        incoming: { httpVersionMajor: 1 },
      });
    assertEquals([respond().headers.get("connection"), requests.servesPeers], [null, false]);
    requests.drain(0);
    assertEquals([respond() === response, response.headers.get("connection")], [true, "close"]);
  });

  it("include each WebSocket for 4 s from its own close frame", () => {
    const { requests, log, at } = draining();
    const open = (name) => {
      const socket = { close: () => log.push(`close ${name}`), cut: () => log.push(`cut ${name}`) };
      requests.sockets.add(socket);
      return socket;
    };
    const [, answering] = [open("a"), open("b")];
    assertEquals(at(0), ["close a", "close b"]);
    requests.sockets.delete(answering);
    open("c");
    assertEquals([at(2_000), at(3_999), at(4_000)], [["close c"], [], ["cut a"]]);
    assertEquals([requests.isBusy, at(6_000), requests.isBusy], [true, ["cut c"], false]);
  });
});
