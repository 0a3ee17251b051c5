/**
 * Finds and classifies the test files. A new file needs no entry here: it joins the quick tier, and
 * its source decides whether CI also runs it on Bun and Node.
 *
 * @module
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { rootFolder } from "./runtimes.ts";

/** Test files that need an outside program, wait in real time, or run long simulations. */
const SLOW: readonly RegExp[] = [
  /\/bullmq\/(api\/link|bounds|copy|monitoring|parity)_test/,
  /^(examples|tests\/embedding)\//,
  /^adapters\/(bullmq|calls|counters|express-session|host|keyv|rate-limit|rate-limit\/tolerance|rate-limiter-flexible|socket\.io\/parity|unstorage)_test/,
  /\/(browser|database\/heads|etcd|fuzz|postgres|scale|faults|processes)_test/,
  /^cli\/(backup|commands|operator|salvage|secret|tls|token|up)_test/,
  /\/client\/(call|channel|client|locks|data\/(data|failover|requests))_test/,
  /(^|\/)(jobs\/api\/once|store\/(wal\/restart|memory\/(budget|zones))|raft\/wal\/damage)_test/,
  /^(transport\/(faulty|server\/drain|protocols\/protocols)|gossip\/conformance|shard\/hash\/kernel)_test/,
  /^cluster\/(strategies|http\/(forward|read_access)|start\/\w+\/(environment|hot_reload|mistakes|namespaces|saved_data))_test/,
  /\/member\/(handoff\/(durable|provide)|shutdown\/(listener_drain|successors|votes)|monitoring\/status\/status)_test/,
  /^cluster\/acceptance\/(bootstrap|failed_process|gossip|join|gone_members|lost_majority|messages|process|survivors)_test/,
  /^cluster\/acceptance\/(events|failed_member|membership|moves|partial_failures|probation|protocol|rebalance_delay|shortfall)_test/,
  /^gossip\/(swim\/wire\/msgpack|scuttlebutt\/(tests\/lifecycle|wire\/codec))_test/,
  /\/objects\/tests\/(alarms|lifecycle|member|slow_handlers|sockets|storage)_test/,
  /\/jobs\/api\/(cron|gaps|guarantees|lock_failover)_test/,
  /\/coordination\/(etcd\/manual|etcd\/client\/gateway|postgres\/(privileges|url_pool)|placement\/plan_laws)_test/,
  /^gossip\/swim\/tests\/scenarios_test/,
  /^tests\/(growth|security|shapes)\//,
  /^cluster\/(member\/(monitoring\/inventory|operator)\/|thread\/surroundings_test)/,
  /^kit\/lock\//,
  /(^adapters\/socket\.io|\/channels\/api\/(channel|sockets))_test/,
  /\/queues\/api\/failures_test/,
  /\/collections\/api\/(durability|histories|redis)_test/,
  /^membership\/tests\/node_interleavings_test/,
  /\/objects\/(tests\/servers|\w+\/guarantees)_test/,
  /^raft\/node\/raft_node_(chaos|disk|http2|tls)_test/,
  /^raft\/(wal\/(crash|kill|lock_holders)|core\/rules\/random_walk)_test/,
  /^shard\/(bundle|movement_laws|plain_kernel)_test/,
  /^sim\/(cluster|objects|planted|protocols)\//,
  /^sim\/campaign\/(campaign|churn|determinism|shrink)_test/,
  /^cluster\/(store\/(guarantees|policies|wal\/(rollback|short_log))|member\/backup\/(backup|large)|coordination\/raft\/original)_test/,
  /^tasks\/(sim\/main|usage|runtimes)_test/,
  /^tests\/(cluster|cluster_members|docs|draining|monitoring|readme|recipes|sharded_cache|size_limits|interop\/driver)_test/,
  /^transport\/(tests\/http2\w*|http1\/conformance|server\/(listen_faults|limits|shutdown))_test/,
];

/** Quick files that take seconds. A plain `deno test` uses one core, so it leaves them out too. */
const LONG: readonly RegExp[] = [
  /\/bullmq\/(backlog|standby)_test/, // BullMQ also needs permissions to load
  /^cluster\/(thread\/blocked|http\/(api|mounts)|member\/(monitoring\/metrics\/\w+|backup\/format))_test/,
  /^tests\/bursts_test/,
  /^cluster\/(acceptance\/(bad_input|secret_rotation)|client\/topology)_test/,
  /^cluster\/store\/(invalidation|operations|table\/table|wire\/methods)_test/,
  /^cluster\/store\/(wal\/(batch_body|hung_disk|journal)|server\/(distant_join|expiry_clock|snapshot_transfer))_test/,
  /\/coordination\/(core\/bootstrap\/bootstrap|external\/secret_verifier)_test/,
  /^(raft\/(snapshot\/(order|file_snapshot_store)|node\/raft_node_damaged_snapshot)|transport\/memory\/memory_conn)_test/,
  /^gossip\/(swim\/tests\/core_(exchanges|hostile)|scuttlebutt\/tests\/exchange)_test/,
  /\/queues\/api\/(batches|controls|idle|silent_workers|suspects)_test/,
  /(\/procedures\/loads|\/jobs\/api\/exclusive|^sim\/linearizability\/check)_test/,
  /^cluster\/store\/wal\/(directories|histories|restored_voters)_test/,
  /^cluster\/(acceptance\/(addresses|first_writes|overload|superseded)|thread\/bridge\/bridge)_test/,
  /\/(objects\/tests\/bursts|collections\/api\/availability|jobs\/engine\/(cron|disposal))_test/,
  /^(sim\/campaign\/agreement\/targets|raft\/node\/raft_node_user_code)_test/,
];

