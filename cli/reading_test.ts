// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { needs } from "../tests/_needs.ts";
import { Failure } from "./failure.ts";
import { Invocation } from "./invocation.ts";
import { urlOf } from "./member_url.ts";
import { table } from "./terminal.ts";

describe("a command line", () => {
  it("is refused with its cause", () => {
    const causes = {
      "constructor": "there is no command",
      "status --yes": "status has no option",
      "status now": "takes no argument",
      "status --json=no": "takes no value",
      "status --url": "needs a value",
      "status --url --json": "needs a value",
      "where": "takes one KEY",
      "drain a b": "takes one NAME",
      "drain a --secret x": "CK_SECRET",
    };
    for (const [line, cause] of Object.entries(causes)) {
      assertThrows(() => new Invocation(line.split(" ")).command(), Failure, cause);
    }
    assertThrows(() => new Invocation(["--timeout=5m"]).timeoutMs(1), Failure, "whole number");
  });

  it("takes options anywhere, and any key after two dashes", () => {
    const invocation = new Invocation(["--url", "a:1", "where", "--", "--json"]);
    assertEquals(
      [invocation.argument, invocation.has("json"), invocation.text("url")],
      ["--json", false, "a:1"],
    );
  });

  it("takes addresses as people type them", () => {
    const urls = {
      "app": "http://app:7946/cluster",
      ":8080": "http://127.0.0.1:8080/cluster",
      "[::1]": "http://[::1]:7946/cluster",
      "app:80/ops": "http://app/ops",
      "https://app": "https://app/cluster",
      "http://app:1/": "http://app:1/",
    };
    for (const [text, url] of Object.entries(urls)) assertEquals(urlOf(text).href, url);
    for (const text of ["ftp://app", "app:99999", "/cluster", "a b", "7946"]) {
      assertThrows(() => urlOf(text), Failure);
    }
  });
});

describe("a table", needs("env"), () => {
  it("aligns wide characters and escapes control characters", () => {
    const lines = table(["NAME", "ZONE", "N"], [["東京", "", 5], ["\x1b[2J", "", 12]]);
    assertEquals(lines.map((line) => stripVTControlCharacters(line)), [
      "NAME        N",
      "東京        5",
      "\\u001b[2J  12",
    ]);
  });
});
