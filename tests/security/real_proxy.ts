/** Debian's nginx and HAProxy on loopback. */
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { userInfo } from "node:os";
import process from "node:process";
import { freePorts } from "../_free_ports.ts";
import { eventually, Program } from "../support/program.ts";

export const PROXIES = ["nginx", "haproxy"] as const;

export interface RealProxy extends AsyncDisposable {
  /** The port with default settings. */
  readonly open: number;
  /** Ports with the rules from the manual. */
  readonly guarded: readonly number[];
  /** Sends no new requests to the server with this index, and uses all others. */
  exclude(index: number | undefined): Promise<void>;
}

/** Starts a proxy that balances over these ports, with its files in `dir`. */
export async function startProxy(
  name: typeof PROXIES[number],
  backends: readonly number[],
  dir: string,
): Promise<RealProxy> {
  const page = readFileSync(new URL("../../docs/operating/security.md", import.meta.url), "utf8");
  const rules = page.split(`\`\`\`${name}\n`)[1]!.split("```")[0];
  const [open, ...guarded] = await freePorts(name === "nginx" ? 3 : 2) as [number, ...number[]];
  const file = `${dir}/${name}.conf`;
  // With a slash after its host, `proxy_pass` decodes and normalizes the path.
  const nginx = (
    excluded?: number,
  ) => `daemon off; user ${userInfo().username}; pid ${dir}/pid; events {}
http {
  access_log off; gzip on;
  ${
    ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) =>
      `${kind}_temp_path ${dir}/${kind};`
    ).join(" ")
  }
  upstream app { ${
    backends.filter((_, at) => at !== excluded).map((port) => `server 127.0.0.1:${port};`).join(
      " ",
    )
  } }
  server { listen 127.0.0.1:${open}; location / { proxy_pass http://app; } }
  server { listen 127.0.0.1:${guarded[0]}; ${rules} location / { proxy_pass http://app; } }
  server { listen 127.0.0.1:${guarded[1]}; ${rules} location / { proxy_pass http://app/; } }
}`;
  const haproxy = `global
  stats socket ${dir}/admin.sock level admin
defaults
  mode http
  timeout connect 5000
  timeout client 50000
  timeout server 50000
  default_backend app
frontend open
  bind 127.0.0.1:${open}
frontend guarded
  bind 127.0.0.1:${guarded[0]}
${rules}
backend app
${backends.map((port) => `  server s${port} 127.0.0.1:${port}\n`).join("")}`;
  writeFileSync(file, name === "nginx" ? nginx() : haproxy);
  const program = new Program([
    `/usr/sbin/${name}`,
    ...name === "nginx" ? ["-e", "stderr", "-c"] : ["-db", "-f"],
    file,
  ], { detached: true });
  await eventually(
    `${name} listens`,
    async () => program.code !== undefined || await post(guarded[0]!, "/ckit/"),
  );
  if (program.code !== undefined) {
    throw new Error(`Cannot start Debian's ${name}: ${program.output}`);
  }
  async function exclude(index: number | undefined) {
    if (name === "nginx") {
      writeFileSync(file, nginx(index));
      return void process.kill(program.pid, "SIGHUP");
    }
    const commands = backends.map((port, at) =>
      `set server app/s${port} state ${at === index ? "drain" : "ready"}`
    );
    const socket = connect(`${dir}/admin.sock`);
    socket.write(`${commands.join(";")}\n`);
    await Array.fromAsync(socket);
  }
  return { open, guarded, exclude, [Symbol.asyncDispose]: () => program.end() };
}

/** Sends a path exactly as it is spelled. Proxies do not repeat a POST that a server has received. */
export async function post(
  port: number,
  path: string,
): Promise<{ readonly status: number; readonly body: string }> {
  const socket = connect(port, "127.0.0.1").setEncoding("utf8");
  socket.setTimeout(70_000, () => socket.destroy());
  socket.write(
    `POST ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`,
  );
  const text = (await Array.fromAsync(socket)).join("");
  return { status: Number(text.split(" ")[1]), body: text.split("\r\n\r\n")[1] ?? "" };
}
