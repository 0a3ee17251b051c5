/**
 * Notable seeds of the whole-cluster scenarios. A seed keeps its settings when the code changes,
 * but not its exact interleaving, so a fix also needs a test of its own.
 *
 * @module
 */

/** Seeds that once failed, by scenario. CI runs them all, beside those in the scenarios' tests. */
export const REGRESSION_SEEDS: Readonly<Record<string, readonly number[]>> = {
  bullmq: [204642247],
  clocks: [990022, 929387299],
  deploys: [3, 59, 5000151, 5000243, 5000251, 204630507, 741526394],
  disks: [
    910524,
    5000090,
    5000273,
    5000317,
    5000429,
    5000795,
    7100167,
    7100264,
    9226168,
    9226175,
    9426168,
    9526143,
  ],
  etcd: [11001070],
  lasting: [5013, 5029],
  limits: [11020071],
  members: [1276, 2611, 741527000],
  network: [8210058, 8210164, 9203235, 9203239, 880643122],
  overload: [16, 11001019, 11008035],
  own_data: [113061],
  postgres: [424416, 424621],
  recovery: [112, 880001, 8000061, 270468711, 741527830],
  rollback: [149, 215, 241, 413767, 414633, 929389844, 1018980698],
  starts: [71954925],
  store: [9906097, 1000855637],
  threads: [41, 9112098, 382448681],
  workers: [157392167, 32130123],
  zones: [670494545, 929389669],
};
