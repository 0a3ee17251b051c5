/**
 * Checks of single options. Each throws a `TypeError` or `RangeError` that names the option.
 *
 * @module
 */
import { addressTexts, readAddress } from "../../../kit/addresses.ts";
import { aliasedVariable } from "../../../kit/environment.ts";
import { hostPort, parseIp, splitHostPort } from "../../../kit/pure/ip.ts";
import { suggestion } from "../../../kit/pure/nearest.ts";
import { shown } from "../../../kit/pure/words.ts";
import type { Backend } from "../../coordination/coordination.ts";
import type { MemberHooks } from "../../member/hook_calls.ts";
import type { MemberOptions, ResolvedOptions } from "../../member/resolved_options.ts";
import type { DataProvider } from "../../member/handoff/provider.ts";
import { type ClusterListeners, EVENT_TYPES } from "../../member/monitoring/event_map.ts";

type Unchecked = Partial<
  Pick<ResolvedOptions, "listeners" | "hooks" | "provide" | "replicas">
>;

const HOOKS = ["partitionAssigned", "partitionUnassigned", "leaderElected"];

function assertCallbacks(option: string, callbacks: object, names: readonly string[]): void {
  for (const [name, callback] of Object.entries(record(option, callbacks))) {
    if (!names.includes(name)) {
      fail(option, `must be of ${names.join(", ")}`, name, suggestion(name, names));
    }
    if (callback !== undefined && typeof callback !== "function") {
      fail(`${option}.${name}`, "must be a function", callback);
    }
  }
}

export function listenersOf({ listeners = {} }: Unchecked): ClusterListeners {
  assertCallbacks("listeners", listeners, EVENT_TYPES);
  return listeners;
}

/** Validates the hooks. Virtual time, if there is any, pauses while they run. */
export function hooksOf({ hooks = {} }: Unchecked, { hold }: Backend): MemberHooks {
  assertCallbacks("hooks", hooks, HOOKS);
  if (hold === undefined) return hooks;
  const { partitionAssigned, partitionUnassigned, leaderElected } = hooks;
  return {
    ...(partitionAssigned &&
      { partitionAssigned: (event) => hold(partitionAssigned.call(hooks, event)) }),
    ...(partitionUnassigned &&
      { partitionUnassigned: (event) => hold(partitionUnassigned.call(hooks, event)) }),
    ...(leaderElected && { leaderElected: leaderElected.bind(hooks) }),
  };
}

export function providerOf({ provide, replicas }: Unchecked): DataProvider | undefined {
  if (provide === undefined) return undefined;
  if (typeof provide !== "object" || provide === null) {
    fail("provide", "must be an object", provide);
  }
  for (const name of ["export", "import", "remove"] as const) {
    if (typeof provide[name] !== "function") {
      fail(`provide.${name}`, "must be a function", provide[name]);
    }
  }
  if (typeof provide.durable !== "boolean") {
    fail("provide.durable", "must be true or false", provide.durable);
  }
  const { limits = {} } = provide;
  if (typeof limits !== "object" || limits === null) {
    fail("provide.limits", "must be an object", limits);
  }
  for (const [name, value] of Object.entries(limits)) {
    if (name !== "entriesPerSecond" && name !== "bytesPerSecond") {
      fail("provide.limits", "must be of entriesPerSecond, bytesPerSecond", name);
    }
    if (value !== undefined && !(typeof value === "number" && value > 0)) {
      fail(`provide.limits.${name}`, "must be more than 0", value);
    }
  }
  if (replicas === undefined) {
    fail("replicas", "must be given together with 'provide': you write to each of them", replicas);
  }
  return provide;
}

/** Checks a member's advertised attributes. */
export function memberOptions(options: MemberOptions): MemberOptions {
  const { zone, weight, services = {}, metadata = {} } = options;
  text("zone", zone);
  if (weight !== undefined && !(typeof weight === "number" && weight >= 0 && weight <= 1_000)) {
    fail("weight", "must be from 0 to 1,000", weight);
  }
  for (const [name, addr] of Object.entries(record("services", services))) {
    const split = splitHostPort(String(addr).replace(/^:/, "host:"));
    if (name === "" || typeof addr !== "string" || split?.port === undefined) {
      fail(`services.${name}`, "must be host:port or :port", addr);
    }
  }
  const bytes = new TextEncoder().encode(JSON.stringify([services, metadata])).length;
  if (bytes > 4_096) fail("metadata", "must have at most 4 KiB with 'services'", `${bytes} bytes`);
  for (const [name, value] of Object.entries(record("metadata", metadata))) {
    if (typeof value !== "string") fail(`metadata.${name}`, "must be a string", value);
  }
  return {
    ...(zone !== undefined && { zone }),
    ...(weight !== undefined && { weight }),
    services: Object.freeze({ ...services }),
    metadata: Object.freeze({ ...metadata }),
  };
}

/** Parses and normalizes seeds. @throws {TypeError} When one is no `host:port`. */
export function seedsOf(seeds: readonly string[] | undefined): readonly string[] {
  const given = seeds ?? [aliasedVariable("SEEDS") ?? ""];
  if (!Array.isArray(given)) fail("seeds", "must be a list", given);
  const texts = addressTexts(given).filter((text) => text !== "");
  return [
    ...new Set(texts.map((text) => {
      const { host, port } = readAddress(text, {
        action: "join",
        subject: "each of 'seeds'",
        hasDefaultPort: false,
      });
      return hostPort(parseIp(host)?.text ?? host, port!);
    })),
  ];
}

export function text(option: string, value: unknown): string | undefined {
  if (value === undefined) return undefined;
  // deno-lint-ignore no-control-regex
  if (typeof value !== "string" || !/^[^\u0000-\u001f\u007f]{1,200}$/u.test(value)) {
    fail(option, "must be a string of 1 to 200 characters", value);
  }
  return value;
}

export function integer(option: string, value: unknown, min: number, max: number): number {
  if (!Number.isInteger(value) || (value as number) < min || (value as number) > max) {
    fail(option, `must be an integer from ${min} to ${max}`, value);
  }
  return value as number;
}

/** Parses a variable's decimal digits. `Number()` alone would also accept `0x3` and `1e2`. */
export function integerVariable(
  name: string,
  value: string | undefined,
  min: number,
  max: number,
): number | undefined {
  if (value === undefined) return undefined;
  return integer(name, /^\s*\d+\s*$/.test(value) ? Number(value) : value, min, max);
}

export function fail(option: string, rule: string, value: unknown, hint: string = ""): never {
  const Class = typeof value === "number" ? RangeError : TypeError;
  throw new Class(
    `Cannot create a member as '${option}' ${rule}: current value is ${shown(value)}${hint}`,
  );
}

function record<T extends object>(option: string, value: T): T {
  if (typeof value !== "object" || value === null || Symbol.iterator in value) {
    fail(option, "must be an object", value);
  }
  return value;
}
