/**
 * A real browser for tests and tasks: the machine's Chromium, driven by Playwright.
 *
 * @module
 */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";
import type { Browser } from "playwright-core";
import { needs } from "./_needs.ts";

const MISSING = "needs chromium on the PATH, or its path in CHROMIUM";

function chromiumPath(): string | undefined {
  const { CHROMIUM, PATH = "" } = process.env;
  return CHROMIUM || ["chromium", "chromium-browser", "google-chrome"]
    .flatMap((name) => PATH.split(delimiter).map((folder) => join(folder, name)))
    .find((path) => existsSync(path));
}

/** Options for `describe` and `it`: without a browser the tests are skipped, but with `CI=true` they run, and fail. */
export function needsBrowser(): { readonly skip: string | false } {
  const { skip } = needs("net", "read", "write", "run", "env", "sys");
  return { skip: skip || (chromiumPath() === undefined && process.env.CI !== "true" && MISSING) };
}

/** Starts a browser without a window that contacts nobody by itself. Close it. */
export async function openBrowser(): Promise<Browser> {
  const executablePath = chromiumPath();
  if (executablePath === undefined) throw new Error(`Cannot open a browser as it ${MISSING}`);
  const { chromium } = await import("playwright-core");
  return await chromium.launch({
    executablePath,
    handleSIGINT: false,
    handleSIGTERM: false,
    handleSIGHUP: false,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--no-proxy-server",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
    ],
  });
}
