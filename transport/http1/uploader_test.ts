// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Uploader } from "./uploader.ts";

describe("Uploader", () => {
  it("asks to keep its socket from its seventh upload on", () => {
    const requests = [];
    const post = (request) => (requests.push(request), { write() {}, cancel() {} });
    const uploader = new Uploader({ id: "a", timeoutMs: 1_000, post, expectAck() {} });
    for (let i = 0; i < 7; i++) {
      uploader.send(new Uint8Array(9));
      requests.at(-1).end(200);
    }
    uploader.close();
    assertEquals(requests.map(({ isSteady }) => Number(isSteady)), [0, 0, 0, 0, 0, 0, 1]);
  });
});
