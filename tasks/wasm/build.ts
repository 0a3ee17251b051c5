/**
 * `deno run -A tasks/wasm/build.ts` rebuilds `shard/hash/_kernel_bytes.ts` from `kernel.as.txt` and
 * `text.wat`. `--check` only verifies that the committed bytes match the source. Needs the npm
 * registry (assemblyscript 0.28.21, binaryen).
 */
import { encodeHex } from "@std/encoding";

function literal(bytes: Uint8Array): string {
  const lines = encodeHex(bytes).match(/.{1,92}/g) ?? [];
  return lines.map((line) => `  "${line}"`).join(" +\n");
}

/** A binaryen feature flag that its JavaScript binding does not name. */
const CUSTOM_DESCRIPTORS = 1 << 21;

const root = new URL("../../", import.meta.url);
const target = new URL("shard/hash/_kernel_bytes.ts", root);
const directory = await Deno.makeTempDir();

try {
  await Deno.copyFile(new URL("tasks/wasm/kernel.as.txt", root), `${directory}/kernel.ts`);
  const { success } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-config", "npm:assemblyscript@0.28.21/asc", "kernel.ts"]
      .concat([
        "-O3",
        "--shrinkLevel",
        "1",
        "--runtime",
        "stub",
        "--noAssert",
        "--noExportMemory",
        "--importMemory",
      ])
      .concat(["--initialMemory", "2", "--textFile", "kernel.wat"]),
    cwd: directory,
    stdout: "inherit",
    stderr: "inherit",
  }).output();
  if (!success) Deno.exit(1);
  const { default: binaryen } = await import("npm:binaryen@131.0.0-nightly.20260721");
  const kernel = await Deno.readTextFile(`${directory}/kernel.wat`);
  const strings = await Deno.readTextFile(new URL("tasks/wasm/text.wat", root));
  const module = binaryen.parseText(
    kernel.replace(/\(import "env" "memory".*\n/, (line) => `${line}${strings}\n`),
  );
  // Without custom descriptors, whose exact types no engine reads yet.
  module.setFeatures(binaryen.Features.All & ~CUSTOM_DESCRIPTORS);
  binaryen.setOptimizeLevel(2);
  binaryen.setShrinkLevel(1);
  module.optimize();
  const bytes = module.emitBinary();
  const text = [
    "// Written by tasks/wasm/build.ts from kernel.as.txt and text.wat beside it: do not edit.",
    "",
    `/** The WebAssembly module of the kernel (${bytes.length} bytes), in hexadecimal: gzip sees its repetitions, which base64 hides. */`,
    `export const KERNEL_HEX: string =\n${literal(bytes)};`,
    "",
  ].join("\n");
  if (Deno.args.includes("--check")) {
    const same = await Deno.readTextFile(target) === text;
    // deno-lint-ignore no-console
    console.log(same ? "kernel bytes are reproducible" : "kernel bytes differ from the source");
    if (!same) Deno.exit(1);
  } else {
    await Deno.writeTextFile(target, text);
    // deno-lint-ignore no-console
    console.log(`${bytes.length} bytes`);
  }
} finally {
  await Deno.remove(directory, { recursive: true });
}
