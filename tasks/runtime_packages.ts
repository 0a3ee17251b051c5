/**
 * The npm packages that contain the runtimes' executables. `install:check` compares them with the
 * registry.
 *
 * @module
 */

/** A machine, in the words of `process`. */
export interface Machine {
  readonly platform: string;
  readonly arch: string;
}

export interface RuntimePackage {
  readonly name: string;
  /** The major version that the tasks install. */
  readonly major: number;
  /** The executable's path in the package. */
  readonly executable: string;
}

/** The machines that have packages of all three runtimes. */
export const MACHINES: readonly Machine[] = ["linux", "darwin", "win32"]
  .flatMap((platform) => ["x64", "arm64"].map((arch) => ({ platform, arch })));

/** The packages to try, in order. There are none for an unknown machine. */
export function runtimePackages(
  runtime: "deno" | "bun" | "node",
  { platform, arch }: Machine,
): readonly RuntimePackage[] {
  if (!MACHINES.some((one) => one.platform === platform && one.arch === arch)) return [];
  const [isWindows, isArm] = [platform === "win32", arch === "arm64"];
  const executable = `${runtime === "deno" ? "" : "bin/"}${runtime}${isWindows ? ".exe" : ""}`;
  switch (runtime) {
    case "deno": {
      const name = `@deno/${platform}-${arch}${platform === "linux" ? "-glibc" : ""}`;
      return [{ name, major: 2, executable }];
    }
    case "bun":
      return (isArm ? ["aarch64"] : ["x64", "x64-baseline"]).map((cpu) => (
        { name: `@oven/bun-${isWindows ? "windows" : platform}-${cpu}`, major: 1, executable }
      ));
    case "node": {
      const system = isWindows ? "win" : platform === "darwin" && isArm ? "bin-darwin" : platform;
      return [{ name: `node-${system}-${arch}`, major: 26, executable }];
    }
  }
}
