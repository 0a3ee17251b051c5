// @ts-nocheck: test code
// `deno task ok` runs the manual's plain `ts` and `js` blocks. This file runs those marked `ignore`,
// and checks the results that blocks of either kind show in comments.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import {
  codeBlocks,
  place,
  prints,
  root,
  runtime,
  saved,
  skippedBlocks,
} from "./_harness_manual.ts";
import { freePorts } from "./_free_ports.ts";
import { needs } from "./_needs.ts";
import { eventually, Program } from "./support/program.ts";

const PORTS = /\b(3000|3001|7946|7947|8080|8081|12345)\b/g;
const PEM = { "ca.crt": "ca", "tls.crt": "node", "tls.key": "node-key" };
const get = (url, init = "{}") => `await (await fetch("http://127.0.0.1:${url}", ${init})).text()`;
const twice = (request) => `console.log(${request}, ${request});`;
const WITH_OBJECTS = `import { Cluster, listen } from "@ck/cluster";
import { objects } from "@ck/cluster/objects";
const cluster = await Cluster.join();
`;

function temporaryFolder() {
  const path = mkdtempSync(`${tmpdir()}/manual-`);
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, maxRetries: 5 }) };
}

/** Runs a program with free ports in the place of its own, and apart from other tests' members. */
async function run(program, expected) {
  await prints(await isolated(program), expected);
}

async function isolated(program) {
  const own = [...new Set(program.match(PORTS))];
  const free = await freePorts(own.length);
  return program.replaceAll(PORTS, (port) => String(free[own.indexOf(port)]))
    .replace("Cluster.join()", 'Cluster.join({ listen: "127.0.0.1:0" })')
    .replace("process.env.PORT ?? ", "");
}

/** Pages whose first program needs a server, and the test that starts it. */
const WITH_SERVER = {
  "docs/operating/etcd.md": "cluster/coordination/etcd/manual_test.ts",
  "docs/operating/postgres.md": "cluster/coordination/postgres/postgres_test.ts",
};

/** Blocks that another file runs, which finds each by the same string. */
const ELSEWHERE = [{
  page: "docs/guides/live-updates.md",
  blocks: ["// events.ts", "// topics.ts", "Bun.serve(", "new Elysia()", "// bridge.ts"],
  file: "tests/recipes_test.ts",
}, {
  page: "docs/guides/hono.md",
  blocks: ["// cache.ts", "sessionMiddleware"],
  file: "tests/recipes_test.ts",
}, {
  page: "docs/operating/thread.md",
  blocks: ["runEngine", "app.js"],
  file: "tasks/tools/thread.ts",
}, {
  page: "docs/operating/thread.md",
  blocks: ["next.config.mjs"],
  file: "tasks/tools/servers.ts",
}, {
  page: "docs/guides/vite.md",
  blocks: [
    "src/lib/server/cluster.ts",
    "src/lib/server/mail.ts",
    "src/hooks.server.ts",
    "src/routes/visits/+server.ts",
    "server/utils/cluster.ts",
    "server/plugins/cluster.ts",
    "server/api/visits.ts",
  ],
  file: "tasks/tools/vite.ts",
}, {
  page: "docs/guides/adapters.md",
  blocks: ["connect.ts", "auth.ts"],
  file: "tasks/tools/limiters.ts",
}, {
  page: "docs/guides/nestjs.md",
  blocks: ["cluster.module.ts", "// main.ts", "mail.module.ts", "throttling.module.ts"],
  file: "tasks/tools/nest.ts",
}, {
  page: "docs/guides/bullmq.md",
  blocks: ["board.mjs"],
  file: "tasks/tools/bullmq.ts",
}, {
  page: "docs/reference/bullmq.md",
  blocks: ["// resize.mjs", "pictures.mjs"],
  file: "tasks/tools/bullmq.ts",
}, {
  page: "docs/guides/nextjs.md",
  blocks: ["next.config.mjs", "lib/mail.ts"],
  file: "tasks/tools/bullmq.ts",
}, {
  page: "docs/guides/dedicated-members.md",
  blocks: ["member.ts"],
  file: "tasks/tools/bullmq.ts",
}, {
  page: "docs/guides/bullmq.md",
  blocks: ["copy.mjs"],
  file: "tasks/tools/bullmq_redis.ts",
}, {
  page: "docs/guides/embedding.md",
  blocks: ["Bun.serve(", "server.prependListener("],
  file: "tests/embedding/shutdown_test.ts",
}];