/** Whether a plain `deno test` runs a test file. */
export function runsInPlainTest(file: string): boolean {
  return isQuick(file) && !LONG.some((pattern) => pattern.test(file));
}

/** Test files whose processes need both cores of a small machine. */
export function needsQuietMachine(file: string): boolean {
  return file.endsWith("examples/without-redis/deploy_test.ts");
}

/** Whether a test file, given relative to the root, belongs to the quick tier. */
export function isQuick(file: string): boolean {
  return !SLOW.some((pattern) => pattern.test(file.replace(/^\.\//, "")));
}

const SKIPPED_FOLDERS = /^(\.|(node_modules|dist)$)/;

/** The files that match a pattern and are not generated, relative to the root and sorted. */
export function sourceFiles(pattern: RegExp, folder = ""): string[] {
  return readdirSync(rootFolder + folder, { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name;
    if (!entry.isDirectory()) return pattern.test(path) ? [path] : [];
    return SKIPPED_FOLDERS.test(entry.name) ? [] : sourceFiles(pattern, `${path}/`);
  }).sort();
}

/** All TypeScript and JavaScript modules. */
export function codeFiles(): string[] {
  return sourceFiles(/\.(ts|mjs)$/);
}

/** All test files, relative to the root and sorted. */
export function testFiles(): string[] {
  return codeFiles().filter((path) => path.endsWith("_test.ts"));
}

/**
 * Tasks run only on Deno, and `determinism_test.ts` compares the simulator's traces itself. The tests
 * of growth count the same objects on every runtime.
 */
const TOOLING = /^(sim|tasks|bench|tests\/(growth|released))\//;
/** Tests that do I/O declare it with `needs()`, `needsEtcd()` or the like. */
const IO =
  /\bneeds([A-Z]\w*)?\((?!"env"\))|"node:(fs|net|tls|dns|dgram|http|child_process|worker_threads)/;
const REAL_TIMERS =
  /\b(setTimeout|setInterval|setImmediate|systemClock)\b|AbortSignal\.timeout|"node:timers/;
const CODEC_PATH =
  /hash|codec|http|monitoring\/metrics|wire|format|encod|frame|vectors|crc|checksum|fuzz/;
const PLATFORM_API =
  /"node:(?!test")|\b(Bun|Deno|globalThis|crypto|Intl|WebAssembly|Buffer|DataView|TextDecoder|structuredClone|WeakRef|(Compression|Decompression)Stream)\b/;

/**
 * The most that a test needs of its runtime: `"io"` for sockets, processes, disk or real timers,
 * `"platform"` for codecs, hashes and other APIs that each runtime implements itself, else `"pure"`.
 */
export type TestKind = "io" | "platform" | "pure";

/** Classifies a test by its source, its harnesses and the module that it is named after. */
export function kindOf(file: string, read: (path: string) => string = readSource): TestKind {
  const codeOf = (path: string): string => read(path).replace(/^\s*(\/?\*|\/\/).*$/gm, "");
  const own = codeOf(file);
  if (file.startsWith("sim/")) return "pure";
  if (IO.test(own) || REAL_TIMERS.test(own)) return "io";
  const harnesses = [...own.matchAll(/from "(\.[^"]*\/(?:_harness|_conformance|support\/)[^"]*)"/g)]
    .map(([, path]) => codeOf(posix.join(posix.dirname(file), path!)));
  if (harnesses.some((code) => IO.test(code))) return "io";
  const code = own + codeOf(file.replace(/_test\.ts$/, ".ts"));
  return CODEC_PATH.test(file) || PLATFORM_API.test(code) || REAL_TIMERS.test(code)
    ? "platform"
    : "pure";
}

const MARKDOWN = /\.md\b|\bdocs\/|_harness_manual|\btasks\/(doc|jsr|pack|tools)/;

/** Whether a test names a page, or a module that reads pages. The tasks' own tests all count. */
export function mayReadMarkdown(file: string): boolean {
  return file.startsWith("tasks/") || MARKDOWN.test(readSource(file));
}

/** Whether CI runs a test file on Bun and Node too. */
export function canDifferByRuntime(file: string): boolean {
  return !TOOLING.test(file) && kindOf(file) !== "pure";
}

/** The tests of these modules exercise the runtime's own sockets, files and servers most directly. */
const RUNTIME_LAYERS = /^(kit|raft|transport|tests\/embedding)\//;
/** These need Bun's bundler, and skip themselves on Deno. */
const BUNDLING = /^(cluster\/client\/browser|shard\/bundle)_test/;
/** Their codecs and hashes can differ by runtime. Elsewhere, slow tests without I/O are simulations. */
const CODEC_LAYERS = /^(gossip|shard)\//;

/** Whether CI only samples a test file on Bun and Node. On both, these would take 10 minutes. */
export function alternatesRuntimes(file: string): boolean {
  if (!canDifferByRuntime(file) || isQuick(file)) return false;
  if (RUNTIME_LAYERS.test(file) || BUNDLING.test(file)) return false;
  return kindOf(file) === "io" || !CODEC_LAYERS.test(file);
}

/** Top-level hooks and mocks would also apply to the other files of a batch. */
const GLOBAL_SETUP = /^((before|after)(Each)?\(|mock\.|fc\.configureGlobal|globalThis|process\.)/m;
const MODULE = /^(cluster\/(services\/\w+|client|coordination|store)|\w+)/;
const MAX_BATCH_FILES = { slowIo: 4, slow: 16, quickIo: 24, quick: 60 };

function classOf(file: string): keyof typeof MAX_BATCH_FILES {
  return `${isQuick(file) ? "quick" : "slow"}${kindOf(file) === "io" ? "Io" : ""}`;
}

/**
 * Groups files that can share a process, since each one takes seconds to load and optimize the
 * library. Slow batches come first.
 */
export function batchesOf(files: readonly string[]): string[][] {
  const groups = Map.groupBy(
    files.toSorted((a, b) => Number(isQuick(a)) - Number(isQuick(b))),
    (file) => {
      if (needsQuietMachine(file) || GLOBAL_SETUP.test(readSource(file))) return file;
      const name = classOf(file);
      return name === "slowIo" ? MODULE.exec(file)![0] : name;
    },
  );
  return [...groups.values()].flatMap((group) => {
    const size = MAX_BATCH_FILES[classOf(group[0]!)];
    return Array.from(
      { length: Math.ceil(group.length / size) },
      (_, i) => group.slice(i * size, (i + 1) * size),
    );
  });
}

function readSource(path: string): string {
  return existsSync(rootFolder + path) ? readFileSync(rootFolder + path, "utf8") : "";
}

/** Loaded first in a batch, it gives a thread to each member in virtual time. */
export const THREADED = "tests/support/threaded.ts";

/** Loaded first in a batch, it makes the calls of each member in virtual time through a client. */
export const THROUGH_CLIENTS = "tests/support/through_clients.ts";

/** The behaviour tests of the services that a client has. */
export function runsThroughClients(file: string): boolean {
  return [
    /^adapters\/(better-auth|nestjs-throttler|rate-limiter-flexible)_test/,
    /^adapters\/(calls|express-session|keyv|rate-limit|socket\.io|unstorage)_test/,
    /\/(jobs\/api\/(acquire|exclusive|if_available)|channels\/api\/channel|api\/collections)_test/,
    /\/collections\/api\/(availability|drain)_test/,
    /\/queues\/api\/(batches|controls|failures|full_member|keys|lookup|oversized|queue)_test/,
    /^cluster\/store\/(?!local_reads|processes|values)\w+_test/,
  ].some((pattern) => pattern.test(file));
}

/** The acceptance tests, which run with and without `thread: true`. */
export function isAcceptance(file: string): boolean {
  return [
    /^adapters\/(better-auth|nestjs-throttler|rate-limiter-flexible)_test/,
    /^adapters\/(calls|express-session|keyv|rate-limit|socket\.io|unstorage)_test/,
    /^cluster\/acceptance\/(bad_input|callbacks|events|exits|gossip|hooks|messages|moves|protocol)_test/,
    /\/member\/(backup\/backup|operator\/clear|handoff\/(durable|provide)|shutdown\/(successors|votes)|handles\/early_calls)_test/,
    /^cluster\/(cluster|http\/(api|streams)|member\/monitoring\/(metrics\/\w+|inventory\/inventory|status\/status))_test/,
    /(\/channels\/api\/(channel|faults)|\/api\/collections|\/queues\/api\/(?!postgres)\w+|^migrate\/migrate)_test/,
    /\/collections\/api\/(availability|drain)_test/,
    /\/(jobs\/api|objects\/tests)\/(?!cron|processes|servers)/,
    /^cluster\/store\/((?!processes|values)\w+|memory\/budget)_test/,
  ].some((pattern) => pattern.test(file));
}
