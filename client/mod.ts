/**
 * Who leads a key, for programs that are no members.
 *
 * @module
 */
export {};