/** `blocks` has a string from each block that `test` receives. `on` limits it to one runtime. */
const PROGRAMS = [
  {
    page: "README.md",
    name: "the server counts visits",
    blocks: ["visits"],
    test: (code) => run(code + twice(get("3000")), /visit 1,[^]*visit 2,/),
  },
  {
    page: "docs/overview.md",
    name: "a job runs",
    blocks: ["once("],
    test: (code) => run(code, /writes the report of \d{4}-/),
  },
  {
    page: "docs/overview.md",
    name: "a cart keeps its items",
    blocks: ["objects("],
    test: (code) =>
      run(
        code + twice(get("3000/carts/ada", `{ method: "POST", body: "tea" }`)),
        /:1} {"items":2}/,
      ),
  },
  {
    page: "README.md",
    name: "two servers agree on owners, and one takes over after a crash",
    blocks: ["node.routes()"],
    async test(code) {
      const ports = await freePorts(2);
      const program = code.replaceAll(PORTS, (port) => ports[port - 3000]);
      const flags = runtime === "Deno" ? ["eval"] : [...place().conditions, "-e"];
      const start = (port) =>
        new Program([process.execPath, ...flags, program], {
          cwd: place().cwd,
          env: { ...process.env, PORT: String(port) },
        });
      const owners = (port) =>
        Promise.all(
          Array.from(
            { length: 32 },
            async (_, key) =>
              (await (await fetch(`http://127.0.0.1:${port}/owner/${key}`)).json())[0].name,
          ),
        );
      const counts = (port, count) =>
        eventually(
          `${port} names ${count} owners`,
          async () => new Set(await owners(port)).size === count,
        );
      await using first = start(ports[0]);
      await counts(ports[0], 1);
      await using _second = start(ports[1]);
      for (const port of ports) await counts(port, 2);
      await eventually(
        "both agree",
        async () => `${await owners(ports[0])}` === `${await owners(ports[1])}`,
      );
      await first.end();
      await counts(ports[1], 1);
    },
  },
  {
    page: "README.md",
    name: "a request for an owner gets 503 until the node has joined",
    blocks: ["node.routes()"],
    test(code) {
      const ask = `statuses.push((await fetch("http://127.0.0.1:3000/owner/ada")).status);\n`;
      const program = code.replaceAll(/^await node\.(start|changeState)\(/gm, `${ask}$&`);
      return run(`const statuses = [];${program}${ask}console.log(...statuses);`, /^503 503 200$/m);
    },
  },
  {
    page: "docs/getting-started.md",
    name: "the server counts visits",
    on: "Node",
    blocks: ["visits"],
    test: (code) => run(code + twice(get("3000/home")), /ready on port[^]*visit 1,[^]*visit 2,/),
  },
  {
    page: "docs/guides/objects.md",
    name: "a line that arrives during a digest is sent, and a ticker skips an opening socket",
    on: "Deno",
    blocks: ["digests", "tickers"],
    test: (digests, tickers) =>
      run(
        `${WITH_OBJECTS}${digests}${tickers}
        const [mails, sent] = [[], Promise.withResolvers()];
        const sendMail = (lines) => mails.push(lines) === 1 ? digests.get("k").add("c") : sent.resolve();
        const ticked = Promise.withResolvers();
        const authenticate = async ({ url }) => {
          if (url.endsWith("slow")) await (connect("quick", ticked.resolve), ticked.promise);
          return { locale: "en" };
        };
        const { addr } = await listen({ fetch: (request, env) => tickers.get("k").fetch(request, env) });
        const connect = (path, heard) => new WebSocket("ws://" + addr + "/" + path).onmessage = heard;
        await Promise.all([
          ...["a", "b"].map((line) => digests.get("k").add(line)),
          new Promise((resolve) => connect("slow", resolve)),
          sent.promise,
        ]);
        console.log("mailed", mails.join(" "));`,
        /mailed a,b c\n/,
      ),
  },
  {
    page: "docs/guides/objects.md",
    name: "an object's sockets work beside Elysia's",
    on: "Bun",
    blocks: ["elysiaHandlers"],
    test: (code) =>
      run(
        `${WITH_OBJECTS}
        const echo = () => ({ message: (socket, text) => void socket.send(text) });
        const rooms = objects(cluster, "room", echo);
        ${code.replace(".listen({", '.ws("/own", echo()).listen({ hostname: "127.0.0.1",')}
        for (const path of ["rooms/lobby", "own"]) {
          const socket = new WebSocket("ws://127.0.0.1:3000/" + path);
          socket.onopen = () => socket.send(path);
          console.log("echo", (await new Promise((resolve) => socket.onmessage = resolve)).data);
        }`,
        /echo rooms.lobby\necho own/,
      ),
  },
  {
    page: "docs/guides/channels.md",
    name: "Socket.IO broadcasts to a room",
    on: "Deno",
    blocks: ["createAdapter"],
    test: (code) =>
      run(
        `${code}
      import { io as connect } from "socket.io-client";
      connect("http://127.0.0.1:3000", { transports: ["websocket"] })
        .on("said", (text) => console.log("heard", text)).emit("say", "hello");`,
        /heard hello/,
      ),
  },
  {
    // `deno task tools:check` runs these three pages with the real Next.js, pm2 and Jest.
    page: "docs/guides/nextjs.md",
    name: "the route and the job share a member",
    on: "Node",
    blocks: ["// lib/cluster.ts", "// app/visits/", "// instrumentation.ts", "// lib/startup.ts"],
    async test(...files) {
      const folder = await saved("next", await Promise.all(files.map(isolated)));
      await run(
        `process.env.NEXT_RUNTIME = "nodejs";
      await (await import("${folder}instrumentation.ts")).register();
      const { GET } = await import("${folder}app/visits/route.ts");
      console.log(await (await GET()).text());`,
        /^(?=[^]*{"visits":1,"members":1})(?=[^]*writes the report)/,
      );
    },
  },
  {
    page: "docs/guides/one-machine.md",
    name: "a worker of pm2 starts on its own port and directory",
    on: "Node",
    blocks: ["// ecosystem.config.cjs", "NODE_APP_INSTANCE"],
    async test(config, worker) {
      using folder = temporaryFolder();
      await run(
        `const module = {};
      process.chdir("${folder.path}");
      process.env.NODE_APP_INSTANCE = "0";
      ${config}${
        worker.replace(/seeds: \[.*\]/, 'seeds: ["127.0.0.1:7946"]').replace("`:", "`127.0.0.1:")
      }
      const { existsSync } = await import("node:fs");
      console.log(module.exports.apps[0].script, cluster.self.addr.endsWith(":7946"), existsSync("data/0"));`,
        /server.mjs true true/,
      );
    },
  },
  {
    page: "docs/guides/testing.md",
    name: "the test for Jest passes",
    on: "Node",
    blocks: ["// visits.test.js"],
    test: (code) =>
      run(
        `import { mock } from "node:test";
      import { strictEqual } from "node:assert";
      const jest = { useFakeTimers: () => mock.timers.enable() };
      const expect = (found) => ({ toBe: (wanted) => strictEqual(found, wanted) });
      const test = (name, body) => body().then(() => console.log("passed"));
      ${code.replaceAll("require(", "await import(")}`,
        /passed/,
      ),
  },
  {
    page: "docs/guides/embedding.md",
    name: "a member in Deno's own server serves its store, and exits on SIGTERM",
    on: "Deno",
    blocks: ["Deno.serve("],
    test: (code) =>
      run(
        `${code}console.log(${get("3000/greeting")});
      addEventListener("unload", () => console.log("exited"));
      Deno.kill(Deno.pid, "SIGTERM");`,
        /Hello\n[^]*exited/,
      ),
  },
  {
    page: "docs/guides/embedding.md",
    name: "a member in Deno's own server exits on a SIGTERM that interrupts its start",
    on: "Deno",
    blocks: ["Deno.serve("],
    test: (code) =>
      run(
        `${code.replace("await cluster.start", 'Deno.kill(Deno.pid, "SIGTERM"); $&')}
      console.log("ready:", cluster.health.ready);`,
        /ready: false/,
      ),
  },
  {
    page: "docs/guides/embedding.md",
    name: "a member in another copy of Hono is joined, and serves its API",
    on: "Deno",
    blocks: ["Deno.serve(", "cluster.api("],
    test: (code, api) =>
      run(
        `${code.replace('"hono"', '"hono4"').replace("const requests", `${api}$&`)}
      await Cluster.join({ name: "second", listen: "127.0.0.1:0", seeds: ["127.0.0.1:3000"] });
      console.log(${get("3000/cluster", '{ headers: { accept: "text/html" } }')});
      console.log(${get("3000/cluster/status")});`,
        /<!doctype html[^]*"second"/i,
      ),
  },
  {
    page: "docs/guides/embedding.md",
    name: "a member behind listen() hands its partitions off on SIGTERM",
    blocks: ["cluster.routes().fetch"],
    test: (code) =>
      run(
        `${code}const other = await Cluster.join({
        name: "b", listen: "127.0.0.1:0", seeds: ["127.0.0.1:3000"], closeOnSignals: false,
      });
      other.addEventListener("partitionChange", ({ detail: { trigger, after } }) => {
        console.log(trigger, "to", after.leader?.name);
      });
      process.kill(process.pid, "SIGTERM");`,
        /leave to b\n/,
      ),
  },
  {
    page: "docs/guides/embedding.md",
    name: "a module that is loaded again finds its data",
    blocks: ['"loads"'],
    async test(code) {
      const folder = await saved("loads", [`// app.ts\n${await isolated(code)}`]);
      await prints(
        `for (const load of [1, 2]) await import("${folder}app.ts?" + load);`,
        /load 1\n[^]*load 2\n/,
      );
    },
  },
  {
    page: "docs/guides/grpc-import-export.md",
    name: "an import replaces the entries of each replica only if told to, and an export resumes",
    on: "Node",
    blocks: ["pauseRebalancing", "ConnectError", "function download"],
    test(replace, refused, download) {
      const { code } = codeBlocks().find(({ code }) => code.includes("// Any other program."));
      return run(
        `${code.replace("replicas: 1", "replicas: 2")}
        const copies = new Map();
        const other = await Cluster.join({
          name: "b", listen: "127.0.0.1:0", seeds: [cluster.self.addr], secret, replicas: 2,
          provide: {
            ...provide,
            export: (id) => copies.get(id) ?? [],
            import: async (id, entries) => copies.set(id, await Array.fromAsync(entries)),
            remove: (id) => copies.delete(id),
          },
        });
        await serveMigration(other, { listen: ":0" });
        for await (const _ of cluster.watch()) {
          if (cluster.replicas(7).filter(({ services }) => services.migration).length === 2) break;
        }
        for (const replica of [tables, copies]) replica.set(7, [["old", "entry"]]);
        ${replace}
        console.log("imported", tables.get(7)[0][0], copies.get(7)[0][0]);
        ${refused}${download}
        tables.set(7, [["a", "text"], ["b", Uint8Array.of(1)], ["c", "text"]]);
        const keys = [];
        let isBroken = false;
        const save = async (key, _value, text) => {
          if (key === "b" && !isBroken) throw isBroken = true;
          keys.push(key + ":" + text);
        };
        await download(save).catch(() => download(save));
        console.log("saved", keys.join());`,
        /imported ada ada\n[^]*AlreadyExists\n[^]*saved a:true,b:false,c:true\n/,
      );
    },
  },
  {
    page: "docs/guides/own-data.md",
    name: "notes in SQLite follow their partition to another member in the same folder",
    on: "Node",
    blocks: ["DatabaseSync"],
    async test(code) {
      using folder = temporaryFolder();
      const module = await saved("notes", [`// notes.ts\n${code}export { db };`]);
      await run(
        `import { Cluster, raft } from "@ck/cluster";
        process.chdir(${JSON.stringify(folder.path)});
        async function join(name, seeds) {
          process.env.CK_MEMBER = name;
          const { provide, db } = await import("${module}notes.ts?" + name);
          const coordination = raft({ dir: name });
          const options = { seeds, listen: "127.0.0.1:0", replicas: 1, partitions: 1 };
          return { db, cluster: await Cluster.join({ ...options, provide, coordination }) };
        }
        const a = await join("a");
        a.db.exec("INSERT INTO notes VALUES (0, 'ada', 'tea'), (0, 'bob', x'01')");
        const b = await join("b", [a.cluster.self.addr]);
        await a.cluster.leave();
        console.log("moved", JSON.stringify(b.db.prepare("SELECT * FROM notes").all()));`,
        /moved \[{"partition":0,"key":"ada","text":"tea"},.*"text":{"0":1}}]/,
      );
    },
  },
  {
    page: "docs/reference/embedding.md",
    name: "a node in Express is joined",
    blocks: ["express()"],
    test: (code) =>
      run(
        `${code}const other = new Node({ name: "b", advertiseAddr: "127.0.0.1:3001", clusterName: "prod" });
      await other.start(["127.0.0.1:3000"]);
      console.log(other.peers.length, "peers");`,
        /2 peers/,
      ),
  },
  {
    page: "docs/operating/overload.md",
    name: "Express refuses a request during an overload, and serves the next",
    blocks: ["sendStatus(503)"],
    test: (code) =>
      run(
        `import { Cluster } from "@ck/cluster";
      import express from "express";
      const [cluster, app] = [await Cluster.join(), express()];
      let backlog;
      app.get("/busy", async (request, response, next) => {
        const render = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
        const writes = Array.from({ length: 80 }, () => cluster.store("s").set("k", 1).then(render));
        backlog = Promise.all(writes);
        await writes[40];
        next();
      });
      ${code}app.use((request, response) => response.send("served"));
      await new Promise((listening) => app.listen(3000, "127.0.0.1", listening));
      const { status, headers } = await fetch("http://127.0.0.1:3000/busy");
      await backlog;
      console.log(status, headers.get("retry-after"), ${get("3000")});`,
        /503 1 served/,
      ),
  },
  {
    page: "docs/guides/adapters.md",
    name: "the Nitro plugin stores an item while the member joins",
    on: "Node",
    blocks: ["defineNitroPlugin"],
    test: (code) =>
      run(
        `import { createStorage } from "unstorage";
      const storage = createStorage();
      const [useStorage, defineNitroPlugin] = [() => storage, (plugin) => plugin({ hooks: { hook() {} } })];
      ${code}await storage.setItem("drafts:ada", "Notes");
      console.log(storage.getMount("drafts:ada").base, await storage.getItem("drafts:ada"));`,
        /drafts: Notes/,
      ),
  },
  {
    page: "docs/reference/embedding.md",
    name: "a module that is loaded again finds the node of the first time",
    blocks: ["// cluster.ts"],
    async test(code) {
      const folder = await saved("hot", [await isolated(code)]);
      const loads = [1, 2].map((load) => `await import("${folder}cluster.ts?${load}")`);
      await prints(
        `const [one, two] = [${loads}];
      const isKept = await one.clusterNode() === await two.clusterNode();
      console.log(one === two ? "one module" : "two modules", isKept ? "one node" : "two nodes");`,
        /two modules one node/,
      );
    },
  },
  {
    page: "docs/modules/raft.md",
    name: "a member commits a command, as a group of one",
    on: "Deno",
    blocks: ["FileLogStore("],
    async test(code) {
      using folder = temporaryFolder();
      await run(
        `const [secret, command, signal] = [crypto.randomUUID(), Uint8Array.of(7), undefined];
      const orders = { apply: (all) => all.map(({ command }) => command[0]), snapshot: () => [], restore() {} };
      ${
        code.replaceAll(/.*id: "[bc]".*\n/g, "").replaceAll(
          /10\.0\.0\.1|0\.0\.0\.0/g,
          "127.0.0.1",
        )
          .replaceAll("/var/lib", folder.path)
      }
      console.log("result", result);`,
        /result 7/,
      );
    },
  },
  {
    page: "docs/operating/kubernetes.md",
    name: "a pod is probed without a certificate beside mutual TLS, and leaves on SIGTERM",
    blocks: ["POD_NAME"],
    test: (code) =>
      run(
        `Object.assign(process.env, { POD_NAME: "a", POD_IP: "127.0.0.1", PEERS: "localhost" });
      ${
        code.replaceAll(
          /"\/tls\/(.*?)"/g,
          (_, file) => JSON.stringify(`${root}tests/testdata/tls/${PEM[file]}.pem`),
        )
      }
      import { request } from "node:https";
      console.log("probed", ${get("8081/readyz")});
      process.on("exit", () => console.log("it left as", node.currentState));
      // As the kubelet asks over HTTPS: it takes any certificate, and shows none.
      request("https://127.0.0.1:8080/readyz", { rejectUnauthorized: false })
        .on("error", () => process.kill(process.pid, "SIGTERM")).end();`,
        /probed participant\n[^]*it left as terminating\n/,
      ),
  },
];

