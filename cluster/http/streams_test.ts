// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { settled } from "./_harness.ts";

async function messagesOf(response: Response) {
  return [...(await response.text()).matchAll(/^data: (.*)$/gm)].map(([, json]) =>
    JSON.parse(json!)
  );
}

describe("streams of cluster.api()", () => {
  it("streams events in order with user text intact, and ends with the member", async () => {
    const { a, coordination } = await settled(["a"]);
    const api = a.api();
    const heard = messagesOf(await api.request("/v1/events"));
    const metadata = { note: '\n\ndata: {"type":"made up"}\n\n' };
    await settled(["b"], { metadata }, coordination);
    await a.close();
    const events = await heard;
    assertEquals(events[0].detail.member.metadata, metadata);
    const types = [...new Set(events.map(({ type }) => type))];
    assertEquals(
      [types[0], types.includes("partitionChange"), types.includes("made up")],
      ["join", true, false],
    );
    assertEquals((await api.request("/v1/events")).status, 503);
  });

  it("a watcher that does not read costs one message, and then gets the latest", async () => {
    const { a } = await settled(["a", "b"]);
    const reader = (await a.api().request(`/v1/watch?epoch=${a.version}`)).body!.getReader();
    const next = async () =>
      JSON.parse(new TextDecoder().decode((await reader.read()).value).slice(6));
    for (let i = 0; i < 20; i++) await a.updateSelf({ metadata: { i: String(i) } });
    const [first, second] = [await next(), await next()];
    await reader.cancel();
    assertEquals([first.whole, first.members, first.partitions], [false, [], []]);
    assertEquals([second.epoch, second.members.length, second.partitions], [a.version, 1, []]);
  });

  it("refuses one stream too many, until another ends", async () => {
    const api = (await settled(["a"])).a.api({ maxStreams: 1 });
    assert((await api.request("/v1/watch", { method: "HEAD" })).ok);
    for (const path of ["/v1/watch", "/v1/events", "/v1/watch"]) {
      const open = await api.request(path);
      const more = await api.request(path);
      await open.body!.cancel();
      assertEquals([open.status, more.status], [200, 503]);
    }
  });
});
