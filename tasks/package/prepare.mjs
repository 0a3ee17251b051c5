/**
 * npm's `prepare` script, which builds the package. If devDependencies are missing, as when Bun
 * installs from a git URL, it installs the bundler temporarily.
 *
 * @module
 */
import { execFileSync, execSync } from "node:child_process";
import { mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import process from "node:process";
import { fileURLToPath } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));

/** Installs the bundler where only the build resolves it. */
async function fetchBundler() {
  const { devDependencies: { rolldown } } = JSON.parse(
    await readFile(`${here}../../package.json`, "utf8"),
  );
  const folder = await mkdtemp(`${here}bundler-`);
  try {
    await writeFile(`${folder}/package.json`, JSON.stringify({ dependencies: { rolldown } }));
    const client = process.env.npm_config_user_agent?.startsWith("bun") ? "bun" : "npm";
    // On Windows, npm needs a shell.
    execSync(`${client} install --ignore-scripts`, { cwd: folder, stdio: "inherit" });
    await rename(`${folder}/node_modules`, `${here}node_modules`);
  } finally {
    await rm(folder, { recursive: true });
  }
}

if (parseInt(process.versions.node) < 26) {
  // The bundler's own error would not name the cause.
  console.error(
    `Cannot build as Node must be 26 or newer: current value is ${process.versions.node}`,
  );
  process.exit(1);
}

let fetched = false;
try {
  import.meta.resolve("rolldown");
} catch {
  await fetchBundler();
  fetched = true;
}
// Windows cannot delete the bundler's binary while a process has it loaded.
execFileSync(process.execPath, [`${here}build.mjs`], { stdio: "inherit" });
if (fetched) await rm(`${here}node_modules`, { recursive: true });
// Bun installs all of a git repository, and would follow these paths from the `bin` to the sources.
if (/[\\/]node_modules[\\/]/.test(here)) await rm(`${here}../../jsconfig.json`, { force: true });