function blocksOf({ page, blocks }) {
  return blocks.map((part) => {
    const found = skippedBlocks().filter((one) => one.page === page && one.code.includes(part));
    assertEquals(found.length, 1, `blocks of ${page} with ${part}`);
    return found[0].code;
  });
}

/** A line such as `console.log(count); // 3`. The comment is a literal, in which `…` matches any text. */
const RESULT = /console\.log\((.*)\); \/\/ ((?:["'[{\d-]|true$|false$|undefined$).*)/gm;

/** Whole programs without an entry above: those that show a result, or are skipped for joining with the default address. */
function examples() {
  const listed = [...PROGRAMS, ...ELSEWHERE].flatMap(blocksOf);
  return codeBlocks().filter(({ page, code, isSkipped }) =>
    !listed.includes(code) && !(page in WITH_SERVER) &&
    (code.match(RESULT) !== null || (isSkipped && code.includes("await Cluster.join();")))
  );
}

/** Gives each member a free port, and turns each result into a call of `shows()`. */
function instrumented({ page, code, isSkipped }, index) {
  const results = [];
  const program = (isSkipped ? code.replace(/(?<=Cluster\.join\()(?:\{|(\)))/, ownPort) : code)
    .replaceAll(RESULT, (line, value, shown) => {
      results.push(`${page} (${index}.${results.length}): ${line}`);
      return `Reflect.get(globalThis, "shows")(${
        JSON.stringify(results.at(-1))
      }, ${value}, ${shown});`;
    });
  return { file: `// ${index}.ts\n${program}\nexport {};`, results };
}

const ownPort = (_, end) => `{ listen: "127.0.0.1:0",${end ? " })" : ""}`;

/** Programs that give a node one of the manual's own parts, and print "works". */
const OWN_PARTS = [
  [
    "an algorithm",
    "const modulo",
    `const advertiseAddr = "127.0.0.1:7001";
    const transport = memoryNetwork().transport(advertiseAddr);
    const node = new Node({ name: "a", clusterName: "x", advertiseAddr, transport, sharder: modulo });
    await node.start([]);
    await node.changeState("participant");
    console.log(node.sharder.lookup("user:42", 1)[0].name === "a" && "works");
    await node.stop();`,
  ],
  [
    "a gossip strategy",
    "class Heartbeats",
    `const network = memoryNetwork();
    const seeds = ["127.0.0.1:7001", "127.0.0.1:7002"];
    const options = { clusterName: "x", gossip, minClusterSize: 2 };
    const nodes = seeds.map((name) =>
      new Node({ ...options, name, advertiseAddr: name, transport: network.transport(name) })
    );
    await Promise.all(nodes.map((node) => node.start(seeds).then(() => node.ready)));
    console.log(nodes.every(({ peers }) => peers.length === 2) && "works");
    await Promise.all(nodes.map((node) => node.stop()));`,
  ],
  [
    "a transport",
    "function tunnelled",
    `const network = memoryNetwork();
    const via = (address: string) => address.replace(":7", ":9");
    function nodeAt(name: string): Node {
      const transport = tunnelled(network.transport(via(name)), via);
      return new Node({ name, clusterName: "x", advertiseAddr: name, transport });
    }

    const [a, b] = [nodeAt("127.0.0.1:7001"), nodeAt("127.0.0.1:7002")];
    await a.start([]);
    await b.start(["127.0.0.1:7001"]);
    console.log(b.peers.length === 2 && "works");
    await Promise.all([a.stop(), b.stop()]);`,
  ],
  [
    "a discovery",
    "const catalog",
    `const network = memoryNetwork();
    const nodes = [];
    for (const name of ["127.0.0.1:7001", "127.0.0.1:7002"]) {
      const transport = network.transport(name);
      nodes.push(new Node({ name, clusterName: "x", advertiseAddr: name, transport, discovery }));
      await nodes.at(-1).start();
      catalog.push(name);
    }
    console.log(nodes[1].peers.length === 2 && "works");
    await Promise.all(nodes.map((node) => node.stop()));`,
  ],
];

const PROCESSES = needs("posix", "net", "read", "write", "run", "env", "sys");

describe("programs in the manual", PROCESSES, () => {
  it("all run in a test", () => {
    const all = skippedBlocks();
    const tested = [...PROGRAMS, ...ELSEWHERE].flatMap(blocksOf);
    tested.push(...examples().map(({ code }) => code));
    for (const { blocks, file } of ELSEWHERE) {
      assert(blocks.every((part) => readFileSync(root + file, "utf8").includes(part)), file);
    }
    for (const [page, test] of Object.entries(WITH_SERVER)) {
      assert(readFileSync(root + test, "utf8").includes(`"${page}"`), test);
      tested.push(all.find((one) => one.page === page).code);
    }
    assertEquals(
      all.filter(({ code }) => !tested.includes(code)),
      [],
      "give each a plain `ts` fence, or an entry in PROGRAMS",
    );
  });

  for (const program of PROGRAMS.filter(({ on = runtime }) => on === runtime)) {
    it(`${program.page}: ${program.name}`, () => program.test(...blocksOf(program)));
  }

  // One process runs them all, since each start would load the package again.
  it("print the results in their comments", { skip: runtime !== "Deno" }, async () => {
    const all = examples().map(instrumented);
    const results = all.flatMap(({ results }) => results);
    assert(results.length > 40, `${results.length} results`);
    const folder = await saved("examples", all.map(({ file }) => file));
    await prints(
      `import { deepStrictEqual } from "node:assert";
      const pending = new Set(${JSON.stringify(results)});
      const done = Promise.withResolvers();
      globalThis.shows = (line, value, shown) => {
        try {
          const pattern = typeof shown === "string" && shown.split("…").map(RegExp.escape).join(".*");
          if (!pattern || typeof value !== "string" || !RegExp("^" + pattern + "$", "s").test(value)) {
            deepStrictEqual(value, shown);
          }
        } catch {
          console.error(line, "printed", value); // a throw might be caught as a handler's failure
          Deno.exit(1);
        }
        if (pending.delete(line) && pending.size === 0) done.resolve();
      };
      for (let index = 0; index < ${all.length}; index++) await import("${folder}" + index + ".ts");
      console.error("waiting for", pending);
      await done.promise;
      console.log("every result was printed");`,
      /every result was printed/,
      180_000,
    );
  });

  for (const [name, part, program] of OWN_PARTS) {
    it(`docs/modules/own-parts.md: ${name} works in a node`, () =>
      prints(
        `import { Node } from "@ck/cluster/membership";
        import { memoryNetwork } from "@ck/cluster/transport";
        ${codeBlocks().find(({ code }) => code.includes(part)).code}${program}`,
        /^works$/m,
      ));
  }

  it("docs/modules/own-parts.md: a snapshot of many chunks restores every script", async () => {
    const { code } = codeBlocks().find(({ code }) => code.includes("class Notes"));
    using directory = temporaryFolder();
    await prints(
      `${code}
      import { isDeepStrictEqual } from "node:util";
      import { FileLogStore, FileSnapshotStore, RaftNode } from "@ck/cluster/raft";
      import { memoryNetwork } from "@ck/cluster/transport";
      const self = { id: "a", address: "127.0.0.1:7001" };
      const directory = ${JSON.stringify(directory.path)};
      const open = (stateMachine) => RaftNode.open({
        ...self, clusterName: "notes", bootstrap: [self], stateMachine, forwardProposals: true,
        transport: memoryNetwork().transport(self.address),
        log: new FileLogStore({ directory, cluster: "notes", nodeId: "a" }),
        snapshots: new FileSnapshotStore({ directory: directory + "/snap" }),
      });
      let splitCharacters = 0;
      async function* counted(chunks) {
        for await (const chunk of chunks) {
          if (chunk[0] >> 6 === 2) splitCharacters++;
          yield chunk;
        }
      }
      const [before, after] = [new Notes(), new Notes()];
      after.restore = (chunks) => Notes.prototype.restore.call(after, counted(chunks));
      const first = await open(before);
      const value = "東京Київالقاهرةदिल्ली🗼".repeat(4_000);
      for (let key = 0; key < 40; key++) await first.propose(encode({ key, value }));
      await first.snapshot();
      await first.close();
      const { result } = await (await open(after)).propose(Uint8Array.of(0xff));
      const isSame = isDeepStrictEqual(before.values, after.values);
      console.log("restored", after.values.size, isSame, splitCharacters > 2, result);`,
      /restored 40 true true false/,
    );
  });

  it("docs/guides/from-clusterkit.md: one connection for each member, until it leaves", {
    skip: runtime !== "Deno",
  }, async () => {
    const { code } = codeBlocks().find(({ code }) => code.includes("function connections("));
    const program = `${code}
      import * as ck from "@ck/cluster";
      import { MigrationService, serveMigration } from "@ck/cluster/migrate";
      import { createClient } from "@connectrpc/connect";
      // Two members, each with a gRPC server.
      const coordination = ck.memory();
      async function join(name: string) {
        const cluster = await ck.Cluster.join({ name, coordination, secret: "s", partitions: 4 });
        const provide = { durable: false, export: () => [[name, ""] as const], import() {}, remove() {} };
        await serveMigration(cluster, { listen: "127.0.0.1:0", provide });
        await coordination.advance(5_000);
        return cluster;
      }
      await using a = await join("a");
      await using b = await join("b");
      const seen = new Set();
      const grpc = connections(a, "migration");
      for (const { id: partition, leader } of a.partitions) {
        const call = createClient(MigrationService, grpc.to(leader!))
          .streamPartition({ partition }, { headers: { authorization: "Bearer s" } });
        const [entry] = await Array.fromAsync(call);
        seen.add(entry!.key === leader!.name);
      }
      seen.add(grpc.open.size);
      await b.leave();
      await coordination.advance(1_000);
      console.log(...seen, grpc.open.size);`;
    await prints(program, /^true 2 1$/m);
  });

  it("docs/modules/node-operations.md: a rollout replaces a node in any state", async () => {
    const page = readFileSync(`${root}docs/modules/node-operations.md`, "utf8");
    const [, code] = /## Rollouts\n[^]*?```ts\n([^]*?)```/.exec(page);
    const program = `${code}
      import { swim } from "@ck/cluster/gossip/swim";
      import * as membership from "@ck/cluster/membership";
      import { memoryNetwork } from "@ck/cluster/transport";
      const network = memoryNetwork();
      let hosts = 0;
      async function start(name) {
        const advertiseAddr = "10.0.0." + ++hosts + ":1";
        const transport = network.transport(advertiseAddr);
        const node = new membership.Node({ name, advertiseAddr, clusterName: "x", transport, gossip: swim("fast") });
        await node.start(hosts === 1 ? [] : ["10.0.0.1:1"]);
        return node;
      }
      const witness = await start("a");
      const sees = async (state) => {
        for await (const peers of witness.watch()) {
          if (peers.find(({ name }) => name === "b")?.state === state) return;
        }
      };
      for (const states of [[], ["participant"], ["participant", "terminating"]]) {
        const node = await start("b");
        await sees("viewer");
        for (const state of states) await node.changeState(state);
        await shutDown(node, () => sees(states.length === 0 ? "viewer" : "terminating"));
        await sees(undefined);
      }
      await witness.stop();
      console.log("replaced");`;
    await prints(program, /replaced/);
  });

  it("docs/modules/raft.md: a Node's peers become voters", async () => {
    const page = readFileSync(`${root}docs/modules/raft.md`, "utf8");
    const [, code] = /It adds no members[^]*?```ts\n([^]*?)```/.exec(page);
    const program = `${code.replace("deadAfterMs", "intervalMs: 20, stabilizationMs: 0, $&")}
      import * as membership from "@ck/cluster/membership";
      import * as rafts from "@ck/cluster/raft";
      import { memoryNetwork, shareTransport } from "@ck/cluster/transport";
      const [network, stop] = [memoryNetwork(), new AbortController()];
      const all = await Promise.all([1, 2, 3].map(async (i) => {
        const [id, address] = ["n" + i, "10.0.0." + i + ":1"];
        const shared = shareTransport(network.transport(address));
        const node = new membership.Node({ name: id, advertiseAddr: address, clusterName: "x", transport: shared.gossip });
        const raft = await rafts.RaftNode.open({
          id, address, clusterName: "x", transport: shared.raft, ...(i === 1 && { bootstrap: [{ id, address }] }),
          log: new rafts.MemoryLogStore(), snapshots: new rafts.MemorySnapshotStore(),
          stateMachine: { apply: (all) => all, snapshot: () => [], restore() {} },
        });
        manageMembers(raft, node, stop.signal);
        return { node, raft };
      }));
      for (const [i, { node }] of all.entries()) await node.start(i === 0 ? [] : ["10.0.0.1:1"]);
      for await (const { config } of all[2].raft.watch()) if (config.voters.length === 3) break;
      stop.abort();
      await Promise.all(all.flatMap(({ node, raft }) => [raft.close(), node.stop()]));
      console.log("three voters");`;
    await prints(program, /three voters/);
  });

  it("docs/modules/raft.md: each run of a job is on one member, though clocks go wrong by hours", async () => {
    const page = readFileSync(`${root}docs/modules/raft.md`, "utf8");
    const [, code] = /## A job that runs on one node\n[^]*?```ts\n([^]*?)```/.exec(page);
    const wrong = `const { now } = Date;
      let hours = 8;
      Date.now = () => now() + 3_600_000 * (hours = -hours);`;
    const program = `${wrong}
      ${code}
      import * as rafts from "@ck/cluster/raft";
      import { memoryNetwork } from "@ck/cluster/transport";
      const network = memoryNetwork();
      const bootstrap = ["a", "b", "c"].map((id, i) => ({ id, address: "10.0.0." + (i + 1) + ":1" }));
      const members = await Promise.all(bootstrap.map(async ({ id, address }) => {
        const runs = new Runs();
        const node = await rafts.RaftNode.open({
          id, address, clusterName: "jobs", transport: network.transport(address), bootstrap,
          log: new rafts.MemoryLogStore(), snapshots: new rafts.MemorySnapshotStore(),
          stateMachine: runs, forwardProposals: true,
        });
        return { node, runs };
      }));
      const done = [];
      const turns = members.map(({ node, runs }) => takeTurns(node, runs, 100, (run) => done.push(run)));
      while (members.some(({ runs }) => runs.last < 3)) await setTimeout(10);
      await Promise.all(members.map(({ node }) => node.close()));
      await Promise.all(turns);
      console.log(done.length, "runs,", done.length - new Set(done).size, "twice");`;
    await prints(program, /[3-9] runs, 0 twice/);
  });
});
