// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { writeFileSync } from "node:fs";
import { it } from "node:test";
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
    await copy.register("203.0.113.1", port);
    assertEquals(await routes(), [loopback, after, remote]);
    await copy.close();
    assertEquals(await routes(), [loopback, after, remote]);
    await copy.register("203.0.113.2", port);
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
    await web.register("127.0.0.1", server.port);
    assertEquals(await Promise.all([web, worker, unrelated].map((one) => one.otherEntryFile())), [
      undefined,
      "/a.ts",
      undefined,
    ]);
    await web.close();
    assertEquals(await worker.otherEntryFile(), undefined);
  },
);
