/**
 * Partitions in and out of a member over gRPC.
 *
 * @module
 */
export {};
