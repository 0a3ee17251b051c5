import process from "node:process";

/** What a test may do that Deno asks permission for. */
export type Permission = "net" | "read" | "write" | "run" | "env" | "sys";

/** `"posix"` stands for signals, a shell, file modes and symbolic links, which Windows lacks or restricts. */
export type System = "linux" | "posix";

interface DenoPermissions {
  readonly permissions: { querySync(descriptor: { name: Permission }): { state: string } };
}

/**
 * Options for `describe` and `it` of tests that open sockets, read files or start processes: under bare `deno test`, which grants
 * nothing, they are reported as ignored; `deno task test` grants everything and runs them, as do Bun and Node.
 * A test that names a system is reported as skipped on the others.
 */
export function needs(
  ...wanted: readonly (Permission | System)[]
): { readonly skip: string | false } {
  if (wanted.includes("linux") && process.platform !== "linux") return { skip: "needs Linux" };
  if (wanted.includes("posix") && process.platform === "win32") {
    return { skip: "needs Linux or macOS" };
  }
  const permissions = wanted.filter((name) => name !== "linux" && name !== "posix");
  const deno = (globalThis as { Deno?: DenoPermissions }).Deno;
  const missing = deno === undefined
    ? []
    : permissions.filter((name) => deno.permissions.querySync({ name }).state !== "granted");
  return {
    skip: missing.length > 0 && `needs --allow-${missing.join(", --allow-")}: see deno task test`,
  };
}
