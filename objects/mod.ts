/**
 * One place for each key: objects, jobs, locks and duties.
 *
 * @module
 */
export {};
