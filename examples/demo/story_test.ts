// @ts-nocheck: test code
import { describe, it } from "node:test";
import process from "node:process";
import { assertEquals, assertRejects } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { Story } from "./story.ts";

describe("Story", needs("run"), () => {
  // The demo itself runs on Deno only; its members run on all three.
  const skip = "Deno" in globalThis ? false : "uses deno eval";
  it("form() ends with its signal, also while a member says nothing", { skip }, async () => {
    const command = [process.execPath, "eval", "setInterval(() => {}, 1_000)"];
    const interrupted = new AbortController();
    const story = new Story([{ runtime: "deno", command }], [1], () => {}, interrupted.signal);
    const forming = assertRejects(() => story.form(), Error, "Ctrl-C");
    interrupted.abort(new Error("Ctrl-C"));
    await forming;
    assertEquals(story.board.seen, []);
    await story.close();
  });
});
