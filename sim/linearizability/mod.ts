/**
 * Checks key-value histories for linearizability: by search if only the clients' observations are
 * known, or by replay if the log order is known too.
 *
 * @module
 */
export { checkLinearizable, describeViolation } from "./check.ts";
export type { CheckOptions, Verdict, Violation } from "./check.ts";
export { checkCommitOrder } from "./commit_order.ts";
export type { AppliedCommand, GroundTruth, OrderViolation } from "./commit_order.ts";
export { HistoryError, inOrder, operationsOf } from "./history.ts";
export type { HistoryEvent } from "./history.ts";
export { formatHistory, HistoryFormatError, parseHistory } from "./history_lines.ts";
export { describeOperation, operationKinds } from "./operation.ts";
export type { Argument, Operation, OperationKind, ReadKind, Result, Value } from "./operation.ts";
export { Recorder } from "./recorder.ts";
export type { Recording } from "./recorder.ts";
