/**
 * Selects the quick tier by exclusion, so that a new test file is part of it.
 *
 * @module
 */

/** Test files that need an outside program, wait in real time, or run long simulations. */
const SLOW: readonly RegExp[] = [
  /^examples\//,
  /^adapters\/(calls|express-session|keyv|rate-limit|socket\.io\/parity|unstorage)_test/,
  /\/(browser|etcd|fuzz|postgres|scale|faults|processes)_test/,
  /^cli\/(backup|commands|operator|secret|tls|up)_test/,
  /^client\/(call|client|data\/data)_test/,
  /^(objects\/jobs\/once|store\/(wal\/restart|memory\/budget)|raft\/wal\/damage)_test/,
  /^(transport\/(faulty|protocols\/protocols)|gossip\/conformance|shard\/hash\/engine)_test/,
  /^cluster\/(strategies|http\/forward|start\/environment|handoff\/(durable|provide|successors)|status\/status)_test/,
  /^cluster\/acceptance\/(bootstrap|gossip|join|lost_majority|messages|process|survivors)_test/,
  /^cluster\/acceptance\/(events|membership|moves|partial_failures|protocol|rebalance_delay)_test/,
  /^gossip\/(swim\/wire\/msgpack|scuttlebutt\/(tests\/lifecycle|wire\/codec))_test/,
  /^objects\/(tests\/(alarms|lifecycle|member|sockets|storage)|jobs\/(cron|gaps|lock_failover))_test/,
  /^coordination\/(etcd\/manual|etcd\/client\/gateway|placement\/plan_laws)_test/,
  /^gossip\/swim\/tests\/scenarios_test/,
  /^cluster\/inventory\//,
  /^kit\/lock\//,
  /^(adapters\/socket\.io|messaging\/channel\/(channel|sockets))_test/,
  /^messaging\/queue\/failures_test/,
  /^membership\/tests\/node_interleavings_test/,
  /^objects\/(tests\/servers|\w+\/guarantees)_test/,
  /^raft\/node\/raft_node_(chaos|disk|http2|tls)_test/,
  /^raft\/(wal\/(crash|kill|lock_holders)|core\/rules\/random_walk)_test/,
  /^shard\/(bundle|movement_laws|plain_engine)_test/,
  /^sim\/(cluster|objects|planted|protocols)\//,
  /^sim\/campaign\/(campaign|churn|determinism|shrink)_test/,
  /^(store\/(guarantees|wal\/rollback)|cluster\/backup\/backup|coordination\/raft\/original)_test/,
  /^tasks\/(sim\/main|usage|runtimes)_test/,
  /^tests\/(cluster|cluster_members|docs|draining|monitoring|readme|sharded_cache|interop\/driver)_test/,
  /^transport\/(tests\/http2\w*|http1\/conformance|server\/(listen_faults|limits))_test/,
];

/** Test files whose processes need both cores of a small machine. */
export function needsQuietMachine(file: string): boolean {
  return file.endsWith("examples/without-redis/deploy_test.ts");
}

/** Whether a test file, given relative to the root, belongs to the quick tier. */
export function isQuick(file: string): boolean {
  return !SLOW.some((pattern) => pattern.test(file.replace(/^\.\//, "")));
}
