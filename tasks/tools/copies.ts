/**
 * Three copies of a server, each a member, for the checks of libraries.
 *
 * @module
 */
import { freePorts } from "../../tests/_free_ports.ts";
import type { Program } from "../../tests/support/program.ts";
import type { Project } from "./project.ts";

/** Ends a server's main file, which imports the manual's `connect`. */
export const READY = `
const cluster = await connect();
while (cluster.replicas("bullmq").length < 3) await new Promise((next) => setTimeout(next, 100));
console.log("ready");
`;

/** One running copy. */
export interface Copy {
  readonly program: Program;
  readonly url: string;
  /** The member's address. */
  readonly addr: string;
  /** Sends `body` as JSON, and reads the whole response. */
  request(
    method: string,
    path: string,
    options?: { readonly body?: unknown; readonly headers?: Readonly<Record<string, string>> },
  ): Promise<{ readonly status: number; readonly headers: Headers; readonly text: string }>;
}

/** Compiles a project's TypeScript as `nest new` configures it, with strict types. */
export async function compile(project: Project, file: string): Promise<void> {
  project.write("package.json", '{ "type": "module" }');
  await project.run([
    "tsc",
    ...["--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2023"],
    ...["--types", "node", "--experimentalDecorators", "--emitDecoratorMetadata", file],
  ]);
}

/** Starts a file that listens on `PORT` and ends with {@link READY}. Disposal kills the copies. */
export async function threeCopies(
  project: Project,
  file: string,
  env: Readonly<Record<string, string>> = {},
): Promise<readonly [Copy, Copy, Copy] & AsyncDisposable> {
  const ports = await freePorts(6);
  const seeds = ports.slice(3).map((port) => `127.0.0.1:${port}`);
  const copies = seeds.map((listen, at): Copy => {
    const url = `http://127.0.0.1:${ports[at]}`;
    const own = { PORT: String(ports[at]), CK_LISTEN: listen, CK_SEEDS: seeds.join() };
    return {
      program: project.start(["node", file], { ...env, ...own }),
      url,
      addr: listen,
      async request(method, path, { body, headers } = {}) {
        const response = await fetch(url + path, {
          method,
          headers: { connection: "close", "content-type": "application/json", ...headers },
          body: body === undefined ? null : JSON.stringify(body),
          signal: AbortSignal.timeout(60_000),
        });
        return { status: response.status, headers: response.headers, text: await response.text() };
      },
    };
  }) as [Copy, Copy, Copy];
  await Promise.all(copies.map(({ program }) => program.writes("out", "ready\n")));
  return Object.assign(copies, {
    async [Symbol.asyncDispose]() {
      await Promise.all(copies.map(({ program }) => program.end()));
    },
  });
}

/** Sends requests at once, and counts the responses by status. */
export async function statuses(
  length: number,
  send: (at: number) => Promise<{ readonly status: number }>,
): Promise<Record<number, number>> {
  const counts: Record<number, number> = {};
  for (const { status } of await Promise.all(Array.from({ length }, (_, at) => send(at)))) {
    counts[status] = (counts[status] ?? 0) + 1;
  }
  return counts;
}
