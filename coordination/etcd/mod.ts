/**
 * The etcd strategy's implementation, loaded when a member starts.
 *
 * @module
 */
export { EtcdGateway } from "./client/gateway.ts";
export { keysOf } from "./document.ts";
export { EtcdStrategy } from "./etcd_strategy.ts";
export { follow } from "./follow.ts";
