/**
 * The etcd strategy's implementation, loaded when a member starts.
 *
 * @module
 */
export { EtcdGateway } from "./client/gateway.ts";
export { etcdKeyValue } from "./etcd_key_value.ts";
export { keysOf } from "../external/document.ts";
export { ExternalStrategy } from "../external/external_strategy.ts";
export { follow } from "../external/follow.ts";
