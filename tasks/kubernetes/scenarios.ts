/**
 * The scenarios, longest first. Each begins with a healthy shop under load, and `Shop.verify()`
 * follows it.
 *
 * @module
 */
import { apiRestart, expiredWatch, rotatedToken } from "./discovery_scenarios.ts";
import { crashingRelease, lostMajority, lostNode, rollout, twoPods } from "./pod_scenarios.ts";
import { type Manifest, MANIFESTS, type Shop } from "./shop.ts";

interface Scenario {
  readonly run: (shop: Shop) => Promise<void>;
  readonly manifests: readonly Manifest[];
  /** Whether it disturbs the control plane, so that no other may overlap it. */
  readonly isExclusive?: boolean;
}

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "expired-watch": { run: expiredWatch, manifests: ["deployment"] },
  "rollout": { run: rollout, manifests: MANIFESTS },
  "crashing-release": { run: crashingRelease, manifests: MANIFESTS },
  "lost-node": { run: lostNode, manifests: MANIFESTS },
  "lost-majority": { run: lostMajority, manifests: MANIFESTS },
  "two-pods": { run: twoPods, manifests: MANIFESTS },
  "rotated-token": { run: rotatedToken, manifests: ["deployment"] },
  "api-restart": { run: apiRestart, manifests: ["deployment"], isExclusive: true },
};
