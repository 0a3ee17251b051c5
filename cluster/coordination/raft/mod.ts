/**
 * The Raft strategy's implementation, loaded when a member starts.
 *
 * @module
 */
export { DiskStorage } from "../storage/disk_storage.ts";
export { RaftStrategy } from "./raft_strategy.ts";
export { MemoryStorage } from "../storage/member_storage.ts";
