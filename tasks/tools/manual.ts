/**
 * Runs the manual's programs against the packed package.
 *
 * @module
 */
import { cpSync, readFileSync } from "node:fs";
import { codeBlocks } from "../../tests/_harness_manual.ts";
import { rootFolder, type RuntimeName } from "../runtimes.ts";
import type { Project } from "./project.ts";

/** The examples read these by a relative path. */
const CERTIFICATES = "tests/testdata/tls";

/** Installs the development dependencies that the manual or its tests import, or that those imports need. */
function installImports(project: Project): Promise<void> {
  const read = (path: string): string => readFileSync(rootFolder + path, "utf8");
  const code = [read("tests/docs_test.ts"), ...codeBlocks().map(({ code }) => code)].join();
  const { devDependencies, peerDependencies } = JSON.parse(read("package.json"));
  const own = JSON.parse(readFileSync(`${project.folder}/package.json`, "utf8"));
  project.write("package.json", JSON.stringify({ ...own, type: "module" }));
  cpSync(rootFolder + CERTIFICATES, `${project.folder}/${CERTIFICATES}`, { recursive: true });
  return project.install(
    Object.entries<string>(devDependencies)
      .filter(([name]) => name in peerDependencies || code.includes(`from "${name}"`))
      .map(([name, range]) => `${name}@${range.replace("file:./", `file:${rootFolder}`)}`),
  );
}

/** The servers and the printed results that `tests/docs_test.ts` checks. */
export async function manualPrograms(project: Project, runtime: RuntimeName): Promise<void> {
  await installImports(project);
  const task = [Deno.execPath(), "task", `--config=${rootFolder}deno.json`];
  await project.run([...task, "test", runtime, "tests/docs_test.ts"], 0, {
    MANUAL_PROJECT: `${project.folder}/`,
  });
}

/** The blocks that `deno test --doc` runs on the sources, on Node. */
export async function manualExamples(project: Project): Promise<void> {
  await installImports(project);
  const imports = codeBlocks().filter(({ code, isSkipped }) =>
    !isSkipped && !/\bDeno\.|"npm:/.test(code)
  )
    .map(({ page, code }, index) => {
      project.write(`${page}.${index}.ts`, code);
      return `await import("./${page}.${index}.ts");\n`;
    });
  project.write("all.js", `${imports.join("")}process.exit();`);
  await project.run(["node", "all.js"], 0, { PORT: "0", CK_LISTEN: "127.0.0.1:0" });
}
