/**
 * The parts of Deno with which `fetch` bypasses the proxy of the environment.
 *
 * @module
 */
const PROXY_VARIABLES = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"];

export interface HttpClient {
  close(): void;
}

export interface DenoRuntime {
  createHttpClient(options: Record<string, unknown>): HttpClient;
  readonly env: { get(name: string): string | undefined };
  readonly permissions: {
    querySync(descriptor: { name: "env"; variable: string }): { state: string };
  };
}

/** Whether `fetch` would send peers' traffic to a proxy. It reads the environment with or without permission. */
export function proxied(): boolean {
  const { Deno } = globalThis as unknown as { Deno: DenoRuntime };
  return PROXY_VARIABLES.flatMap((name) => [name, name.toLowerCase()]).some((variable) =>
    Deno.permissions.querySync({ name: "env", variable }).state === "granted" &&
    Deno.env.get(variable)
  );
}
