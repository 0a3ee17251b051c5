// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { listen } from "../../../transport/server/listen.ts";
import { Machine } from "./_harness.ts";
import { LocalCopies } from "./local_copies.ts";

it(
  "routes only the addresses of copies over loopback",
  needs("net", "read", "write", "env", "sys"),
  async () => {
    await using machine = new Machine();
    await using server = await listen({ fetch: () => new Response() });
    const { port, addr: loopback } = server;
    const [copy, observer] = [0, 1].map(() => new LocalCopies({ directory: machine.tmp, id: "a" }));
    await using _ = { [Symbol.asyncDispose]: () => copy.close() };
    const [before, after, remote] = [1, 2, 3].map((host) => `203.0.113.${host}:${port}`);
    const routes = () => Promise.all([before, after, remote].map((addr) => observer.route(addr)));

    assertEquals(await routes(), [before, after, remote]);
    await copy.register("203.0.113.1", port, "given");
    assertEquals(await routes(), [loopback, after, remote]);
    await copy.close();
    assertEquals(await routes(), [loopback, after, remote]);
    await copy.register("203.0.113.2", port, "given");
    assertEquals(await routes(), [undefined, loopback, remote]);
    assertEquals(await observer.discovery().discover(), [after]);

    writeFileSync(`${machine.tmp}/a-${port}.port`, "123\n"); // a file without an address
    assertEquals(await routes(), [before, after, remote]);
    assertEquals(await copy.discovery().discover(), [after]);
  },
);

it(
  "finds another entry file only in its own project, and only while that runs",
  needs("net", "read", "write", "env", "sys"),
  async () => {
    await using machine = new Machine();
    await using server = await listen({ fetch: () => new Response() });
    const [web, worker, unrelated] = [["a", "shop"], ["b", "shop"], ["c", "blog"]]
      .map(([id, project]) =>
        new LocalCopies({ directory: machine.tmp, id, project, entryFile: `/${id}.ts` })
      );
    await using _ = { [Symbol.asyncDispose]: () => web.close() };
    await web.register("127.0.0.1", server.port, "given");
    assertEquals(await Promise.all([web, worker, unrelated].map((one) => one.otherEntryFile())), [
      undefined,
      "/a.ts",
      undefined,
    ]);
    await web.close();
    assertEquals(await worker.otherEntryFile(), undefined);
  },
);

describe("the shared secret", needs("net", "read", "write", "env", "sys"), () => {
  async function setUp() {
    const stack = new AsyncDisposableStack();
    const { tmp } = stack.use(new Machine());
    const { port } = stack.use(await listen({ fetch: () => new Response() }));
    const copy = () =>
      stack.adopt(new LocalCopies({ directory: tmp, id: "a" }), (one) => one.close());
    return Object.assign(stack, { port, copy, tmp, path: `${tmp}/a.secret` });
  }

  it("is the same for copies that start at once, and only their user can read it", async () => {
    await using place = await setUp();
    const secrets = await Promise.all([..."abcdefgh"].map((one) => place.copy().sharedSecret(one)));
    assertEquals(new Set(secrets).size, 1);
    assertEquals(readFileSync(place.path, "utf8"), `${secrets[0]}\n`);
    if (process.platform !== "win32") assertEquals(statSync(place.path).mode & 0o777, 0o600);
  });

  it("replaces a file that a power failure has left empty", async () => {
    await using place = await setUp();
    writeFileSync(place.path, "\0\0");
    assertEquals(await place.copy().sharedSecret("new"), "new");
    assertEquals(await place.copy().sharedSecret("later"), "new");
  });

  it("is awaited while a running copy has yet to restore its file", async () => {
    await using place = await setUp();
    const running = place.copy();
    await running.sharedSecret("first");
    await running.register("127.0.0.1", place.port, "generated");
    rmSync(place.path);
    await assertRejects(() => place.copy().sharedSecret("second", AbortSignal.abort()));
    const waiting = place.copy().sharedSecret("second");
    await running.discovery().discover();
    assertEquals(await waiting, "first");
  });

  it("is restored over another one, once no running copy has that", async () => {
    await using place = await setUp();
    const [running, stray] = [place.copy(), place.copy()];
    await running.sharedSecret("first");
    rmSync(place.path);
    assertEquals(await stray.sharedSecret("second"), "second");
    await using other = await listen({ fetch: () => new Response() });
    await stray.register("127.0.0.1", other.port, "generated");
    await running.register("127.0.0.1", place.port, "generated");
    await running.discovery().discover();
    assertEquals(readFileSync(place.path, "utf8"), "second\n");

    await stray.close();
    await running.discovery().discover();
    assertEquals(await place.copy().sharedSecret("third"), "first");
    if (process.platform !== "win32") assertEquals(statSync(place.path).mode & 0o777, 0o600);
  });

  it("is none beside running copies without one, as those of 0.9.0 on loopback", async () => {
    await using place = await setUp();
    const running = place.copy();
    await running.register("127.0.0.1", place.port, "none");
    assertEquals(await place.copy().sharedSecret("new"), undefined);
    const asReleased = (host: string) =>
      writeFileSync(`${place.tmp}/a-${place.port}.port`, `1\n${host}:${place.port}\np\n/a.ts\n`);
    asReleased("127.0.0.1");
    assertEquals(await place.copy().sharedSecret("new"), undefined);
    asReleased("203.0.113.1");
    assertEquals(await place.copy().sharedSecret("new"), "new");
    asReleased("127.0.0.1");
    await running.close();
    assertEquals(await place.copy().sharedSecret("later"), "new");
  });
});
