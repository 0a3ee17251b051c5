/**
 * Replicated lists and sets, for members and clients.
 *
 * @module
 */
export { lists } from "./api/lists.ts";
export { sets } from "./api/sets.ts";
export type {
  AddOptions,
  CollectionOptions,
  Collections,
  IdOptions,
  ListRangeOptions,
  Lists,
  Peeked,
  PeekOptions,
  PrefixOptions,
  PushOptions,
  ScoreBounds,
  ScoredItem,
  SetRangeOptions,
  Sets,
  TakeOptions,
  ThroughOptions,
  TouchOptions,
} from "./api/types.ts";
