import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import process from "node:process";
import { assert } from "@std/assert";
import { needs } from "./_needs.ts";

const root = fileURLToPath(new URL("..", import.meta.url));

const runtimes = {
  Deno: ["run", "-A", "--quiet", "-"],
  Bun: ["run", "-"],
  Node: ["--conditions=source", "--input-type=module-typescript", "-"],
} as const;

/** Which of the three this is; `process.version` would not tell. */
function here(): keyof typeof runtimes {
  if ("Deno" in globalThis) return "Deno";
  return "Bun" in globalThis ? "Bun" : "Node";
}

/** A port that was free a moment ago. */
function freePort(): Promise<number> {
  return new Promise((resolve, reject) => {
    const server = createServer().on("error", reject);
    server.listen(0, "127.0.0.1", () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });
}

/** Runs a program from a page on this runtime until it has printed what it should. */
async function prints(program: string, expected: RegExp): Promise<void> {
  const child = spawn(process.execPath, [...runtimes[here()]], {
    cwd: root,
    stdio: ["pipe", "pipe", "inherit"],
    env: { ...process.env, NO_COLOR: "1" },
  });
  try {
    child.stdin!.end(program);
    await new Promise<void>((resolve, reject) => {
      let printed = "";
      child.stdout!.on("data", (chunk) => {
        printed += chunk;
        if (expected.test(printed)) resolve();
      });
      child.on("error", reject);
      child.on("close", () => reject(new Error(`it ended; it printed: ${printed}`)));
    });
  } finally {
    child.kill("SIGKILL");
  }
}

/** The first program below a heading, with free ports in the place of its own. */
async function program(page: string, heading: string, ...ports: number[]): Promise<string> {
  const text = readFileSync(`${root}docs/${page}`, "utf8");
  const block = new RegExp(`^#+ ${heading}\\n[^]*?\`\`\`ts(?: ignore)?\\n([^]*?)\`\`\``, "m").exec(
    text,
  )
    ?.[1];
  assert(block !== undefined, `no program below ${heading}`);
  let shown = block;
  for (const port of ports) shown = shown.replaceAll(String(port), String(await freePort()));
  return shown;
}

describe("programs in the README", needs("net", "read", "write", "run", "env"), () => {
  const uses = [
    ["a job runs", "", /writes the report of \d{4}-/],
    ["a cart keeps its items", `"/carts/ada", { method: "POST", body: "tea" }`, /:1} {"items":2}/],
    ["a page is made once", `"/pages/news"`, /(news, made at \d+) \1\n/],
  ] as const;
  for (const [index, [name, request, expected]] of uses.entries()) {
    it(name, async () => {
      const blocks = [...readFileSync(`${root}README.md`, "utf8").matchAll(/```ts.*\n([^]*?)```/g)];
      assert(blocks.length === uses.length, "each program has its test");
      const ask = `await (await fetch("http://127.0.0.1:3000" + ${request})).text()`;
      const shown = (blocks[index]![1]! + (request && `console.log(${ask}, ${ask});`))
        .replace("Cluster.join()", 'Cluster.join({ listen: "127.0.0.1:0" })')
        .replace("process.env.PORT ?? ", "")
        .replaceAll("3000", String(await freePort()));
      await prints(shown, expected);
    });
  }
});

describe("programs in docs/", needs("net", "read", "write", "run", "env"), () => {
  it("transport.md: the transport in this runtime's own server takes a packet", async () => {
    const shown = await program("modules/transport.md", here(), 12345);
    const port = /port: (\d+)/.exec(shown)![1];
    const packet = `http2().send("127.0.0.1:${port}", Uint8Array.of(1, 2, 3));`;
    await prints(`${shown}\n${packet}\n`, /1,\s*2,\s*3/);
  });

  it("kubernetes.md: probes without a certificate get in beside mutual TLS", async () => {
    const shown = await program("operating/kubernetes.md", "Probes beside mutual TLS", 8080, 8081);
    const [port, probed] = [...shown.matchAll(/port: (\d+)/g)].map(([, found]) => found);
    const probes = `
      import { request } from "node:https";
      console.log("probed", await (await fetch("http://127.0.0.1:${probed}/readyz")).text());
      // As the kubelet asks over HTTPS: it takes any certificate, and shows none.
      request("https://127.0.0.1:${port}/readyz", { rejectUnauthorized: false })
        .on("error", () => console.log("refused")).end();
    `;
    await prints(`${shown}\n${probes}\n`, /probed participant[^]*refused/);
  });

  it("embedding.md: a server of HTTP/1.1 beside the node's own port", async () => {
    const shown = await program(
      "modules/node-embedding.md",
      "Express, Fastify, Next.js",
      7946,
      3000,
    );
    const port = /app\.listen\((\d+)/.exec(shown)![1];
    const ask = `app.on("listening", async () => {
      const response = await fetch("http://127.0.0.1:${port}/");
      console.log("the owner is", await response.text());
    });`;
    await prints(`${shown}\n${ask}\n`, /the owner is a\n/);
  });

  it("embedding.md: a module that is loaded again finds the node of the first time", async () => {
    const shown = await program("modules/node-embedding.md", "Hot reload", 7946, 7947);
    const folder = new URL("../.runtimes/hot/", import.meta.url);
    await mkdir(folder, { recursive: true });
    // Where runtimes were installed, that folder is a package of its own.
    await writeFile(new URL("cluster.ts", folder), shown.replace("@ck/cluster", "../../mod.ts"));
    const loads = [1, 2].map((load) => `await import("${folder}cluster.ts?${load}")`);
    await prints(
      `const [one, two] = [${loads}];
      const isKept = await one.clusterNode() === await two.clusterNode();
      console.log(one === two ? "one module" : "two modules", isKept ? "one node" : "two nodes");`,
      /two modules one node/,
    );
  });

  it("raft.md: a job goes on though clocks go wrong by hours", async () => {
    const shown = await program("modules/raft.md", "A job that runs on one node");
    const wrong = `const { now } = Date;
      let hours = 8;
      Date.now = () => now() + 3_600_000 * (hours = -hours);`;
    await prints(`${wrong}\n${shown}\nconsole.log(done.length, "runs")`, /[3-9] runs/);
  });

  it("kubernetes.md: the pod's program gets ready, and leaves on SIGTERM", async () => {
    const shown = await program("operating/kubernetes.md", "A Node in a pod", 8080);
    const probe = `const response = await fetch(\`http://127.0.0.1:\${port}/readyz\`);
      console.log(response.status, await response.text());
      process.on("exit", () => console.log("it left as", node.currentState));
      process.kill(process.pid, "SIGTERM");`;
    const pod = `process.env.POD_IP = "127.0.0.1";`; // the machine may have only loopback
    await prints(`${pod}\n${shown}\n${probe}\n`, /200 participant\n[^]*it left as terminating\n/);
  });
});
