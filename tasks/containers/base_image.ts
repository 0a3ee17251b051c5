/**
 * A stand-in for a runtime's official image, made of this machine's files, so that the check needs
 * no image registry.
 *
 * @module
 */
import { chmodSync, copyFileSync, existsSync, mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { outputOf } from "../kubernetes/processes.ts";

/** The name of the imported image. */
export const BASE_IMAGE = "localhost/base";

/** The programs that the Dockerfiles use besides the runtime. */
const PROGRAMS = ["sh", "chmod", "chown", "mkdir", "rm"];
const CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt";

/** Builds the image in `folder`, and imports it with the command `podman`. */
export async function importBaseImage(
  podman: readonly string[],
  folder: string,
  runtime: { readonly name: string; readonly command: string },
): Promise<void> {
  const root = `${folder}/base`;
  const add = (from: string, to: string = from): void => {
    mkdirSync(dirname(root + to), { recursive: true });
    copyFileSync(from, root + to);
  };
  // The image has no `ld.so.cache`, by which this machine may find libraries in other folders.
  const libraryDirs = new Set<string>();
  const addProgram = async (command: string, to: string): Promise<void> => {
    const path = (await outputOf(["sh", "-c", 'command -v "$0"', command])).trim();
    add(path, to);
    for (const [library] of (await outputOf(["ldd", path])).matchAll(/\/\S+/g)) {
      add(library);
      libraryDirs.add(dirname(library));
    }
  };
  for (const name of PROGRAMS) await addProgram(name, `/bin/${name}`);
  await addProgram(runtime.command, `/usr/local/bin/${runtime.name}`);
  mkdirSync(`${root}/tmp`);
  chmodSync(`${root}/tmp`, 0o1777);

  // The builds install from the registry that this machine uses, and trust what it trusts.
  const registry = (await outputOf(["npm", "config", "get", "registry"])).trim();
  const env = [
    "PATH=/usr/local/bin:/bin",
    `LD_LIBRARY_PATH=${[...libraryDirs].join(":")}`,
    `NPM_CONFIG_REGISTRY=${registry}`,
  ];
  const certificates = process.env.NODE_EXTRA_CA_CERTS ?? CERTIFICATES;
  if (existsSync(certificates)) {
    add(certificates, CERTIFICATES);
    env.push(`NODE_EXTRA_CA_CERTS=${CERTIFICATES}`, `DENO_CERT=${CERTIFICATES}`);
  }

  await outputOf(["tar", "-C", root, "-cf", `${root}.tar`, "."]);
  const changes = env.map((variable) => `--change=ENV ${variable}`);
  await outputOf([...podman, "import", "--quiet", ...changes, `${root}.tar`, BASE_IMAGE]);
  for (const path of [root, `${root}.tar`]) rmSync(path, { recursive: true });
}
