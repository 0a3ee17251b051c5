// @ts-nocheck: test code
import { Buffer } from "node:buffer";
import { after, before, describe, it } from "node:test";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { needs } from "../tests/_needs.ts";
import type { DiscoveryFailure } from "./discovery.ts";
import { filePeers, parsePeers } from "./file_peers.ts";

describe("parsePeers()", () => {
  it("reads lines with comments", () => {
    const text = "\ufeff# seeds\r\n10.0.0.1:1 # rack 1\n\n  [::1]:2\t\nhost\n";
    assertEquals(parsePeers(text), ["10.0.0.1:1", "[::1]:2", "host"]);
    assertEquals(parsePeers(""), []);
    assertEquals(parsePeers("# nobody\n"), []);
  });

  it("distinguishes an array from a bracketed address", () => {
    assertEquals(parsePeers("[::1]:2\n"), ["[::1]:2"]);
    assertEquals(parsePeers(' [ "10.0.0.1:1",\n"host" ]\n'), ["10.0.0.1:1", "host"]);
    assertEquals(parsePeers("[]"), []);
  });

  it("rejects an array with non-string items", () => {
    assertThrows(() => parsePeers('["a", 1]'), SyntaxError, "array of strings");
    assertThrows(() => parsePeers('["a"'), SyntaxError);
  });
});

describe("filePeers()", needs("read", "write", "env"), () => {
  let folder: string;
  let path: string;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), "peers-"));
    path = join(folder, "peers");
  });
  after(() => rm(folder, { recursive: true }));

  it("rereads the file each time, and adds the default port", async () => {
    const peers = filePeers({ path, port: 8080 });
    const failures: string[] = [];
    const onFailure = ({ source }: DiscoveryFailure) => failures.push(source);
    await assertRejects(() => peers.discover({ onFailure }), AggregateError, "Cannot discover");
    assertEquals(failures, [`file ${path}`]);
    await writeFile(path, "10.0.0.1\n10.0.0.2:9\n10.0.0.1:8080\n");
    assertEquals(await peers.discover({ onFailure }), ["10.0.0.1:8080", "10.0.0.2:9"]);
    await writeFile(path, '["10.0.0.3"]');
    assertEquals(await peers.discover(), ["10.0.0.3:8080"]);
    await writeFile(path, "");
    assertEquals(await peers.discover(), []);
    assertEquals(failures.length, 1);
  });

  it("tells invalid content from a file that is missing", async () => {
    const kinds = [];
    const onFailure = ({ isInvalid }) => kinds.push(isInvalid);
    await filePeers({ path: `${path}.absent` }).discover({ onFailure }).catch(() => {});
    for (const content of ["10.0.0.1:1\u00a0\n10.0.0.2:1", Uint8Array.of(0xff, 0xfe), '["a:1"']) {
      await writeFile(path, content);
      await filePeers({ path }).discover({ onFailure }).catch(() => {});
    }
    assertEquals(kinds, [undefined, true, true, true]);
  });

  it("skips an invalid line, and reports its number", async () => {
    await writeFile(path, "10.0.0.1:1,\n10.0.0.2:99999\n10.0.0.3:1\n10.0.0.4\n");
    const reported: string[] = [];
    const onFailure = ({ error }: DiscoveryFailure) => reported.push((error as Error).message);
    assertEquals(await filePeers({ path }).discover({ onFailure }), ["10.0.0.1:1", "10.0.0.3:1"]);
    const rule = "must be host:port with a port from 1 to 65535: current value is";
    assertEquals(reported, [
      `Cannot read a peer as line 2 of ${path} ${rule} "10.0.0.2:99999"`,
      `Cannot read a peer as line 4 of ${path} ${rule} "10.0.0.4"`,
    ]);
    await writeFile(path, "10.0.0.4");
    await assertRejects(() => filePeers({ path }).discover(), AggregateError, "line 1 of");
  });

  it("refuses a file in UTF-16 by its name", async () => {
    await writeFile(path, Buffer.from("\ufeff10.0.0.1:1\r\n10.0.0.2:1\r\n", "utf16le"));
    await assertRejects(() => filePeers({ path }).discover(), Error, `${path} is not UTF-8`);
  });

  it("takes a URL, and rejects when aborted", async () => {
    await writeFile(path, "10.0.0.1:1");
    const peers = filePeers({ path: pathToFileURL(path) });
    assertEquals(await peers.discover(), ["10.0.0.1:1"]);
    const signal = AbortSignal.abort(new Error("over"));
    await assertRejects(() => peers.discover({ signal }), Error, "over");
  });
});
