// @ts-nocheck: test code
/** Simulates an edge runtime, in which `WebAssembly.Module` throws. */
import { assert } from "@std/assert";
import { kernel } from "./hash/_kernel.ts";
import { PlainKernel } from "./hash/_plain_kernel.ts";

const of = WebAssembly as { Module: unknown };
const { Module } = WebAssembly;
of.Module = function () {
  throw new WebAssembly.CompileError("Wasm code generation disallowed by embedder");
};
assert(kernel().run instanceof PlainKernel);
of.Module = Module;
